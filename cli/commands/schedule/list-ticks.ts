import { withRunStates } from '../../../service/client/ticks.js';
import { EXIT } from '../../../terminal/exit-code.js';
import { printTable } from '../../../terminal/output.js';
import type { TaskFlags } from '../../client/flags.js';
import { REFUSED, withNode, type Result } from '../../client/with-node.js';
import { noSchedule } from './list-schedules.js';
import { readSchedule } from '../../client/read-schedule.js';

export interface TicksFlags extends TaskFlags {
  readonly count: number;
}

/**
 * Prints a schedule's past ticks and returns the exit code. Ticks are shown as long as they are retained, even if the
 * schedule was removed.
 */
export async function listTicks(taskId: string, flags: TicksFlags): Promise<number> {
  return withNode(flags, async (client, output) => {
    const recorded = (await client.ask({ verb: 'ticks', taskId, limit: flags.count })) as Result<'ticks'>;
    const ticks = await withRunStates(
      recorded.ticks,
      async (executionId) => ((await client.ask({ verb: 'show', executionId })) as Result<'shown'>).execution,
    );
    const rows = ticks.map((tick) => [
      new Date(tick.nominalMs).toISOString(),
      tick.outcome,
      tick.executionId,
      tick.state ?? '',
    ]);
    if (flags.json === true) output.print(JSON.stringify(ticks, null, 2));
    else if (rows.length > 0) printTable(output, ['TICK', 'OUTCOME', 'EXECUTION', 'RESULT'], rows);
    if (rows.length > 0) return EXIT.fine;
    const isThere = (await readSchedule(client, taskId)) !== undefined;
    output.note(isThere ? `${taskId} has no ticks in the retained history` : noSchedule(taskId));
    return isThere ? EXIT.fine : REFUSED;
  });
}
