// The handler of the exercise `threads`. It is loaded in a worker thread, so it imports as little as possible.
import { once } from 'node:events';
import type { HandlerContext } from '../../../../../tasks/index.js';

/** Attempt 1 throws, 2 sends heartbeats until its timeout, 3 exits the thread, and 4 returns the checkpoint. */
export async function work(input: unknown, context: HandlerContext<unknown[]>): Promise<unknown> {
  const { attempt, checkpoint = [], progress, heartbeat, signal } = context;
  if (input === null) throw new RangeError('never');
  if (attempt === 1) {
    progress([input]);
    throw new Error('unlucky');
  }
  if (attempt === 2) {
    let beats = 0;
    setInterval(() => {
      beats++;
      return heartbeat();
    }, 400);
    await once(signal, 'abort');
    progress([...checkpoint, beats > 4]);
  }
  if (attempt === 3) process.exit(1);
  return [...checkpoint, attempt];
}
