import { describe, expect, it } from 'vitest';
import { actor } from '../../runtime/actor/actor.js';
import type { PlannedFault } from '../faults/plan.js';
import type { Scenario } from '../scenario.js';
import { fault, noCalendar, observed, onB, probe, probes, probing, quiet, run } from './probe.fixture.js';
import { runInline } from './run-inline.js';

describe('crash-loop', () => {
  const loop = (params: object, forMs = 400): PlannedFault =>
    fault('crash-loop', onB, { crashes: 5, downMs: 10, upMs: 4, ...params }, 100, forMs);

  it('crashes the given number of times, even during recovery, then leaves the node up', () => {
    let nipped = 0;
    for (let seed = 1; seed <= 20; seed++) {
      const result = run([loop({})], {}, seed);
      expect(result.violations).toEqual([]);
      expect(observed(result, 'b', 'node-crashed')).toHaveLength(5);
      const started = observed(result, 'b', 'began');
      nipped += 6 - started.length;
      expect(started.at(-1)!.atUs).toBeLessThan(200_000);
      expect(observed(result, 'b', 'saved').at(-1)!.atUs).toBeGreaterThan(690_000);
      const saved = observed(result, 'b', 'saved').map(({ observation }) => observation['saved'] as number);
      // The counter never goes backwards, so no crash lost a value that had been reported durable.
      for (const [index, count] of saved.slice(1).entries()) expect(count).toBeGreaterThan(saved[index]! - 1);
    }
    expect(nipped).toBeGreaterThan(20);
  });

  it('stops immediately when the fault ends or the node is healed', () => {
    const cut = run([loop({ crashes: 100, downMs: 20, upMs: 20 }, 200)]);
    expect(observed(cut, 'b', 'node-crashed').at(-1)!.atUs).toBeLessThanOrEqual(300_000);
    const { forMs: _, ...forever } = loop({ crashes: 100, downMs: 20, upMs: 20 });
    const healed = run([forever]);
    expect(observed(healed, 'b', 'node-crashed').at(-1)!.atUs).toBeLessThanOrEqual(600_000);
    expect(observed(healed, 'b', 'saved').at(-1)!.atUs).toBeGreaterThan(690_000);
  });

  it('counts against the budget until its last crash', () => {
    const other = fault('crash', { kind: 'node', node: 'a' }, {}, 125, 10);
    const crashes = (maxDown: number, at: number): number | undefined =>
      runInline(
        probing(),
        { seed: 1, plan: { faults: [loop({ upMs: 0 }), { ...other, at: { ms: at } }], maxDown } },
        { calendar: noCalendar },
      ).faults['crash'];
    expect([crashes(1, 125), crashes(2, 125), crashes(1, 300)]).toEqual([undefined, 1, 1]);
  });

  /**
   * An actor whose recovery is not idempotent. It adds a pending amount to its total when it starts, but only clears
   * that amount in a later handler.
   */
  const teller = actor(probes, {
    init: () => ({ total: 0, pending: 0 }),
    recover: ({ cells }) => ({ total: Number(cells.get('total')), pending: Number(cells.get('pending')) }),
    start(context, state) {
      if (context.incarnation === 1) context.storage.put('pending', (state.pending = 1));
      if (state.pending > 0) context.storage.put('total', (state.total += state.pending));
      context.storage.put('total', state.total);
      context.observe({ type: 'total', total: state.total });
      context.setTimer('clear', 20, { type: 'tick' });
    },
    on: {
      tick(context, state) {
        context.storage.put('pending', (state.pending = 0));
      },
    },
  });
  const reporting: Partial<Scenario> = {
    programs: { probe: () => [{ name: 'probe', definition: teller, params: null }] },
    properties: {
      ...quiet,
      always: {
        'added-once': () => ({
          observe: ({ observation: { type, total } }) =>
            type === 'total' && Number(total) > 1 ? `the total is ${String(total)}` : undefined,
        }),
      },
    },
  };

  it('exposes a non-idempotent recovery that a single crash or pause does not', () => {
    const failing = (planned: PlannedFault): number =>
      Array.from({ length: 30 }, (_, seed) => run([planned], reporting, seed).violations.length).filter((n) => n > 0)
        .length;
    expect(failing({ ...loop({ crashes: 10, upMs: 15 }), at: { ms: 8 } })).toBeGreaterThan(5);
    expect(failing(fault('crash', onB, {}, 100, 50))).toBe(0);
    expect(failing(fault('pause', onB, {}, 3, 50))).toBe(0);
  });
});

describe.each([
  ['wipe', 1],
  ['replace', 3],
])('%s', (kind, incarnation) => {
  it(`restarts the node with an empty disk, in incarnation ${incarnation}`, () => {
    const result = run([fault('crash', onB, {}, 100, 20), fault(kind, onB, {}, 300, 50)]);
    const started = observed(result, 'b', 'began');
    expect(started.map(({ incarnation: number }) => number)).toEqual([1, 2, incarnation]);
    expect(started[1]!.observation['saved']).toBeGreaterThan(20);
    expect(started[2]!.observation['saved']).toBe(0);
    expect(started[2]!.atUs).toBeGreaterThanOrEqual(350_000);
    expect(observed(result, 'a', 'began')).toHaveLength(1);
    expect(observed(result, 'b', 'saved').at(-1)!.atUs).toBeGreaterThan(690_000);
  });

  it('wipes the disk of a node that is already down', () => {
    const result = run([fault('crash', onB, {}, 100, 300), fault(kind, onB, {}, 200, 50)]);
    const started = observed(result, 'b', 'began');
    expect(started.map(({ observation: { saved } }) => saved)).toEqual([0, 0]);
    expect(started[1]!.atUs).toBeGreaterThanOrEqual(400_000);
  });

  it('counts against the budget permanently', () => {
    const later = (node: string): PlannedFault => fault('crash', { kind: 'node', node }, {}, 400, 20);
    const counts = (faults: readonly PlannedFault[], budget: object): unknown =>
      runInline(probing(), { seed: 1, plan: { faults, ...budget } }, { calendar: noCalendar }).faults;
    const lost = fault(kind, onB, {}, 100, 20);
    expect(counts([lost, later('a')], { maxDown: 1 })).toEqual({ [kind]: 1 });
    expect(counts([lost, later('b')], { maxDown: 1 })).toEqual({ [kind]: 1, crash: 1 });
    expect(counts([lost, later('a')], { maxDown: 2 })).toEqual({ [kind]: 1, crash: 1 });
    const second = { ...fault(kind, { kind: 'node', node: 'c' }, {}, 200, 20), name: 'second' };
    expect(counts([lost, second], { maxDown: 2 })).toEqual({ [kind]: 2 });
    expect(counts([lost, second], { maxDown: 2, maxDiskLost: 1 })).toEqual({ [kind]: 1 });
  });
});

describe('a node that has lost its disk', () => {
  /** `b` asks `c`, which replies after a delay. */
  const asking = actor(probes, {
    init: () => ({ askers: [] as { to: string; toIncarnation: number; questionId: number }[] }),
    start(context) {
      if (context.node === 'b') context.setTimer('tick', 5, { type: 'tick' });
    },
    on: {
      tick(context) {
        context.setTimer('tick', 5, { type: 'tick' });
        context.ask('c/probe', { type: 'question' }, { timeoutMs: 400 });
      },
      question(context, state) {
        state.askers.push({ ...context.replyTo() });
        context.setTimer(`answer-${state.askers.length}`, 100, { type: 'answer' });
      },
      answer(context, state) {
        const asker = state.askers.shift();
        if (asker !== undefined && context.node === 'c') context.answer(asker, { type: 'answer' });
      },
    },
  });
  const programs: Scenario['programs'] = { probe: () => [{ name: 'probe', definition: asking, params: null }] };
  const crashes = [fault('crash', onB, {}, 50, 10), { ...fault('crash', onB, {}, 150, 10), name: 'again' }];

  it('halts when a message reveals incarnations that it has forgotten, which is not a violation', () => {
    const result = run([...crashes, fault('wipe', onB, {}, 250, 10)], { programs });
    expect(observed(result, 'b', 'node-halted')).toHaveLength(1);
    expect(result.violations).toEqual([]);
    expect(result.progressNotOwed).toBeUndefined();
  });

  it('keeps running if it was replaced by a machine with a higher incarnation', () => {
    const result = run([...crashes, fault('replace', onB, {}, 250, 10)], { programs });
    expect(observed(result, 'b', 'node-halted')).toEqual([]);
    expect(observed(result, 'b', 'node-started').map(({ incarnation }) => incarnation)).toEqual([1, 2, 3, 4]);
  });
});

describe('another version of a program', () => {
  /** A new version of the actor that cannot read the old version's data format. */
  const strict = actor(probes, {
    init: () => ({ saved: 0 }),
    recover({ cells }) {
      const { counts } = cells.get('saved') as { counts: readonly number[] };
      return { saved: counts.length };
    },
    on: {},
  });
  const programs: Scenario['programs'] = {
    ...probing().programs,
    next: (node, params) => [
      { name: 'probe', definition: probe, params: params as { readonly peers: readonly string[] } },
      {
        name: 'added',
        definition: actor(probes, { init: () => ({}), start: (c) => c.observe({ type: 'next' }), on: {} }),
        params: null,
      },
    ],
    careless: () => [{ name: 'probe', definition: strict, params: null }],
  };

  it('runs on the old disk until the fault ends', () => {
    const result = run([fault('switch-program', onB, { program: 'next', downMs: 20 })], { programs });
    const started = observed(result, 'b', 'began');
    expect(started).toHaveLength(3);
    expect(started.map(({ observation: { saved } }) => Number(saved) > 50)).toEqual([false, true, true]);
    expect(started[1]!.atUs).toBeGreaterThanOrEqual(220_000);
    expect(observed(result, 'b', 'next')).toHaveLength(1);
    expect(observed(result, 'b', 'next')[0]!.incarnation).toBe(2);
    expect(started[2]!.atUs).toBeGreaterThanOrEqual(400_000);
    expect(observed(result, 'a', 'next')).toEqual([]);
  });

  it('is rolled out to the servers within the budget, and rolled back by a second upgrade', () => {
    const walk = (name: string, program: string, at: number): PlannedFault => ({
      ...fault('rolling-upgrade', { kind: 'all' }, { program, downMs: 20, everyMs: 10 }, at, 200),
      name,
    });
    const plan = { faults: [walk('up', 'next', 100), walk('down', 'probe', 350)], maxDown: 1 };
    const { trace = [] } = runInline(
      probing({ programs }),
      { seed: 1, plan },
      { calendar: noCalendar, keepTrace: true },
    );
    const places = ['a', 'b', 'c'].flatMap((node) =>
      observed({ trace }, node, 'node-crashed').map(({ atUs }) => [Math.round(atUs / 1000), node] as const),
    );
    expect(places.sort((m, n) => m[0] - n[0])).toEqual([
      [100, 'a'],
      [130, 'b'],
      [160, 'c'],
      [350, 'a'],
      [380, 'b'],
      [410, 'c'],
    ]);
    for (const node of ['a', 'b', 'c'])
      expect(observed({ trace }, node, 'next').map(({ incarnation }) => incarnation)).toEqual([2]);
  });

  it('replaces only the named program and leaves other servers alone', () => {
    const all = { ...programs, other: programs['probe']! };
    const scenario = probing({ programs: all });
    const setup: Scenario['setup'] = (...given) => {
      const { nodes, workload } = scenario.setup(...given);
      return { nodes: nodes.map((node) => (node.id === 'b' ? { ...node, program: 'other' } : node)), workload };
    };
    const walk = fault(
      'rolling-upgrade',
      { kind: 'all' },
      { program: 'next', from: 'probe', downMs: 20, everyMs: 10 },
      100,
      200,
    );
    const run = { seed: 1, plan: { faults: [walk], maxDown: 1 } };
    const { trace = [] } = runInline({ ...scenario, setup }, run, { calendar: noCalendar, keepTrace: true });
    const crashes = (node: string): number => observed({ trace }, node, 'node-crashed').length;
    expect(['a', 'b', 'c'].map(crashes)).toEqual([1, 0, 1]);
  });

  it('upgrades a store that runs the named program, also as a scripted fault', () => {
    const walk = fault('rolling-upgrade', { kind: 'all' }, { program: 'next', from: 'probe', downMs: 20, everyMs: 10 });
    const scenario = probing({ programs, faults: { faults: [], maxDown: 1, scripted: () => [walk] } });
    const setup: Scenario['setup'] = (...given) => {
      const { nodes, workload } = scenario.setup(...given);
      return { nodes: nodes.map((node) => (node.id === 'b' ? { ...node, role: 'store' } : node)), workload };
    };
    const { trace = [] } = runInline({ ...scenario, setup }, { seed: 1 }, { calendar: noCalendar, keepTrace: true });
    expect(['a', 'b', 'c'].map((node) => observed({ trace }, node, 'next').length)).toEqual([1, 1, 1]);
  });

  it('fails only after an upgrade if it cannot read the old data', () => {
    const careless = run([fault('switch-program', onB, { program: 'careless', downMs: 20 })], { programs });
    expect(careless.violations[0]).toMatchObject({ property: 'actor-failed', atMs: expect.any(Number) });
    expect(careless.violations[0]!.message).toContain('b/probe');
    const setup: Scenario['setup'] = () => ({
      nodes: ['a', 'b', 'c'].map((id) => ({ id, program: 'careless', params: null, role: 'server' as const })),
      workload: [],
    });
    expect(run([], { programs, setup }).violations).toEqual([]);
  });

  it('is rejected if the scenario has no such program', () => {
    expect(() => run([fault('switch-program', onB, { program: 'nowhere', downMs: 0 })], { programs })).toThrow(
      /plan\.faults\[0\]\.params: program: the scenario has no program "nowhere"; it has probe, next, careless/,
    );
  });
});
