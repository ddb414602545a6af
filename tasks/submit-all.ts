import { WEB_CLOCK, type Clock } from './clock.js';
import { tunableCount } from '../runtime/node/requests/tunable.js';

/** The maximum number of submissions in flight. The node receives those of one event loop turn as one request. */
const GROUP_SIZE = tunableCount(1_000);
/** Yield to the event loop this often, because the node shares it and large inputs are slow to encode. */
const TURN_MS = 4;

/** Submits the inputs in groups, and resolves with the results in order. It stops after a group with a failure. */
export async function submitAll<Input, Result>(
  inputs: Iterable<Input>,
  submit: (input: Input) => Promise<Result>,
  clock: Clock = WEB_CLOCK,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  const group: Promise<Result>[] = [];
  let turnEndsMs = clock.monotonicMs() + TURN_MS;
  for (const input of inputs) {
    const response = submit(input);
    // The promise is awaited later, with the rest of its group. Without this handler, an earlier rejection would count
    // as unhandled.
    response.catch(() => undefined);
    group.push(response);
    const isGroupFull = group.length === GROUP_SIZE;
    if (!isGroupFull && clock.monotonicMs() < turnEndsMs) continue;
    if (isGroupFull) results.push(...(await Promise.all(group.splice(0))));
    else await clock.nextTurn();
    turnEndsMs = clock.monotonicMs() + TURN_MS;
  }
  return results.concat(await Promise.all(group));
}
