import type { RunRecord } from '../../scheduler/model/index.js';
import { readHeldBack } from '../../service/control/held-back.js';
import { stripControls } from './format.js';
import type { NodeClient } from './with-node.js';

/** Explains why due runs cannot start. Returns a one-line reason per run, keyed by run id. */
export async function heldBackReasons(
  client: NodeClient,
  runs: readonly RunRecord[],
): Promise<ReadonlyMap<string, string>> {
  const reasons = await readHeldBack((request) => client.ask(request), runs, Date.now());
  return new Map([...reasons].map(([runId, reason]) => [runId, stripControls(reason).replace(/\s+/g, ' ')]));
}
