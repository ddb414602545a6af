import {
  findNotKept,
  isRememberedKey,
  isTerminal,
  mapBranches,
  notStarted,
  stepsIn,
  whyNotKept,
  withInput,
  type RunRecord,
  type StepRun,
} from '../../scheduler/model/index.js';

/** Only this many characters at the start of an error can be searched. */
const ERROR_LENGTH = 2_000;

/** The text that an `error` filter searches, in lower case: the last attempt's failure reason and output. */
export function searchedError({ history }: RunRecord): string {
  const last = history.at(-1);
  return last === undefined || last.outcome === 'succeeded' ? '' : last.detail.slice(0, ERROR_LENGTH).toLowerCase();
}

/** How long a finished run's last attempt took. Null if the run is open, or never started. */
export function durationOf({ state, history }: RunRecord): number | null {
  const last = history.at(-1);
  // The two times may come from different clocks.
  return last === undefined || !isTerminal(state) ? null : Math.max(0, last.endedMs - last.startedMs);
}

/** Says why `result` is null although the work returned a value. */
export type NotKept = { readonly resultNotKept?: string };

/** A run as users see it. A value that was not kept is null, and a field beside it has the reason. */
export function withoutPlaceholders(run: RunRecord): RunRecord & NotKept {
  const { executionId, task, steps, stepsBefore } = run;
  const inputNotKept = task.executor.kind === 'function' ? whyNotKept(task.executor.input) : undefined;
  const before = stepsBefore && Object.entries(stepsBefore).map(([id, end]) => [id, resultOrReason(end)] as const);
  return {
    ...resultOrReason(run, whyNotKept),
    // A dedupe marker has no creation time, and stores its expiry in `finishedMs`.
    ...(isRememberedKey(run) && { finishedMs: 0 }),
    ...(inputNotKept !== undefined && { task: withInput(task, { value: null }), inputNotKept }),
    ...(steps && { steps: mapBranches(executionId, steps, (branch) => resultOrReason(branch)) }),
    ...(before && { stepsBefore: Object.fromEntries(before) }),
  };
}

/** The result of a step can be made of the results of its elements, so by default any missing part counts. */
function resultOrReason<Ended extends Pick<RunRecord, 'result'>>(ended: Ended, why = findNotKept): Ended & NotKept {
  const resultNotKept = why(ended.result);
  return resultNotKept === undefined ? ended : { ...ended, result: null, resultNotKept };
}

/**
 * The steps of a workflow run, for display. In a finished run, `RUNNING` is shown as `CANCELLED`, and `PENDING` as
 * `UNREACHED`.
 */
export function stepsOf({ executionId, task, state, steps }: RunRecord): readonly StepRun[] {
  const known = steps ?? stepsIn(task).map(({ id }) => notStarted(id));
  if (!isTerminal(state)) return known;
  return mapBranches(executionId, known, (step) => {
    if (step.state === 'RUNNING') return { ...step, state: 'CANCELLED', reason: 'its run has ended' };
    return step.state === 'PENDING' ? { ...step, state: 'UNREACHED', reason: 'its run has ended' } : step;
  });
}
