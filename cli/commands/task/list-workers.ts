import { DEFAULT_QUEUE } from '../../../scheduler/model/index.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import { renderTable } from '../../../terminal/output.js';
import type { TaskFlags } from '../../client/flags.js';
import { stripControls } from '../../client/format.js';
import { statusOf, withNode, type Result } from '../../client/with-node.js';

export function listWorkers(flags: TaskFlags): Promise<ExitCode> {
  return withNode(flags, async (client, output) => {
    const { workers } = (await client.ask({ verb: 'workers' })) as Result<'workers'>;
    const rows = workers.map(({ node, slots, offer: { queues = [DEFAULT_QUEUE], labels = [], types = ['any'] } }) => [
      node,
      String(slots),
      ...[queues, labels, types].map((texts) => stripControls(texts.join(', '))),
    ]);
    const heads = ['WORKER', 'SLOTS', 'QUEUES', 'LABELS', 'WORK'];
    output.print(flags.json === true ? JSON.stringify(workers, null, 2) : renderTable(output, heads, rows, [1]));
    if (workers.length === 0 && (await statusOf(client)).coordinator === 'gossip') {
      output.note(
        'with the gossip coordinator, workers do not register: every member takes work. Run "orrery status" to list the members.',
      );
    }
    return EXIT.fine;
  });
}
