import { randomUUID } from 'node:crypto';
import { dedupedRunId, isFullTaskId, storedKey } from '../../../scheduler/model/index.js';
import type { Signal } from '../../../scheduler/requests/index.js';
import type { ControlRequestBody } from '../../../service/control/control-protocol.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import { UsageError } from '../../../terminal/usage-error.js';
import type { TaskFlags } from '../../client/flags.js';
import { stripControls } from '../../client/format.js';
import { REFUSED, withNode } from '../../client/with-node.js';
import { jsonOption, taskInFile } from './task-arguments.js';

export interface SignalFlags extends TaskFlags {
  /** A JSON string. */
  readonly payload?: string;
  readonly key?: string;
  readonly runKey?: string;
  /** A definitions file. */
  readonly submit?: string;
}

export async function signalRun(id: string, name: string, flags: SignalFlags): Promise<ExitCode> {
  const request = requestOf(id, name, flags);
  return withNode(flags, async (client, output) => {
    const result = await client.ask(request);
    const isStored = result.type === 'signalled' || result.type === 'accepted';
    if (flags.json === true) output.print(JSON.stringify(result, null, 2));
    else if (!isStored)
      output.note(
        stripControls(
          `${id} was not signalled${'code' in result ? ` (${result.code})` : ''}: ${'reason' in result ? result.reason : result.type}`,
        ),
      );
    else if (result.type === 'signalled' && result.isDuplicate)
      output.print(`${result.executionId} already has a signal with this key`);
    else output.print(`signalled ${result.executionId}`);
    return isStored ? EXIT.fine : REFUSED;
  });
}

function requestOf(id: string, name: string, { payload, key, runKey, submit }: SignalFlags): ControlRequestBody {
  if ((runKey ?? submit) !== undefined && !isFullTaskId(id))
    throw new UsageError(`${id} is not a task id; with --run-key or --submit, pass the task id instead of a run id`);
  const value = payload === undefined ? null : jsonOption('--payload', payload);
  const signal: Signal = { id: randomUUID(), name, value, ...(key !== undefined && { key }) };
  const dedupeKey = runKey && storedKey(runKey);
  if (submit === undefined)
    return { verb: 'signal', executionId: dedupeKey === undefined ? id : dedupedRunId(id, dedupeKey), signal };
  const task = { ...taskInFile('--submit', submit, id), ...(dedupeKey !== undefined && { dedupeKey }) };
  return { verb: 'submit', submissionId: signal.id, task, signal, keepsSchedule: true };
}
