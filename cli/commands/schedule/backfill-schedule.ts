import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import { formatCount } from '../../../terminal/output.js';
import type { TaskFlags } from '../../client/flags.js';
import { REFUSED, withNode } from '../../client/with-node.js';
import { noSchedule } from './list-schedules.js';

export interface BackfillFlags extends TaskFlags {
  readonly from: number;
  readonly to: number;
  readonly fresh?: boolean;
}

export async function backfillSchedule(taskId: string, flags: BackfillFlags): Promise<ExitCode> {
  const { from: fromMs, to: endMs, fresh } = flags;
  const [from, to] = [fromMs, endMs].map((ms) => new Date(ms).toISOString());
  return withNode(flags, async (client, output) => {
    // `afterMs` is exclusive, but a tick exactly at `--from` must be included.
    const span = { afterMs: fromMs - 1, endMs, ...(fresh && { fresh }) };
    const result = await client.ask({ verb: 'backfill-schedule', taskId, ...span });
    if (flags.json === true) output.print(JSON.stringify(result, null, 2));
    else if (result.type === 'backfill-begun')
      output.print(`${formatCount(result.ticks, 'tick')} of ${taskId} will run, from ${from} to ${to}`);
    else output.note(result.type === 'rejected' ? `${taskId}: ${result.reason}` : noSchedule(taskId));
    return result.type === 'backfill-begun' ? EXIT.fine : REFUSED;
  });
}
