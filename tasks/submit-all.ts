import { WEB_CLOCK, type Clock } from './clock.js';
import { tunableCount } from '../runtime/node/requests/tunable.js';
import { SchedulerUnavailable } from './errors.js';
import type { Run } from './runs.js';

/** The maximum number of submissions in flight. The node receives those of one event loop turn as one request. */
const GROUP_SIZE = tunableCount(1_000);
/** Yield to the event loop this often, because the node shares it and large inputs are slow to encode. */
const TURN_MS = 4;

/**
 * `submitMany` failed after it had submitted some inputs, or may have. `cause` is the error that stopped it. An input
 * that has no run and is not `uncertain` was not submitted.
 */
export class PartlySubmitted extends Error {
  override readonly name = 'PartlySubmitted';

  constructor(
    /** The runs, at the indexes of their inputs. The array ends at the last input that was tried. */
    readonly runs: readonly (Run<unknown> | undefined)[],
    /** The indexes of the inputs that got no response, and so may have a run. */
    readonly uncertain: readonly number[],
    cause: unknown,
  ) {
    super(
      `the batch was submitted only in part (${runs.filter(Boolean).length} accepted, ${uncertain.length} uncertain): ` +
        `${cause instanceof Error ? cause.message : String(cause)}; repeat it only if it uses keyOf, ` +
        'and otherwise see "runs" and "uncertain" in this error',
      { cause },
    );
  }
}

/** Like `submitAll`, but a failure waits for the submissions in flight, and reports their effects. */
export async function submitRuns<Input, Accepted extends Run<unknown>>(
  inputs: Iterable<Input>,
  submit: (input: Input, index: number) => Promise<Accepted>,
  clock: Clock,
  groupSize?: number,
): Promise<readonly Accepted[]> {
  const responses: Promise<Accepted>[] = [];
  try {
    return await submitAll(inputs, (input, index) => (responses[index] = submit(input, index)), clock, groupSize);
  } catch (error) {
    const outcomes = await Promise.allSettled(responses);
    const runs = outcomes.map((outcome) => (outcome.status === 'fulfilled' ? outcome.value : undefined));
    const uncertain = outcomes.flatMap((outcome, index) => (isUncertain(outcome) ? index : []));
    throw runs.some(Boolean) || uncertain.length > 0 ? new PartlySubmitted(runs, uncertain, error) : error;
  }
}

function isUncertain(outcome: PromiseSettledResult<unknown>): boolean {
  const error: unknown = outcome.status === 'rejected' ? outcome.reason : undefined;
  return error instanceof SchedulerUnavailable && error.mayHaveHappened;
}

/** Submits the inputs in groups, and resolves with the results in order. It stops after a group with a failure. */
export async function submitAll<Input, Result>(
  inputs: Iterable<Input>,
  submit: (input: Input, index: number) => Promise<Result>,
  clock: Clock = WEB_CLOCK,
  groupSize = GROUP_SIZE,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  const group: Promise<Result>[] = [];
  let turnEndsMs = clock.monotonicMs() + TURN_MS;
  for (const input of inputs) {
    const response = submit(input, results.length + group.length);
    // The promise is awaited later, with the rest of its group. Without this handler, an earlier rejection would count
    // as unhandled.
    response.catch(() => undefined);
    group.push(response);
    const isGroupFull = group.length === groupSize;
    if (!isGroupFull && clock.monotonicMs() < turnEndsMs) continue;
    if (isGroupFull) results.push(...(await Promise.all(group.splice(0))));
    else await clock.nextTurn();
    turnEndsMs = clock.monotonicMs() + TURN_MS;
  }
  return results.concat(await Promise.all(group));
}
