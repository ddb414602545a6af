import { describe, expect, it } from 'vitest';
import { actor, messages, t } from '../../runtime/index.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import { scenario, type ScenarioDefinition } from '../define-scenario.js';
import { drawSetup } from '../draw-setup.js';
import type { RunResult } from '../run.js';
import type { Scenario } from '../scenario.js';
import { runInline } from '../world/run-inline.js';
import type { FaultPlan, PlannedFault } from './plan.js';
import { drawPlan } from './swarm.js';
import { findPlanFault } from './validate-plan.js';

const calendar = createCalendar();
const SEEDS = Array.from({ length: 200 }, (_, n) => n + 1);
const PATTERNS = ['rolling-restart', 'rolling-power-cut', 'power-cut', 'shared-server'];

type Storage = 'nothing' | 'late' | 'correct';

const Register = messages('register', {
  tick: {},
  offer: { round: t.int, value: t.int },
  holds: { round: t.int, value: t.int },
});

const replica = actor(Register, {
  init: (storage: Storage) => ({ storage, value: 0 }),
  on: {
    offer(context, state, { round, value }) {
      state.value = Math.max(state.value, value);
      if (state.storage !== 'nothing') context.save(state);
      const options = state.storage === 'late' ? { beforeDurable: true as const } : {};
      context.reply({ type: 'holds', round, value: state.value }, options);
    },
  },
});

/** Odd rounds write their number, and even rounds read. */
const client = actor(Register, {
  init: (ids: string[]) => ({ ids, round: 0, heard: new Map<string, number>(), written: 0 }),
  on: {
    tick(context, state) {
      const round = ++state.round;
      state.heard.clear();
      for (const id of state.ids) context.send(`${id}/replica`, { type: 'offer', round, value: (round % 2) * round });
    },
    holds(context, state, { round, value }) {
      if (round !== state.round || state.heard.set(context.sender, value).size <= state.ids.length / 2) return;
      if (round % 2 === 1) state.written = round;
      else if (Math.max(...state.heard.values()) < state.written) context.observe({ type: 'lost' });
    },
  },
});

function register(replicas: number, storage: Storage, options: Partial<ScenarioDefinition> = {}): Scenario {
  const ids = Array.from({ length: replicas }, (_, n) => `r${n + 1}`);
  const { faultMs = 3_000 } = options;
  return scenario({
    name: 'register',
    programs: {
      replica: () => [{ name: 'replica', definition: replica, params: storage }],
      client: () => [{ name: 'client', definition: client, params: ids }],
    },
    setup: () => ({
      nodes: [...ids.map((id) => ({ id, program: 'replica' })), { id: 'client', role: 'client' }],
      workload: [0, 1, 2, 3].map((n) => ({
        atMs: 20 + (n * faultMs) / 4,
        to: 'client/client',
        message: { type: 'tick' },
      })),
    }),
    faultMs,
    healMs: 100,
    faults: {},
    properties: { always: { keepsWrites: () => ({ watches: ['lost'], observe: () => 'a write is lost' }) } },
    ...options,
  });
}

const planOf = (tested: Scenario, seed: number): FaultPlan => drawPlan(tested, drawSetup(tested, seed), seed);
const isOfPattern = ({ name }: PlannedFault): boolean => PATTERNS.some((pattern) => name.startsWith(pattern));

/** Runs the seeds that have the pattern, without their other faults. */
function runsOf(tested: Scenario, pattern: string): readonly RunResult[] {
  return SEEDS.flatMap((seed) => {
    const whole = planOf(tested, seed);
    const plan = { ...whole, faults: whole.faults.filter(({ name }) => name.startsWith(pattern)) };
    return plan.faults.length === 0 ? [] : [runInline(tested, { seed, plan }, { calendar, keepTrace: true })];
  });
}

function crashedNodes({ trace = [] }: RunResult): readonly string[] {
  return trace.flatMap((line) =>
    line.kind === 'observation' && line.record.observation.type === 'node-crashed' ? [line.record.node] : [],
  );
}

describe('the restart patterns of the standard faults', () => {
  describe.each([
    [3, 400],
    [5, 30_000],
  ])('on %i replicas with a fault phase of %i ms', (replicas, faultMs) => {
    it.each<[string, Storage]>([
      ['rolling-restart', 'nothing'],
      ['rolling-power-cut', 'late'],
      ['power-cut', 'late'],
    ])('%s loses a write if the storage is "%s", but not if it is correct', (pattern, storage) => {
      const verdicts = (used: Storage): readonly string[] =>
        runsOf(register(replicas, used, { faultMs }), pattern).map(({ verdict }) => verdict);
      expect(verdicts(storage)).toContain('failed');
      expect(verdicts('correct')).not.toContain('failed');
    });
  });

  it.each([1, 20])('restart every server with maxDown 1 and a minimum latency of %i ms', (min) => {
    const options = { faultMs: 30_000, minLatencyMs: min, latencyMs: { min, max: 2 * min }, faults: { maxDown: 1 } };
    const runs = runsOf(register(5, 'correct', options), 'rolling-restart');
    expect(runs.length).toBeGreaterThan(0);
    for (const run of runs) expect(new Set(crashedNodes(run)).size).toBe(5);
  });

  it('restart only the server between the two halves, many times', () => {
    const runs = runsOf(register(5, 'correct'), 'shared-server');
    expect(runs.length).toBeGreaterThan(0);
    for (const run of runs) {
      const crashed = crashedNodes(run);
      const { target } = run.plan.faults.find(({ fault }) => fault === 'partition')!;
      const halves = target.kind === 'links' ? [...target.from, ...target.to] : [];
      expect(crashed.length).toBeGreaterThan(10);
      expect([...new Set(crashed), ...halves].sort()).toEqual(['r1', 'r2', 'r3', 'r4', 'r5']);
    }
  });

  it.each([0, 1, 2])('never take down or stall more than %i servers', (maxDown) => {
    const tested = register(5, 'correct', { faults: { maxDown } });
    for (const run of PATTERNS.flatMap((pattern) => runsOf(tested, pattern))) {
      const active = new Map<string, string>();
      for (const line of run.trace!) {
        if (line.kind !== 'fault' || !['crash', 'crash-loop', 'stalled-disk'].includes(line.fault)) continue;
        const { target } = run.plan.faults.find(({ name }) => name === line.name)!;
        if (line.what === 'do') active.set(line.name, JSON.stringify(target));
        else active.delete(line.name);
        expect(new Set(active.values()).size).toBeLessThanOrEqual(maxDown);
      }
    }
  });

  it.each(['rolling-restart-1', 'rolling-power-cut-1'])(
    '%s crashes a server only once the last one has started',
    (name) => {
      for (const { trace } of runsOf(register(3, 'correct'), name)) {
        const down = new Set();
        for (const { node, observation } of trace!.flatMap((line) =>
          line.kind === 'observation' ? line.record : [],
        )) {
          if (observation.type === 'node-crashed') expect(down.add(node).size).toBe(1);
          if (observation.type === 'node-started') down.delete(node);
        }
      }
    },
  );

  it('are left out if maxFaults has no room for one', () => {
    const tested = register(3, 'correct', { faults: { maxFaults: 2 } });
    expect(SEEDS.flatMap((seed) => planOf(tested, seed).faults).filter(isOfPattern)).toEqual([]);
  });

  it.each([0, 1, 15, 3_000])('are valid and respect maxFaults with a fault phase of %i ms', (faultMs) => {
    const tested = register(5, 'correct', { faultMs, faults: { maxFaults: 6 } });
    for (const seed of SEEDS) {
      const plan = planOf(tested, seed);
      expect(findPlanFault(JSON.parse(JSON.stringify(plan)), drawSetup(tested, seed))).toBeUndefined();
      expect(plan.faults.length).toBeLessThanOrEqual(6);
    }
  });

  it('are not added to a list of faults', () => {
    const tested = register(3, 'correct', { faults: { faults: ['crash', 'stalled-disk', 'partition'] } });
    expect(SEEDS.flatMap((seed) => planOf(tested, seed).faults).filter(isOfPattern)).toEqual([]);
  });
});
