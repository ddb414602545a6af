import { createCalendar } from '../../runtime/node/index.js';
import { findOtherNamespace } from '../../scheduler/namespaces/names.js';
import { readChanges, type DeclaredChange } from '../../service/scheduler/declared-changes.js';
import { readDefinitionsFile } from '../../service/scheduler/definitions-file.js';
import { EXIT } from '../exit-code.js';
import type { NamespaceFlags } from '../task/flags.js';
import { namespaceOfToken, withNode } from '../task/with-node.js';
import { UsageError } from '../usage-error.js';
import { askingOf } from './list-schedules.js';
import { noteZoneDoubts } from './zone-doubts.js';

const WORDS: Readonly<Record<DeclaredChange['change'], string>> = Object.freeze({
  add: 'is new',
  change: 'changes',
  run: 'ends, since its task is to run once',
  once: 'runs once',
  remove: 'is in no file any more: `prune: true` removes it',
});

/** Answers the exit code. */
export async function diffSchedules(file: string, flags: NamespaceFlags): Promise<number> {
  const tasks = readDefinitionsFile(file, createCalendar(), { mayBeEmpty: true });
  const conflict = findOtherNamespace(tasks, flags.namespace);
  if (conflict !== undefined) throw new UsageError(`--${conflict}`);
  return withNode(flags, async (client, output) => {
    const namespace = flags.namespace ?? (await namespaceOfToken(client));
    const changes = (await readChanges(askingOf(client), tasks, namespace)) ?? [];
    if (flags.json === true) output.print(JSON.stringify(changes, null, 2));
    else if (changes.length === 0) output.print('nothing changes');
    else for (const { taskId, change, fields } of changes) output.print([taskId, WORDS[change], ...fields].join(' '));
    noteZoneDoubts(output, tasks);
    return EXIT.fine;
  });
}
