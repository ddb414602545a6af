import { setTimeout as wait } from 'node:timers/promises';
import type { Message } from '../../runtime/data.js';
import type { RunningNode } from '../../runtime/node/index.js';
import { RUNNER_ACTOR, runnerAnswers, type RunnerAnswer } from '../../scheduler/runner/state.js';

const LOOK_MS = 20;
/** An idle node waits no longer for a cluster that does not answer, as when all its nodes are ended together. */
const UNHEARD_MS = 500;

/**
 * Has a node take no more work, and waits up to `graceMs` for what it has. Resolves at once where the node has no
 * runner, or when `halted` is aborted.
 */
export async function drainRunner(
  node: Pick<RunningNode, 'connect'>,
  graceMs: number,
  halted?: AbortSignal,
): Promise<void> {
  const isHalted = (): boolean => halted?.aborted === true;
  if (isHalted()) return;
  const sinceMs = performance.now();
  let isDrained = false;
  const client = node.connect((_questionId, message: Message) => {
    const hasRunner = runnerAnswers.check(message) === undefined;
    const { count, isClosed } = message as RunnerAnswer<'attempts-left'>;
    isDrained = !hasRunner || (count === 0 && (isClosed || performance.now() - sinceMs > UNHEARD_MS));
  });
  while (!isDrained && !isHalted() && performance.now() - sinceMs < graceMs) {
    client.ask(RUNNER_ACTOR, { type: 'drain' });
    await wait(LOOK_MS);
  }
  client.close();
}
