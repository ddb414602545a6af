import { plainEqual } from '../../../protocols/store/index.js';
import { isTerminal } from '../../../scheduler/index.js';
import { whyNotKept, rootRunIdOf, taskIdOf } from '../../../scheduler/model/index.js';
import type { Monitor, Properties, Setup, Shared } from '../../../sim/index.js';
import { ignoring } from '../ignoring.js';
import { ofEachWork } from '../workers/real-work.js';
import { RunLog, type LoggedRun } from '../run-log.js';
import { DATAFLOW_CASES, DATE, NEVER_MS, ON_GPU, type Outcome } from '../workloads/workflows/dataflow-cases.js';
import { REPLAY_INPUT, REPLAYED } from '../workloads/workflows/dataflow-workload.js';
import { isRetriedRun, RETRY_CASES } from '../workloads/workflows/retried-runs.js';
import { withExemptions } from '../../exemptions.js';
import { collecting, firstViolation } from '../../watching.js';
import { isStep } from './workflows.js';

function outcomeOf(runId: string): Outcome | 'refused' | undefined {
  const taskId = taskIdOf(runId);
  return isRetriedRun(runId) ? RETRY_CASES[taskId]?.retried : (DATAFLOW_CASES[taskId] ?? RETRY_CASES[taskId]);
}

function findUnexpected({ executionId: runId, states }: LoggedRun, steps: readonly LoggedRun[]): string | undefined {
  const expected = outcomeOf(runId);
  const state = states.at(-1)?.state;
  if (expected === undefined || state === undefined || !isTerminal(state)) return undefined;
  if (expected === 'refused') return `${runId} exists, although the retry should have been refused`;
  if (state !== expected.state) return `${runId} is ${state} instead of ${expected.state}`;
  const works = steps.flatMap((one) => one.works);
  const ran = new Map(works.map(({ input }) => [input.executionId.slice(runId.length + 1), input.element ?? null]));
  const missing = Object.keys(expected.ran).find((path) => !ran.has(path));
  if (missing !== undefined) return `${runId} never ran ${missing}`;
  return firstViolation(ran, ([path, element]) => {
    const wanted = expected.ran[path];
    if (wanted === undefined) return `${runId} unexpectedly ran ${path}`;
    return plainEqual(element, wanted) ? undefined : `${runId} ran ${path} for ${JSON.stringify(element)}`;
  });
}

interface ClockReading {
  readonly node: string;
  readonly atMs: number;
  readonly clusterMs: number;
}

/** Whether the workflow has failed, and a member's cluster time had jumped past its deadline while it ran. */
function hasFailedAfterJump(
  { states }: LoggedRun,
  steps: readonly LoggedRun[],
  readings: readonly ClockReading[],
): boolean {
  const [end, starts] = [states.at(-1), steps.flatMap((step) => step.states.slice(0, 1))];
  if (end?.state !== 'FAILED') return false;
  const startMs = Math.min(...starts.map(({ seenMs }) => seenMs));
  const deadlineMs = Math.min(...starts.map(({ notBeforeMs }) => notBeforeMs)) + NEVER_MS;
  const isReplaced = ({ node, atMs }: ClockReading): boolean =>
    readings.some((later) => later.node === node && later.atMs > atMs && later.atMs < startMs);
  return readings.some((one) => one.clusterMs >= deadlineMs && one.atMs <= end.seenMs && !isReplaced(one));
}

/**
 * Checks workflow runs and their retries against the documentation. Each must execute the documented steps with the
 * right list elements, and end in the documented state.
 */
function workflowsRunAsDocumented(_setup: Setup, shared: Shared): Monitor {
  const log = shared.the(RunLog);
  const readings: ClockReading[] = [];
  return withExemptions((excuses) => ({
    ...collecting(
      ['cluster-time'],
      ({ clusterMs }, { node, atUs }) => void readings.push({ node, atMs: atUs / 1000, clusterMs }),
    ),
    end() {
      const allSteps = log.all().filter(({ executionId }) => isStep(executionId));
      return firstViolation(log.all(), (run) => {
        if (isStep(run.executionId)) return undefined;
        const steps = allSteps.filter(({ executionId }) => rootRunIdOf(executionId) === run.executionId);
        const isCutShort = hasFailedAfterJump(run, steps, readings);
        return excuses('clocks jumped past the deadline', isCutShort) ? undefined : findUnexpected(run, steps);
      });
    },
  }));
}

/** A step receives the actual results of its preceding steps. */
const stepsGetEarlierResults = ofEachWork(({ input }, { executionId }, { log }) => {
  const workflowId = executionId.slice(0, executionId.lastIndexOf('+'));
  return firstViolation(Object.entries(input.stepsBefore ?? {}), ([id, { state, result }]) => {
    const real = log.get(`${workflowId}+${id}`)?.works.find(({ report }) => report?.state === 'SUCCEEDED')?.result;
    if (real?.ok !== true) return undefined;
    const isLarge = JSON.stringify(real.value).length > 20_000 || whyNotKept(result)?.includes('levels') === true;
    const isRight =
      state === 'SUCCEEDED' && (plainEqual(result, real.value) || (isLarge && whyNotKept(result) !== undefined));
    return isRight ? undefined : `got a different result than ${id} returned`;
  });
});

const elementsKeepTheirTypes = ofEachWork(({ input: { element, elementTypes = null } }) =>
  elementTypes === (element === DATE ? 'Date' : null)
    ? undefined
    : `got an element of type ${JSON.stringify(elementTypes)}`,
);

const stepsKeepToAllTheirRoutes = ofEachWork(({ node }, { executionId }) =>
  executionId.endsWith(ON_GPU) && node !== 'n2' ? 'ran on a worker that lacks a required label' : undefined,
);

const retriesGetTheirInput = ofEachWork(({ input: { taskId, executor } }, { executionId }) => {
  if (taskId !== REPLAYED || !isRetriedRun(executionId)) return undefined;
  return executor.kind === 'function' && plainEqual(executor.input, REPLAY_INPUT)
    ? undefined
    : 'did not get the new input';
});

/** Adds properties about the data that flows through workflows. */
export function withDataflowProperties(properties: Properties): Properties {
  return {
    ...properties,
    always: {
      // Hide runs created by `retry-run` from the general properties. Such a run may have a changed definition and may
      // skip steps that succeeded before, which those properties would report as violations.
      ...ignoring(({ executionId }) => isRetriedRun(String(executionId)), properties.always),
      'workflows-run-as-documented': workflowsRunAsDocumented,
      'steps-get-earlier-results': stepsGetEarlierResults,
      'elements-keep-their-types': elementsKeepTheirTypes,
      'steps-keep-to-all-their-routes': stepsKeepToAllTheirRoutes,
      'retries-get-their-input': retriesGetTheirInput,
    },
  };
}
