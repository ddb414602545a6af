import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { createCalendar } from '../../../runtime/node/calendar.js';
import { DEFAULT_RETRY, DEFAULT_SIMULATE, type CronSchedule, type TaskDefinition } from '../../model/task.js';
import { OVERLAP_POLICIES } from '../../model/fields.js';
import { claimed } from '../../model/run/run.js';
import { tickRunId } from '../../model/run/ids.js';
import type { Cursor, RunRecord, Tick } from '../../model/run/records.js';
import { settledRanges, ticksIn } from '../auditor/audit.js';
import { nextDueMs, planTicks, type Plan } from './plan-ticks.js';
import { backfilledSchedule, endedSchedule, newSchedule, nextGeneration } from '../../store/schedule.js';

const calendar = createCalendar();
const START_MS = Date.UTC(2026, 2, 29, 0, 59, 30);

function taskOf(schedule: Partial<CronSchedule> = {}): TaskDefinition {
  return {
    id: 'task',
    description: '',
    schedule: {
      kind: 'cron',
      expression: '* * * * * *',
      timeZone: 'UTC',
      misfire: 'run-all',
      misfireGraceMs: 2_000,
      overlap: 'allow',
      ...schedule,
    },
    executor: { kind: 'shell', command: 'true' },
    retry: DEFAULT_RETRY,
    timeoutMs: 1_000,
    leaseMs: 1_000,
    dedupeKey: '',
    simulate: DEFAULT_SIMULATE,
  };
}

interface Situation {
  readonly isLastOpen?: boolean;
  readonly existing?: ReadonlyMap<string, boolean>;
  readonly maxTicks?: number;
  readonly retentionMs?: number;
  readonly missedMs?: number;
  readonly toReplace?: RunRecord;
}

function plan(cursor: Cursor, nowMs: number, situation: Situation = {}): Plan | undefined {
  const { isLastOpen = false, existing = new Map<string, boolean>(), maxTicks = 1_000 } = situation;
  const { retentionMs = Infinity, missedMs = 0, toReplace } = situation;
  const limits = { maxTicks, maxRuns: 1_000, retentionMs, missedMs };
  return planTicks({ cursor, nowMs, calendar, plannerToken: 1, isLastOpen, toReplace, existing, ...limits });
}

function outcomesOf(plan: Plan | undefined): string[] {
  return (plan?.ticks ?? []).map(({ outcome }) => outcome);
}

/** Finds all ticks in (afterMs, throughMs] by testing every second. */
function bruteForce({ task }: Cursor, afterMs: number, throughMs: number): number[] {
  const { expression, timeZone } = task.schedule as CronSchedule;
  const found: number[] = [];
  for (let ms = Math.floor(afterMs / 1000) * 1000 + 1000; ms <= throughMs; ms += 1000) {
    if (calendar.nextTick(expression, timeZone, ms - 1) === ms) found.push(ms);
  }
  return found;
}

describe('the misfire policy for late ticks', () => {
  const lateMs = START_MS + 5_000;
  test('skip', () => {
    const late = plan(newSchedule(taskOf({ misfire: 'skip' }), START_MS, 's'), lateMs);
    expect(outcomesOf(late)).toEqual(['skipped-misfire', 'skipped-misfire', 'ran', 'ran', 'ran']);
  });
  test('run-once: the last tick stands in for the earlier ones', () => {
    const late = plan(newSchedule(taskOf({ misfire: 'run-once', misfireGraceMs: 0 }), START_MS, 's'), lateMs);
    expect(outcomesOf(late)).toEqual(['coalesced', 'coalesced', 'coalesced', 'coalesced', 'ran']);
  });
  test('run-all', () => {
    const late = plan(newSchedule(taskOf({ misfireGraceMs: 0 }), START_MS, 's'), lateMs);
    expect(outcomesOf(late)).toEqual(['ran', 'ran', 'ran', 'ran', 'ran']);
    expect(late?.runs.map(({ executionId }) => executionId)).toEqual(late?.ticks.map(({ executionId }) => executionId));
  });
});

test('with overlap skip, only one of several due ticks runs, and none while the last run is open', () => {
  const cursor = newSchedule(taskOf({ overlap: 'skip' }), START_MS, 's');
  expect(outcomesOf(plan(cursor, START_MS + 2_000))).toEqual(['ran', 'skipped-overlap']);
  expect(outcomesOf(plan(cursor, START_MS + 2_000, { isLastOpen: true }))).toEqual([
    'skipped-overlap',
    'skipped-overlap',
  ]);
});

test('with overlap queue-one, one tick waits for the previous run and stands in for all ticks that came meanwhile', () => {
  const cursor = newSchedule(taskOf({ overlap: 'queue-one', misfire: 'skip', misfireGraceMs: 0 }), START_MS, 's');
  const waiting = plan(cursor, START_MS + 3_000, { isLastOpen: true })!;
  expect(outcomesOf(waiting)).toEqual(['coalesced', 'coalesced']);
  expect(plan(waiting.cursor, START_MS + 3_900, { isLastOpen: true })).toBeUndefined();
  const after = plan(waiting.cursor, START_MS + 3_900)!;
  expect(after.runs.map(({ nominalMs }) => nominalMs)).toEqual([START_MS + 3_000]);
});

test.each([
  ['replace', 0],
  ['cancel-running', 1_000],
] as const)('with overlap %s, the newest tick replaces the open run', (overlap, waitsMs) => {
  const cursor = newSchedule(taskOf({ overlap, misfireGraceMs: 0 }), START_MS, 's');
  const nowMs = START_MS + 2_500;
  const claim = { worker: 'n1', session: 's', leaseId: 'l', claimedMs: START_MS };
  const running = claimed(plan(cursor, START_MS + 1_000)!.runs[0]!, claim);
  const replacing = plan(cursor, nowMs, { isLastOpen: true, toReplace: running })!;
  expect(outcomesOf(replacing)).toEqual(['coalesced', 'ran']);
  expect(replacing.replacesLast).toBe(true);
  // The task's lease is one second.
  expect(replacing.runs[0]!.notBeforeMs).toBe(waitsMs === 0 ? START_MS + 2_000 : nowMs + waitsMs);
  expect(plan(cursor, nowMs)).not.toHaveProperty('replacesLast');
  // The next run inherits the start time of the waiting run, so that the work is not postponed repeatedly.
  const [waiting] = replacing.runs;
  const next = plan(replacing.cursor, nowMs + 1_000, { isLastOpen: true, toReplace: waiting! })!;
  expect(next.runs[0]).toMatchObject({ nominalMs: START_MS + 3_000, notBeforeMs: waiting!.notBeforeMs });
});

test('does not catch up ticks that are older than the misfire window', () => {
  const late = (misfire: 'run-once' | 'run-all'): string[] =>
    outcomesOf(
      plan(
        newSchedule(taskOf({ misfire, misfireGraceMs: 0, misfireWindowMs: 2_500 }), START_MS, 's'),
        START_MS + 5_000,
      ),
    );
  expect(late('run-all')).toEqual(['skipped-misfire', 'skipped-misfire', 'ran', 'ran', 'ran']);
  expect(late('run-once')).toEqual(['skipped-misfire', 'skipped-misfire', 'coalesced', 'coalesced', 'ran']);
});

test('a backfill runs its ticks one after another and records each in the ledger once', () => {
  const hourly = taskOf({ expression: '0 * * * *', overlap: 'skip' });
  const nowMs = START_MS + 1_000;
  let cursor = backfilledSchedule(newSchedule(hourly, START_MS, 's'), START_MS - 4 * 3_600_000, START_MS)!;
  expect(backfilledSchedule(cursor, 0, START_MS)).toBeUndefined();
  const ledger: Tick[] = [];
  const expected: number[] = [];
  for (let isLastOpen = false; cursor.backfill !== undefined; isLastOpen = !isLastOpen) {
    const next = plan(cursor, nowMs, { isLastOpen });
    if (isLastOpen) expect(next).toBeUndefined();
    if (next === undefined) continue;
    expect(next.runs).toHaveLength(next.ticks.length);
    ledger.push(...next.ticks);
    expected.push(...settledRanges(cursor, next.cursor, 0).flatMap((range) => ticksIn(calendar, range, 100)));
    cursor = next.cursor;
  }
  expect(ledger.map(({ nominalMs }) => nominalMs)).toEqual(expected);
  expect(ledger.map(({ outcome, generation }) => `${outcome} ${generation}`)).toEqual(Array(4).fill('ran 2'));
  // No regular tick was lost because of the backfill.
  expect(cursor).toMatchObject({ generation: 3, throughMs: START_MS });
  const removed = endedSchedule(backfilledSchedule(cursor, START_MS - 4 * 3_600_000, START_MS)!, nowMs)!;
  expect(nextGeneration({ ...removed, replaced: null }, hourly, nowMs, 'again')).toBeUndefined();
  expect(outcomesOf(plan({ ...removed, replaced: null }, nowMs))).toEqual(Array(4).fill('superseded'));
});

test.each(['skip', 'queue-one', 'replace', 'cancel-running'] as const)(
  'a backfill alternates with regular ticks, and neither loses a run: overlap %s',
  (overlap) => {
    const task = taskOf({ expression: '*/5 * * * * *', overlap, misfire: 'skip', misfireGraceMs: 500 });
    let cursor = backfilledSchedule(newSchedule(task, START_MS, 's'), START_MS - 40_000, START_MS)!;
    const ledger: Tick[] = [];
    let endsMs = 0;
    for (let nowMs = START_MS; nowMs < START_MS + 42_000; nowMs += 100) {
      const planned = plan(cursor, nowMs, { isLastOpen: nowMs < endsMs, missedMs: 0 });
      if (planned === undefined) continue;
      expect(planned.replacesLast).toBeUndefined();
      if (planned.runs.length > 0) {
        expect(nowMs).toBeGreaterThanOrEqual(endsMs);
        endsMs = nowMs + 1_900;
      }
      ledger.push(...planned.ticks);
      cursor = planned.cursor;
    }
    expect(ledger.map(({ outcome }) => outcome)).toEqual(Array(16).fill('ran'));
    expect(cursor.backfill).toBeUndefined();
  },
);

test('all ticks missed during a backfill run if the misfire policy is run-all', () => {
  const missedMs = START_MS + 10_000;
  const task = taskOf({ overlap: 'skip', misfireGraceMs: 0 });
  let { cursor } = plan(backfilledSchedule(newSchedule(task, START_MS, 's'), START_MS - 3_000, START_MS)!, START_MS)!;
  const ledger: Tick[] = [];
  for (let turn = 0; turn < 40; turn++) {
    const planned = plan(cursor, missedMs + 1, { isLastOpen: turn % 2 === 0, missedMs });
    ledger.push(...(planned?.ticks ?? []));
    cursor = planned?.cursor ?? cursor;
  }
  expect(ledger.map(({ outcome }) => outcome)).toEqual(Array(12).fill('ran'));
});

test('a run starts within the jitter, at an offset that varies by tick and is deterministic', () => {
  const cursor = newSchedule(taskOf({ jitterMs: 500 }), START_MS, 's');
  const offsets = (): number[] =>
    plan(cursor, START_MS + 9_500)!.runs.map(({ notBeforeMs, nominalMs }) => notBeforeMs - nominalMs);
  expect(offsets()).toEqual(offsets());
  expect(new Set(offsets()).size).toBeGreaterThan(5);
  for (const laterMs of offsets()) expect(laterMs >= 0 && laterMs <= 500).toBe(true);
});

test('with overlap skip, missed ticks run one after another, and ticks that fall due meanwhile are skipped', () => {
  const missedMs = START_MS + 14_000;
  const isDurationMs = 1_800;
  let cursor = newSchedule(taskOf({ overlap: 'skip', misfireGraceMs: 500 }), START_MS, 's');
  const outcomes = new Map<number, string>();
  let endsMs = missedMs + 5_000;
  for (let nowMs = missedMs; nowMs < missedMs + 60_000; nowMs += 100) {
    const planned = plan(cursor, nowMs, { isLastOpen: nowMs < endsMs, missedMs });
    for (const { nominalMs, outcome } of planned?.ticks ?? []) outcomes.set((nominalMs - START_MS) / 1_000, outcome);
    if (planned !== undefined && planned.runs.length > 0) endsMs = nowMs + isDurationMs;
    cursor = planned?.cursor ?? cursor;
  }
  const ran = [...outcomes].filter(([, outcome]) => outcome === 'ran').map(([second]) => second);
  expect(ran.slice(0, 14)).toEqual(Array.from({ length: 14 }, (_, n) => n + 1));
  expect(nextDueMs(cursor, calendar)).toBeGreaterThan(missedMs + 58_000);
});

test('adopts an existing run instead of creating it again', () => {
  const cursor = newSchedule(taskOf({ overlap: 'skip' }), START_MS, 's');
  const id = `task@${START_MS + 1_000}.1`;
  const done = plan(cursor, START_MS + 2_000, { existing: new Map([[id, false]]) });
  expect(done?.ticks.map(({ outcome }) => outcome)).toEqual(['ran', 'ran']);
  expect(done?.runs.map(({ executionId }) => executionId)).toEqual([`task@${START_MS + 2_000}.1`]);
});

test('when the clocks in Berlin go forward, a tick in the gap fires once, at the end of the gap', () => {
  const task = taskOf({ expression: '0 30 2 * * *', timeZone: 'Europe/Berlin' });
  const first = plan(newSchedule(task, START_MS, 's'), START_MS + 43_200_000);
  expect(first?.ticks.map(({ nominalMs }) => new Date(nominalMs).toISOString())).toEqual(['2026-03-29T01:00:00.000Z']);
});

test('returns no plan when nothing is due', () => {
  const cursor = newSchedule(taskOf({ expression: '0 0 0 1 1 *' }), START_MS, 's');
  expect(plan(cursor, START_MS + 60_000)).toBeUndefined();
  expect(nextDueMs(cursor, calendar)).toBe(Date.UTC(2027, 0, 1));
});

test('a schedule restarts immediately after a large backward clock correction, and waits out a small one', () => {
  const ahead = plan(newSchedule(taskOf(), START_MS, 's'), START_MS + 600_000)!.cursor;
  const right = plan(ahead, START_MS + 1_000)!;
  expect(right.cursor).toMatchObject({ generation: 2, startMs: START_MS + 1_000, replaced: null });
  expect(nextDueMs(right.cursor, calendar)).toBe(START_MS + 2_000);
  expect(plan(ahead, START_MS + 598_000)).toBeUndefined();
});

const policies = fc.record({
  expression: fc.constantFrom('* * * * * *', '*/3 * * * * *', '7 * * * * *', '0-20/4,50 * * * * *', '0 */2 * * * *'),
  timeZone: fc.constantFrom('UTC', 'Europe/Berlin', 'Australia/Lord_Howe', 'Asia/Kathmandu'),
  misfire: fc.constantFrom('skip' as const, 'run-once' as const, 'run-all' as const),
  misfireGraceMs: fc.nat(10_000),
  overlap: fc.constantFrom(...OVERLAP_POLICIES),
});
/** Inputs for a series of `planTicks` calls. Between calls the clock may jump forward, jump back or stand still. */
const checks = fc.array(
  fc.record({
    stepMs: fc.integer({ min: -20_000, max: 30_000 }),
    isLastOpen: fc.boolean(),
    maxTicks: fc.integer({ min: 1, max: 12 }),
    change: fc.boolean(),
  }),
  { maxLength: 12 },
);

test('every tick has exactly one outcome, whatever the planner does and however often the schedule changes', async () => {
  await fc.assert(
    fc.property(policies, policies, fc.option(fc.nat(20_000), { nil: 1 }), checks, (first, other, windowMs, steps) => {
      const second = { ...other, misfireWindowMs: windowMs + 1 };
      const ledger = new Map<string, Tick>();
      const starts: { readonly cursor: Cursor; endMs: number }[] = [];
      let nowMs = START_MS;
      let cursor = newSchedule(taskOf(first), nowMs, 's');
      starts.push({ cursor, endMs: Infinity });
      for (const { stepMs, isLastOpen, maxTicks, change } of steps) {
        nowMs += stepMs;
        const next = change
          ? nextGeneration(cursor, taskOf(starts.length % 2 === 1 ? second : first), nowMs, 's')
          : undefined;
        if (next !== undefined) {
          starts.at(-1)!.endMs = Math.max(next.startMs, cursor.throughMs);
          starts.push({ cursor: next, endMs: Infinity });
          cursor = next;
        }
        const planned = plan(cursor, nowMs, { isLastOpen, maxTicks });
        if (planned === undefined) continue;
        if (planned.cursor.generation > cursor.generation) {
          expect(cursor.throughMs - nowMs).toBeGreaterThan(2_000);
          starts.at(-1)!.endMs = cursor.throughMs;
          starts.push({ cursor: planned.cursor, endMs: Infinity });
        }
        const settled = settledRanges(cursor, planned.cursor, 0).flatMap((range) => ticksIn(calendar, range, 10_000));
        expect(planned.ticks.map(({ nominalMs }) => nominalMs)).toEqual(settled);
        for (const tick of planned.ticks) {
          const key = `${tick.nominalMs}/${tick.generation}`;
          expect(ledger.has(key), `${key} has two outcomes`).toBe(false);
          ledger.set(key, tick);
        }
        const ran = planned.ticks.filter(({ outcome }) => outcome === 'ran');
        expect(planned.runs).toHaveLength(ran.length);
        cursor = planned.cursor;
      }
      for (const { cursor: start, endMs } of starts) {
        const { generation, startMs } = start;
        const isCurrent = generation === cursor.generation;
        const isReplaced = generation === cursor.replaced?.generation;
        const throughMs = isCurrent ? cursor.throughMs : isReplaced ? cursor.replaced!.throughMs : endMs;
        const recorded = [...ledger.values()]
          .filter((tick) => tick.generation === generation)
          .map((tick) => tick.nominalMs);
        expect(recorded).toEqual(bruteForce(start, startMs, throughMs));
      }
    }),
    { numRuns: 60 },
  );
});

test('skips ticks older than the retention period unless they must run, and records all other ticks', async () => {
  const situations = fc.record({ lateMs: fc.nat(200_000), retentionMs: fc.nat(100_000), maxTicks: fc.constant(500) });
  await fc.assert(
    fc.property(policies, situations, (policy, { lateMs, ...situation }) => {
      // The other policies coalesce ticks even when none is late.
      fc.pre(policy.overlap === 'skip' || policy.overlap === 'allow');
      const nowMs = START_MS + lateMs;
      const cursor = newSchedule(taskOf(policy), START_MS, 's');
      const whole = plan(cursor, nowMs) ?? { ticks: [], runs: [], cursor };
      const kept = plan(cursor, nowMs, situation) ?? { ticks: [], runs: [], cursor };
      const isDue = ({ nominalMs, outcome }: Tick): boolean =>
        outcome === 'ran' || outcome === 'skipped-overlap' || nominalMs >= nowMs - situation.retentionMs;
      const first = whole.ticks.findIndex(isDue);
      expect(kept.ticks).toEqual(first < 0 ? [] : whole.ticks.slice(policy.misfire === 'run-all' ? 0 : first));
      expect(kept.runs).toEqual(whole.runs);
      expect(nextDueMs(kept.cursor, calendar)).toBe(nextDueMs(whole.cursor, calendar));
      const expected = settledRanges(cursor, kept.cursor, 0).flatMap((range) => ticksIn(calendar, range, 10_000));
      expect(kept.ticks.map(({ nominalMs }) => nominalMs)).toEqual(expected);
    }),
  );
});

test('skips the old ticks that would only be coalesced, and creates the same runs', async () => {
  const situations = fc.record({ lateMs: fc.nat(200_000), retentionMs: fc.nat(100_000) });
  const overlaps = fc.constantFrom('replace', 'cancel-running', 'queue-one');
  await fc.assert(
    fc.property(overlaps, fc.boolean(), situations, (overlap, isOpen, { lateMs, retentionMs }) => {
      const nowMs = START_MS + lateMs;
      const cursor = newSchedule(taskOf({ misfire: 'run-all', misfireGraceMs: 0, overlap }), START_MS, 's');
      const isLastOpen = isOpen || overlap === 'queue-one';
      const whole = plan(cursor, nowMs, { isLastOpen });
      const kept = plan(cursor, nowMs, { isLastOpen, retentionMs });
      const isKept = ({ nominalMs, outcome }: Tick): boolean => outcome === 'ran' || nominalMs >= nowMs - retentionMs;
      expect(kept?.ticks ?? []).toEqual(whole?.ticks.filter(isKept) ?? []);
      expect(kept?.runs ?? []).toEqual(whole?.runs ?? []);
      expect(nextDueMs(kept?.cursor ?? cursor, calendar)).toBe(nextDueMs(whole?.cursor ?? cursor, calendar));
    }),
  );
});

test('old ticks that must all run wait for the run of a backfill, and are not skipped', () => {
  const endMs = START_MS - 5_000;
  const backfill = { expression: '* * * * * *', timeZone: 'UTC', generation: 7, throughMs: endMs, endMs };
  const schedule = newSchedule(taskOf({ misfire: 'run-all', overlap: 'skip' }), START_MS, 's');
  const cursor = { ...schedule, backfill, lastExecutionId: tickRunId('task', endMs, 7) };
  const nowMs = START_MS + 100_000;
  const waiting = plan(cursor, nowMs, { isLastOpen: true, retentionMs: 10_000, missedMs: nowMs });
  expect((waiting?.cursor ?? cursor).throughMs).toBe(START_MS);
});
