import type { TaskChange } from '../../../scheduler/requests/index.js';
import { FULL_ID_FORM, isFullTaskId, qualified } from '../../../scheduler/model/index.js';
import { readPausedNames } from '../../../service/control/held-back.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import { UsageError } from '../../../terminal/usage-error.js';
import type { TaskFlags } from '../../client/flags.js';
import { REFUSED, withNode } from '../../client/with-node.js';

export interface PauseFlags extends TaskFlags {
  readonly namespace?: string;
}

export function changeTask(given: string, change: TaskChange, flags: PauseFlags): Promise<ExitCode> {
  const name = qualified(flags.namespace ?? '', given);
  if (!isFullTaskId(name)) throw new UsageError(`${JSON.stringify(name)} is not a task name; use ${FULL_ID_FORM}`);
  return withNode(flags, async (client, output) => {
    const result = await client.ask({ verb: 'change-task', name, change });
    if (flags.json === true) output.print(JSON.stringify(result, null, 2));
    else if (result.type === 'rejected') output.note(result.reason);
    else if (result.type === 'task-changed') {
      const unchanged = change === 'pause' ? `${name} was already paused` : `${name} was not paused`;
      output.print(result.isDuplicate ? unchanged : `${change}d ${name}`);
    }
    return result.type === 'task-changed' ? EXIT.fine : REFUSED;
  });
}

export function listPausedTasks(flags: PauseFlags): Promise<ExitCode> {
  return withNode(flags, async (client, output) => {
    const names = await readPausedNames((request) => client.ask(request), flags.namespace);
    if (flags.json === true) output.print(JSON.stringify(names, null, 2));
    else if (names.length === 0) output.note('no task is paused');
    else output.print(names.join('\n'));
    return EXIT.fine;
  });
}
