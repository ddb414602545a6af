import type { Random } from '../../../runtime/ports.js';
import type { ScheduleForecast } from '../../../scheduler/forecast/index.js';
import type { TickRecorded } from '../../../scheduler/index.js';
import { rootRunIdOf } from '../../../scheduler/model/index.js';
import { pickOne } from '../../../sim/faults/draws.js';
import { builtInScenario } from '../../../sim/define-scenario.js';
import type { Monitor, Scenario, Setup, Shared } from '../../../sim/index.js';
import { RunLog } from '../../scheduler/run-log.js';
import {
  FORECAST_CASES,
  FORECASTER,
  MIDNIGHT_MS,
  type ForecastObservation,
} from '../../scheduler/workloads/forecaster.js';
import { withItems } from '../../scheduler/workloads/operator.js';
import { simulateScriptedWork } from '../../scheduler/workloads/tasks/scripted-work.js';
import { collecting, firstViolation, watching } from '../../watching.js';
import { alone, withOptions } from './any-coordinator.js';
import { schedulerLeaseScenario } from './basic.js';

/**
 * The simulation starts this long before midnight. That leaves time to start the cluster and register the schedules.
 */
const LEAD_MS = 4_000;
/** All runs have ended this long after midnight. */
const SPAN_MS = 80_000;
/**
 * How far a forecast time may differ from the simulated one, given that forecasts ignore latency. The `queue-one`
 * overlap policy needs the larger value. With that policy, the scheduler polls a queued run only about once a second.
 */
const TOLERANCE_MS = 700;
const QUEUED_TOLERANCE_MS = TOLERANCE_MS + 1_100;

function setup(random: Random): Setup {
  const { tasks, slots } = pickOne(random, FORECAST_CASES);
  const idle = withOptions(alone(schedulerLeaseScenario.setup(random, { tasks: [] })), { slots });
  const submissions = tasks.map((task) => ({
    atMs: 500,
    to: 'c1/client',
    message: { type: 'submit-task', submissionId: task.id, task },
  }));
  const premises = { tasks, slots, untilMs: MIDNIGHT_MS + SPAN_MS };
  const request = { atMs: LEAD_MS + SPAN_MS, to: `c1/${FORECASTER.name}`, message: { type: 'forecast', premises } };
  return { ...withItems(idle, [...submissions, request]), epochMs: MIDNIGHT_MS - LEAD_MS };
}

function findDifference(expected: ScheduleForecast, ticks: readonly TickRecorded[], log: RunLog): string | undefined {
  const ends = ticks.flatMap(({ executionId }) => log.get(executionId)?.states.at(-1) ?? []);
  const works = log.all().filter(({ executionId }) => rootRunIdOf(executionId).startsWith(`${expected.task}@`));
  const waitsMs = works.flatMap(({ states, works: ofRun }) =>
    ofRun.map(({ input, startedMs }) => {
      const { notBeforeMs } = states.find(({ attempt }) => attempt === input.attempt)!;
      return startedMs - Math.max(notBeforeMs - MIDNIGHT_MS + LEAD_MS, states[0]!.seenMs);
    }),
  );
  const toleranceMs = expected.task === 'queue-one' ? QUEUED_TOLERANCE_MS : TOLERANCE_MS;
  const figures: readonly (readonly [name: string, forecast: number, real: number, tolerance: number])[] = [
    ['ticks', expected.ticks, ticks.length, 0],
    ['skipped ticks', expected.skipped.count, ticks.filter(({ outcome }) => outcome !== 'ran').length, 0],
    ['replaced runs', expected.replaced.count, ends.filter(({ state }) => state === 'CANCELLED').length, 0],
    ['failed runs', expected.failed.count, ends.filter(({ state }) => state === 'FAILED').length, 0],
    ['late runs', expected.late.count, ends.filter(({ outcome }) => outcome === 'timed-out').length, 0],
    [
      'longest run',
      expected.longestRunMs,
      Math.max(...ends.map(({ seenMs, nominalMs }) => seenMs + MIDNIGHT_MS - LEAD_MS - nominalMs)),
      toleranceMs,
    ],
    ['longest wait', expected.longestWaitForSlotMs + expected.longestWaitForLimitMs, Math.max(...waitsMs), toleranceMs],
  ];
  return firstViolation(figures, ([name, forecast, real, tolerance]) =>
    Math.abs(forecast - real) <= tolerance
      ? undefined
      : `${name} of ${expected.task}: forecast ${forecast}, actual ${Math.round(real)}`,
  );
}

/** A forecast matches the behaviour of the real scheduler. */
function forecastsComeTrue(_setup: Setup, shared: Shared): Monitor {
  const log = shared.the(RunLog);
  const [ticks, forecasts] = [[] as TickRecorded[], [] as ForecastObservation[]];
  return {
    ...collecting(['tick-recorded', 'forecast-made'], (fact) =>
      fact.type === 'tick-recorded' ? ticks.push(fact) : forecasts.push(fact),
    ),
    end: () =>
      firstViolation(forecasts, ({ basis, schedules, ignored }) => {
        if (schedules.length === 0 || ignored.some((field) => field !== 'heartbeatMs'))
          return `the forecast from ${basis} is incomplete`;
        const difference = firstViolation(schedules, (one) =>
          findDifference(
            one,
            ticks.filter(({ taskId }) => taskId === one.task),
            log,
          ),
        );
        return difference && `from ${basis}, ${difference}`;
      }),
  };
}

/** Compares forecasts with a single fault-free member. A mismatch is a bug in either the forecast or the scheduler. */
export const schedulerForecastScenario: Scenario = builtInScenario({
  name: 'scheduler-forecast',
  programs: {
    ...schedulerLeaseScenario.programs,
    client: (node, params) => [...schedulerLeaseScenario.programs['client']!(node, params), FORECASTER],
  },
  setup,
  faultMs: LEAD_MS + SPAN_MS,
  healMs: 1_000,
  faults: 'none',
  properties: {
    always: { 'forecasts-come-true': forecastsComeTrue },
    sometimes: { 'forecast-made': () => watching(['forecast-made'], () => true) },
  },
  simulateWork: simulateScriptedWork,
});
