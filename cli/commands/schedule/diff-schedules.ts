import { createCalendar } from '../../../runtime/node/index.js';
import { readChanges, type DeclaredChange } from '../../../service/definitions/declared-schedules.js';
import { readDefinitionsFile } from '../../../service/definitions/definitions-file.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import type { NamespaceFlags } from '../../client/flags.js';
import { asTasksOf } from '../../client/namespaced-tasks.js';
import { statusOf, withNode } from '../../client/with-node.js';
import { requesterOf } from './list-schedules.js';

const WORDS: Readonly<Record<DeclaredChange['change'], string>> = Object.freeze({
  add: 'is new',
  change: 'changes',
  conflict: 'would be rejected, because a schedule has its id; remove that schedule first',
  once: 'runs once',
  remove: 'is no longer in any file: `prune: true` removes it',
  reject: 'would be rejected, because gossip does not support',
});

export async function diffSchedules(file: string, flags: NamespaceFlags): Promise<ExitCode> {
  const defined = readDefinitionsFile(file, createCalendar(), { mayBeEmpty: true });
  return withNode(flags, async (client, output) => {
    const { confinedTo, coordinator } = await statusOf(client);
    const namespace = flags.namespace ?? confinedTo;
    const tasks = asTasksOf(namespace, defined);
    const changes = (await readChanges(requesterOf(client), tasks, { namespace, coordinator })) ?? [];
    if (flags.json === true) output.print(JSON.stringify(changes, null, 2));
    else if (changes.length === 0) output.print('nothing changes');
    else for (const { taskId, change, fields } of changes) output.print([taskId, WORDS[change], ...fields].join(' '));
    return EXIT.fine;
  });
}
