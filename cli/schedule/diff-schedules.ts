import { createCalendar } from '../../runtime/node/index.js';
import { inNamespace, isIn } from '../../scheduler/namespaces/names.js';
import { changesOf, type DeclaredChange } from '../../service/scheduler/declared-schedules.js';
import { readDefinitionsFile } from '../../service/scheduler/definitions-file.js';
import { EXIT } from '../exit-code.js';
import type { TaskFlags } from '../task/flags.js';
import { namespaceOfToken, withNode } from '../task/with-node.js';
import { readSchedules } from './list-schedules.js';

export interface DiffFlags extends TaskFlags {
  readonly namespace?: string;
}

const WORDS: Readonly<Record<DeclaredChange['change'], string>> = Object.freeze({
  add: 'is new',
  change: 'changes',
  run: 'ends, since its task is to run once',
  remove: 'is in no file any more: `prune: true` removes it',
});

/** Answers the exit code. */
export async function diffSchedules(file: string, flags: DiffFlags): Promise<number> {
  const tasks = readDefinitionsFile(file, createCalendar());
  return withNode(flags, async (client, output) => {
    const namespace = flags.namespace ?? (await namespaceOfToken(client));
    const schedules = (await readSchedules(client)).filter(({ task }) => isIn(namespace, task.id));
    const changes = changesOf(
      schedules,
      tasks.map((task) => inNamespace(task, namespace)),
    );
    if (flags.json === true) output.print(JSON.stringify(changes, null, 2));
    else if (changes.length === 0) output.print('nothing changes');
    else for (const { taskId, change, fields } of changes) output.print([taskId, WORDS[change], ...fields].join(' '));
    return EXIT.fine;
  });
}
