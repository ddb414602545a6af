import { AssertionFailure } from '../../runtime/assert.js';
import type { Violation } from '../properties/property.js';
import type { TurnFailure } from '../run.js';

/**
 * The maximum number of handler errors to keep for display. The limit applies to the whole run, and also to each node
 * within one window of virtual time.
 */
export const FAILURES_KEPT = 20;

export function describeThrown(error: unknown): Pick<TurnFailure, 'isAssertion' | 'text'> {
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return { isAssertion: error instanceof AssertionFailure, text };
}

/** Whether a failure is a bug even if the scenario tolerates actor failures. */
export function isNeverTolerated({ actor, isAssertion }: TurnFailure): boolean {
  return isAssertion || actor === '';
}

/**
 * Whether to add a handler error to `kept`, the errors that a thread will report next. Each node may add up to
 * `FAILURES_KEPT`. A limit per thread would make the result depend on which nodes share a thread. A node's first failed
 * assertion or runtime error is added even above the limit, because it must fail the run.
 */
export function isKept(failure: TurnFailure, kept: readonly TurnFailure[]): boolean {
  const ofNode = kept.filter(({ node }) => node === failure.node);
  return ofNode.length < FAILURES_KEPT || (isNeverTolerated(failure) && !ofNode.some(isNeverTolerated));
}

const FAILURE_TEXT_MAX = 300;
/** A refusal lists several obstacles, each with its remedy. */
const REFUSAL_TEXT_MAX = 5000;

/**
 * Converts an error thrown by a handler to a violation. The error counts even if the actor's supervisor restarted the
 * actor.
 */
export function crashOf({ node, actor, step, atUs, isAssertion, property, text }: TurnFailure): Violation {
  const who = actor === '' ? `the runtime of ${node}` : `actor ${node}/${actor}`;
  const lengthMax = property === 'process-unsupported' ? REFUSAL_TEXT_MAX : FAILURE_TEXT_MAX;
  const error = text.slice(0, lengthMax).split('\n', 1)[0]!;
  return {
    property: property ?? (isAssertion ? 'assertion' : 'actor-failed'),
    kind: 'crash',
    step: `${node}:${step}`,
    atMs: atUs / 1000,
    message: property === undefined ? `${who} failed at step ${node}:${step}: ${error}` : `${node}: ${error}`,
  };
}
