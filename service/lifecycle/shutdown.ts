import type { RunningNode } from '../../runtime/node/index.js';
import type { RunnerAnswer } from '../../scheduler/model/index.js';
import { performance, sleep as wait } from '../../runtime/node/real-time.js';
import { askActor } from '../client/node-queries.js';
import type { Farewell } from '../../protocols/coordinator/index.js';
import type { Log } from '../log/log.js';

const POLL_MS = 20;
/** At shutdown, an idle node waits this long for the cluster to respond. The other nodes may be stopping too. */
const UNRESPONSIVE_MS = 500;

type Left = Omit<RunnerAnswer<'attempts-left'>, 'type'>;

/** Stops accepting work, and waits up to `graceMs` for running attempts. Resolves early if `halted` aborts. */
export async function drainRunner(
  node: RunningNode,
  worker: string,
  graceMs: number,
  halted?: AbortSignal,
): Promise<void> {
  const sinceMs = performance.now();
  while (halted?.aborted !== true && performance.now() - sinceMs < graceMs) {
    const left = await stopAcceptingWork(node, worker);
    if (left?.count === 0 && (left.isClosed || performance.now() - sinceMs > UNRESPONSIVE_MS)) return;
    await wait(POLL_MS);
  }
}

/** Stops accepting work, and returns the number of remaining attempts. Undefined if the worker does not respond. */
export async function stopAcceptingWork(node: RunningNode, worker: string): Promise<Left | undefined> {
  const response = await askActor(node, worker, { type: 'drain' });
  if (response?.type !== 'attempts-left') return response && { count: 0, isClosed: true };
  return response as RunnerAnswer<'attempts-left'>;
}

/** The timeout for announcing that this node is leaving. Announcing only speeds up failover by a second or two. */
const FAREWELL_MS = 3000;

export async function sayFarewell(node: RunningNode, farewell: Farewell, log: Log): Promise<void> {
  const answer = await askActor(node, farewell.actor, { ...farewell.message }, FAREWELL_MS);
  log('info', 'farewell', { said: answer?.type ?? 'nobody answered' });
}
