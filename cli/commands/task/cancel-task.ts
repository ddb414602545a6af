import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import type { TaskFlags } from '../../client/flags.js';
import { REFUSED, withNode } from '../../client/with-node.js';

export interface CancelFlags extends TaskFlags {
  readonly force?: boolean;
}

export async function cancelTask(executionId: string, flags: CancelFlags): Promise<ExitCode> {
  return withNode(flags, async (client, output) => {
    const result = await client.ask({ verb: 'cancel', executionId, ...(flags.force === true && { force: true }) });
    if (flags.json === true) output.print(JSON.stringify(result, null, 2));
    else if (result.type === 'cancelled' && result.isRequested === true)
      output.print(`cancelling ${result.executionId}; it ends after its compensations, or immediately with --force`);
    else if (result.type === 'cancelled') output.print(`cancelled ${result.executionId}`);
    else if (result.type === 'not-cancelled') output.note(`${executionId} was not cancelled: ${result.reason}`);
    return result.type === 'cancelled' ? EXIT.fine : REFUSED;
  });
}
