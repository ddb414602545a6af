import { randomUUID } from 'node:crypto';
import type { TaskDefinition } from '../../../scheduler/index.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import type { TaskFlags } from '../../client/flags.js';
import { stripControls } from '../../client/format.js';
import { REFUSED, withNode, type NodeClient, type Result } from '../../client/with-node.js';
import { keptDespiteChanges } from '../workflow/kept-steps.js';
import { jsonOption, taskInFile } from './task-arguments.js';

export interface RetryFlags extends TaskFlags {
  readonly with?: string;
  /** The new input for the run, as a JSON string. */
  readonly input?: string;
  readonly fresh?: boolean;
  readonly repeat?: string[];
  readonly keepOthers?: boolean;
  readonly fromFailedStep?: boolean;
  readonly dryRun?: boolean;
}

export async function retryRun(runId: string, { with: file, input, ...flags }: RetryFlags): Promise<ExitCode> {
  const corrected = file === undefined ? {} : { task: taskInFile('--with', file, runId) };
  const changed = input === undefined ? {} : { input: jsonOption('--input', input) };
  return withNode(flags, async (client, output) => {
    const kept = corrected.task && flags.fresh !== true ? await fetchKeptSteps(client, runId, corrected.task) : [];
    const { fresh, repeat, keepOthers, fromFailedStep } = flags;
    const options = { ...corrected, ...changed, fresh, repeat, keepOthers, fromFailedStep };
    const result = await client.ask({ verb: 'retry-run', executionId: runId, submissionId: randomUUID(), ...options });
    if (flags.json === true) output.print(JSON.stringify(result, null, 2));
    else if (result.type === 'accepted') output.print(result.executionId);
    else if ('reason' in result) output.note(`${runId} was not retried: ${stripControls(result.reason)}`);
    else output.note(`${runId} was not retried: ${result.type}`);
    if (result.type !== 'accepted') return REFUSED;
    if (result.isDuplicate) {
      const [without, advice] = file === undefined ? ['', ''] : [', and this file was not applied', ' with the file'];
      output.note(
        `${runId} was already retried as ${result.executionId}${without}. If that run fails too, retry it${advice}.`,
      );
      return file === undefined ? EXIT.fine : REFUSED;
    }
    if (kept.length > 0)
      output.note(
        `these steps changed in the file, but already succeeded and will not run again: ${kept.join(', ')}. To repeat every step and its effect, submit the task again.`,
      );
    return EXIT.fine;
  });
}

async function fetchKeptSteps(
  client: NodeClient,
  executionId: string,
  corrected: TaskDefinition,
): Promise<readonly string[]> {
  const { execution: run } = (await client.ask({ verb: 'show', executionId })) as Result<'shown'>;
  // Retrying a workflow whose compensation failed only resumes the compensation. No step is rerun in that case, so
  // there is no need to warn about changed steps.
  return run === null || run.undo?.state === 'UNDO_FAILED' ? [] : keptDespiteChanges(run, corrected);
}
