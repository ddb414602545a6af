import { inspect, isDeepStrictEqual } from 'node:util';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { Attempt } from '../../scheduler/index.js';
import { reasonOf, rootRunIdOf, type StoredValue } from '../../scheduler/model/index.js';
import { isError } from '../../service/process/error-secrets.js';
import { decodeValue } from '../../service/values/decode.js';
import { PROCESS_ACTOR } from '../../sim/process-nodes.js';
import type { DatabaseQuery, Monitor } from '../../sim/properties/property.js';
import { handlerObservation, type RunEnded } from './observations.js';

/* eslint-disable @typescript-eslint/no-explicit-any -- the values come from other programs, and a check only reads them */

/** A run or a workflow step that has finished in a simulation. */
export interface FinishedRun {
  readonly id: string;
  /** The name of the task or workflow, or the id of the schedule. */
  readonly task: string;
  readonly state: 'SUCCEEDED' | 'FAILED' | 'CANCELLED';
  readonly input: any;
  /** The value of `run.result()`. Undefined unless the run succeeded, and its result was kept. */
  readonly result: any;
  /** Why the run did not succeed. */
  readonly reason: string | undefined;
  /** The attempts that the scheduler recorded. */
  readonly attempts: readonly Attempt[];
  /** The outcome of a workflow's compensation. Undefined if nothing had to be compensated. */
  readonly undo: 'UNDONE' | 'UNDO_FAILED' | undefined;
  /** The steps of a workflow that started, by id. The compensation of the step `pay` is `pay+undo`. */
  readonly steps: Readonly<Record<string, FinishedRun>>;
}

/** What happened in one seed. */
export interface HandlerOutcome {
  /** The finished runs, in the order in which they ended. */
  readonly runs: readonly FinishedRun[];
  /**
   * Returns the values of this type that any program passed to `observe`, in order.
   * @param fields Selects the values whose fields equal these.
   */
  observed(this: void, type: string, fields?: Readonly<Record<string, unknown>>): readonly Record<string, any>[];
  /** Reads the final state of a database in `services`, as in `query('db', 'select * from orders')`. */
  readonly query: DatabaseQuery;
}

/* eslint-enable @typescript-eslint/no-explicit-any */

/** Checks one seed after its work has finished. It must be synchronous. It fails by throwing or by returning false. */
export type HandlerCheck = (outcome: HandlerOutcome) => unknown;

/** Collects the runs and observations of a seed, and passes them to the user's check at the end. */
export function checking(check: HandlerCheck): Monitor {
  const ended = new Map<string, RunEnded>();
  const records: ObservedRecord[] = [];
  // The latest call of `observed`. A check usually fails right after reading the wrong observations, so the report
  // points to them.
  let lastRead: { readonly call: readonly unknown[]; readonly found: readonly ObservedRecord[] } | undefined;
  const observed: HandlerOutcome['observed'] = (type, fields) => {
    const wanted = Object.entries({ ...fields, type });
    const found = records.filter(({ observation }) =>
      wanted.every(([name, value]) => isDeepStrictEqual(observation[name], value)),
    );
    lastRead = { call: fields === undefined ? [type] : [type, fields], found };
    return found.map(({ observation }) => structuredClone(observation));
  };
  return {
    observe(record) {
      const run = handlerObservation(record, 'run-ended');
      if (run !== undefined) ended.set(run.runId, run);
      else if (record.actor === PROCESS_ACTOR) records.push(record);
      return undefined;
    },
    end({ query }) {
      const failure = failureOf(() => check({ runs: finishedRuns([...ended.values()]), observed, query: query! }));
      if (failure === undefined || lastRead === undefined) return failure;
      const call = lastRead.call.map((argument) => inspect(argument, { breakLength: Infinity })).join(', ');
      return `${failure}; before that, observed(${call}) found ${lastRead.found.length}`;
    },
    culprit: () => lastRead?.found.at(-1),
  };
}

function failureOf(check: () => unknown): string | undefined {
  try {
    const verdict = check();
    if (verdict !== undefined && !verdict) return `the check returned ${inspect(verdict)}`;
    // `instanceof` would miss a promise from another realm, as under jest, and the check would always pass.
    if (typeof (verdict as Partial<PromiseLike<unknown>> | undefined)?.then !== 'function') return undefined;
    Promise.resolve(verdict).catch(() => undefined);
    return 'the check must be synchronous; remove "async"';
  } catch (error) {
    const message = (isError(error) ? error.message : String(error)).replace(/\s+/g, ' ').trim();
    // The command line loads a test file without vitest, so there `expect` checks nothing.
    const isOfExpect = isError(error) && 'showDiff' in error;
    return isOfExpect ? `${message} (use node:assert instead of expect, or "orrery replay" cannot fail)` : message;
  }
}

function finishedRuns(all: readonly RunEnded[]): readonly FinishedRun[] {
  const decoded = (stored: StoredValue | undefined): unknown => stored && decodeValue(stored.value, stored.types);
  const finished = ({ runId: id, task, state, input, result, undo, attempts }: RunEnded): FinishedRun => {
    const steps = all.filter(({ runId }) => runId.startsWith(`${id}+`));
    const last = attempts.at(-1);
    return {
      id,
      task,
      state: state as FinishedRun['state'],
      input: decoded(input),
      result: decoded(result),
      reason: state === 'SUCCEEDED' || last === undefined ? undefined : reasonOf(last),
      attempts,
      undo,
      steps: Object.fromEntries(steps.map((step) => [step.runId.slice(id.length + 1), finished(step)])),
    };
  };
  return all.filter(({ runId }) => rootRunIdOf(runId) === runId).map(finished);
}
