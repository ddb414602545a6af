import { expect, it } from 'vitest';
import { IdealCluster } from '../../scheduler/forecast/ideal-cluster.js';
import { RecordedWork } from '../../scheduler/forecast/recorded-work.js';
import { isTerminal, type TaskDefinition } from '../../scheduler/index.js';
import { calendar, tasksFrom } from '../../service/definitions/definitions.fixture.js';
import { drawSetup } from '../../sim/draw-setup.js';
import { runInline } from '../../sim/index.js';
import type { SimulatedRun } from './run-tracker.js';
import { scenarioOfTasks } from './scenario.js';

const START_MS = Date.UTC(2026, 0, 5);
const SPAN_MS = 100_000;
/**
 * The allowed difference between forecast and actual times. The real scheduler needs several messages and writes to
 * start each run, and these delays add up when runs wait for each other.
 */
const TOLERANCE_MS = 400;
/**
 * The allowed difference for queued ticks. The planner polls a queued tick about once a second, and this test has five
 * such ticks in a row. The forecast does not model that delay.
 */
const QUEUED_TOLERANCE_MS = 5_000;

/** The outcome and duration of each tick, keyed by task and by the second at which the tick was due. */
type Fates = Map<string, { readonly fate: string; readonly tookMs: number }>;
const keyOf = (task: string, tickMs: number): string => `${task} ${(tickMs - START_MS) / 1000}`;

function modelled(tasks: readonly TaskDefinition[], slots: number): Fates {
  const fates: Fates = new Map();
  const work = new RecordedWork(tasks, []);
  new IdealCluster(
    { tasks, slots, fromMs: START_MS - 1, untilMs: START_MS + SPAN_MS, work, calendar },
    {
      tick: ({ taskId, nominalMs, outcome }) => fates.set(keyOf(taskId, nominalMs), { fate: outcome, tookMs: 0 }),
      run({ task, nominalMs, state, finishedMs }) {
        expect(isTerminal(state)).toBe(true);
        fates.set(keyOf(task.id, nominalMs), { fate: state, tookMs: finishedMs - nominalMs });
      },
      waited: () => undefined,
      load: () => undefined,
    },
  ).play(100_000, 1_000);
  return fates;
}

function simulated(tasks: readonly TaskDefinition[], workers: number, slots: number): Fates {
  const fates: Fates = new Map();
  const note = ({ task, dueMs, state, reason, tookMs }: SimulatedRun): unknown =>
    fates.set(keyOf(task, dueMs), { fate: state === 'SKIPPED' ? reason : state, tookMs });
  const options = {
    workers,
    slots,
    maxFaults: 0,
    faultMs: SPAN_MS,
    expect: Object.fromEntries(tasks.map(({ id }) => [id, note])),
  };
  const scenario = scenarioOfTasks(tasks, options, calendar);
  const setup = { ...drawSetup(scenario, 1), epochMs: START_MS - 15_000 };
  expect(runInline(scenario, { seed: 1, setup }, { calendar }).violations).toEqual([]);
  return fates;
}

const at = (seconds: string, more = ''): string => `schedule: { cron: '${seconds} 0 0 * * *', ${more} }`;
const takes = (ms: number, more = ''): string => `run: { shell: x }, simulate: { duration: ${ms}ms, ${more} }`;
const RETRY = 'retry: { maxAttempts: 3, initial: 2s, jitterPercent: 0 }';

it.each([
  {
    what: 'overlaps, jitter, retries and timeouts',
    workers: 1,
    slots: 16,
    texts: [
      ...['allow', 'skip', 'queue-one', 'replace', 'cancel-running'].map(
        (overlap) => `id: ${overlap}, ${at('*/5', `overlap: ${overlap}`)}, ${takes(11_700)}`,
      ),
      `id: flaky, ${at('*/20', 'jitter: 5s')}, ${takes(1_000, 'failFirst: 2')}, ${RETRY}`,
      `id: slow, ${at('*/10')}, ${takes(9_000)}, timeout: 2s, ${RETRY}`,
    ],
  },
  {
    what: 'too few slots, and priorities',
    workers: 2,
    slots: 1,
    texts: [
      `id: bulk, ${at('0-5', 'overlap: allow')}, ${takes(7_300)}, priority: 2`,
      `id: usual, ${at('6/10')}, ${takes(4_100)}`,
      `id: urgent, ${at('7-13', 'overlap: allow')}, ${takes(3_400)}, priority: 9`,
    ],
  },
  {
    what: 'limits and rates',
    workers: 1,
    slots: 8,
    texts: [
      `id: load, ${at('*/6', 'overlap: allow')}, ${takes(9_400)}, limit: { key: db, atOnce: 2 }`,
      `id: index, ${at('1/20')}, ${takes(5_200)}, limit: { key: db, atOnce: 1 }`,
      `id: call, ${at('0-9', 'overlap: allow')}, ${takes(500)}, limit: { starts: 15, per: 1m }`,
    ],
  },
  {
    what: 'workflows, sagas and their deadlines',
    workers: 1,
    slots: 3,
    texts: [
      `id: map, ${at('0')}, steps: [{ id: list, ${takes(1_200)} }, { id: each, after: list, forEach: list, ${takes(4_000)} }]`,
      `id: parts, ${at('40')}, steps: [{ id: all, ${takes(700)} },
        { id: new, after: all, forEach: { of: all, path: data.new }, ${takes(1_300)} },
        { id: old, after: [all, new], forEach: { of: all, path: data.old }, ${takes(1_300)} }]`,
      `id: saga, ${at('3/30')}, timeout: 9s, steps: [{ id: a, ${takes(2_000)}, undo: { ${takes(1_500)} } },
        { id: b, after: a, ${takes(20_000)}, undo: { ${takes(1_000)} } }]`,
      `id: nested, ${at('4')}, steps: [{ id: inner, timeout: 6s, steps: [{ id: a, ${takes(30_000)} }] },
        { id: alert, after: inner, when: failed, ${takes(1_000)} }]`,
    ],
  },
])('a forecast matches the simulated scheduler for $what', ({ texts, workers, slots }) => {
  const tasks = tasksFrom(...texts);
  const [expected, real] = [modelled(tasks, workers * slots), simulated(tasks, workers, slots)];
  expect(real.size).toBeGreaterThan(tasks.length);
  expect([...expected.keys()].sort()).toEqual([...real.keys()].sort());
  const differing = [...real].flatMap(([tick, found]) => {
    const { fate, tookMs } = expected.get(tick)!;
    const toleranceMs = tick.startsWith('queue-one') ? QUEUED_TOLERANCE_MS : TOLERANCE_MS;
    return fate === found.fate && Math.abs(tookMs - found.tookMs) <= toleranceMs
      ? []
      : [`${tick}: forecast ${fate} ${tookMs}, actual ${found.fate} ${found.tookMs}`];
  });
  expect(differing).toEqual([]);
});
