import { stepTaskId, workNameOf } from '../../scheduler/model/index.js';
import type { Lookout, Monitor, Properties, Shared } from '../../sim/properties/property.js';
import type { Setup } from '../../sim/setup.js';
import { taskObservation } from './observations.js';
import { NEVER_STARTED, OF_RUNS, RunTracker, type SimulatedExecution, type SimulatedRun } from './run-tracker.js';

/**
 * A check that every run of a task must pass. The check fails if it throws, as an assertion does, or returns false, 0,
 * '' or null. The check is called when the run ends, and again after each side effect that arrives later. `step(id)`
 * returns a step of the run, even if that step never started, and throws if the task has no step with that id.
 */
export type Expectation = (run: SimulatedRun, step: (id: string) => SimulatedExecution) => unknown;

/**
 * The name of a property that is satisfied once all runs have ended. The scenario passes it as `endsWhen`, to stop the
 * simulation early.
 */
export const ALL_ENDED = 'all-runs-ended';

const SHOWN_MAX = 12;

/** Builds the properties for a user's tasks. `workNames` are the names returned by `namedWorkOf`. */
export function taskProperties(
  taskIds: readonly string[],
  workNames: ReadonlySet<string>,
  expectations: ReadonlyMap<string, Expectation>,
): Properties {
  const expected = [...expectations].map(([task, expectation]) => {
    const monitor = eachRun((run) => (run.task === task ? findUnmet(expectation, run, workNames) : undefined));
    return [`expected-of-${task}`, monitor] as const;
  });
  return {
    always: {
      'definitions-accepted': definitionsAccepted,
      'runs-bear-faults': eachRun((run) => (expectations.has(run.task) ? undefined : checkDefaultExpectation(run))),
      ...Object.fromEntries(expected),
    },
    eventually: { 'runs-end': runsEnd },
    sometimes: { [ALL_ENDED]: allEnded, ...Object.fromEntries(taskIds.map((task) => [`ran-${task}`, hasRun(task)])) },
  };
}

/**
 * Makes a property that calls `check` when a run ends or has a late side effect. `check` returns the violation, if any.
 */
function eachRun(check: (run: SimulatedRun) => string | undefined): (setup: Setup, shared: Shared) => Monitor {
  return (_setup, shared) => {
    const tracker = shared.the(RunTracker);
    return {
      watches: OF_RUNS,
      observe() {
        const run = tracker.changed;
        if (run === undefined) return undefined;
        const violation = check(run);
        return violation === undefined ? undefined : `${violation}: ${describeRun(run)}`;
      },
    };
  };
}

/** Calls a user's expectation. Returns why it failed, or undefined if it passed. */
function findUnmet(expectation: Expectation, run: SimulatedRun, workNames: ReadonlySet<string>): string | undefined {
  const step = (id: string): SimulatedExecution => {
    const found = run.steps.get(id);
    if (found !== undefined) return found;
    const part = [...run.steps.keys()].find((other) => other.startsWith(`${id}+`));
    if (part !== undefined)
      throw new RangeError(`step ${id} ran in several parts; pass the id of one part, such as ${part}`);
    // The step did not run. Tell a step that never started from a misspelt id.
    const name = workNameOf(stepTaskId(run.task, id.replace(/\+undo$/, '')), workNames);
    if ([...workNames].some((known) => known === name || known.startsWith(`${name}+`))) return NEVER_STARTED;
    throw new RangeError(`${run.task} has no step ${id}`);
  };
  try {
    const verdict = expectation(run, step);
    if (verdict !== undefined && !verdict) return 'not as expected';
    const isPromise = typeof verdict === 'object' && verdict !== null && 'then' in verdict;
    return isPromise ? 'an expectation must be synchronous; remove "async"' : undefined;
  } catch (error) {
    return (error instanceof Error ? error.message : String(error)).replace(/\s+/g, ' ').trim();
  }
}

/**
 * The default expectation. Every compensation must succeed. A run may fail only if an attempt actually failed, either
 * in the task itself or in one of its steps.
 */
function checkDefaultExpectation(run: SimulatedRun): string | undefined {
  if (run.undo === 'UNDO_FAILED')
    return 'a compensation failed, so the run was only partly undone; raise maxAttempts of the undo';
  if (run.state !== 'FAILED') return undefined;
  const failed = [run, ...run.steps.values()].filter(({ state }) => state === 'FAILED');
  const outcomes = failed.flatMap(({ attempts }) => attempts.map(({ outcome }) => outcome));
  if (outcomes.includes('failed')) return undefined;
  return `the run failed although its work never did${outcomes.includes('lost') ? '; an attempt was lost, so give it more attempts' : ''}`;
}

function describeRun(run: SimulatedRun): string {
  const describe = ([name, { state, attempts, effects }]: readonly [string, SimulatedExecution]): string => {
    const outcomes = attempts.map(({ outcome }) => outcome).join(', ');
    return `${name} ${state}${attempts.length === 0 ? '' : ` (attempts: ${outcomes}; effects: ${effects.length})`}`;
  };
  const whole = `${describe([run.id, run])} after ${run.tookMs} ms${run.reason === '' ? '' : `, ${run.reason}`}`;
  return [whole, ...[...run.steps].slice(-SHOWN_MAX).map(describe)].join(' | ');
}

function definitionsAccepted(): Monitor {
  return {
    watches: ['definition-refused'],
    isTripwire: true,
    observe(record) {
      const refused = taskObservation(record, 'definition-refused');
      return refused && `task ${refused.taskId} was rejected: ${refused.reason}`;
    },
  };
}

function runsEnd({ workload }: Setup, shared: Shared): Monitor {
  const tracker = shared.the(RunTracker);
  return {
    watches: [],
    end({ simulatedMs }) {
      if (tracker.accepted < workload.length)
        return `${workload.length - tracker.accepted} submissions were never accepted`;
      const awaited = tracker.awaited(simulatedMs).slice(0, SHOWN_MAX);
      if (awaited.length === 0) return undefined;
      return `still open: ${awaited.join(', ')}; if these runs are meant to take this long, raise healMs or shorten their simulated work`;
    },
  };
}

/** Reached when the cluster has recovered from its faults, all submissions are accepted, and no run is awaited. */
function allEnded({ workload }: Setup, shared: Shared): Lookout {
  const tracker = shared.the(RunTracker);
  return {
    watches: ['calm-second'],
    observe: ({ atUs }) => tracker.accepted === workload.length && tracker.awaited(atUs / 1000).length === 0,
  };
}

function hasRun(task: string): (setup: Setup, shared: Shared) => Lookout {
  return (_setup, shared) => {
    const tracker = shared.the(RunTracker);
    return { watches: OF_RUNS, observe: () => tracker.changed?.task === task && tracker.changed.state !== 'SKIPPED' };
  };
}
