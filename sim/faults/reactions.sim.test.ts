import { describe, expect, it } from 'vitest';
import { actor } from '../../runtime/actor/actor.js';
import type { EndOfRun } from '../properties/property.js';
import type { RunResult } from '../run.js';
import type { Scenario } from '../scenario.js';
import { fault, noCalendar, observed, onB, probes, probing, quiet, run } from '../world/probe.fixture.js';
import { runInline } from '../world/run-inline.js';
import type { FaultPlan, OnMessage, PlannedFault } from './plan.js';

const onMessage = (at: Omit<OnMessage, 'onMessage'>, name = 'pause-1'): PlannedFault => ({
  ...fault('pause', { kind: 'observer' }, {}, 0, 50),
  name,
  at: { onMessage: 'ping', ...at },
});

describe('a fault triggered by a message', () => {
  const pausedAt = (planned: PlannedFault, change: Partial<Scenario> = {}): readonly (readonly [string, number])[] => {
    const result = run([planned], change);
    return ['a', 'b', 'c'].flatMap((node) =>
      observed(result, node, 'node-paused').map(({ atUs }) => [node, atUs] as const),
    );
  };

  it('hits the sender of the nth message at the next window boundary', () => {
    const calm = run([]);
    const sent = calm.trace.flatMap((line) =>
      line.kind === 'step' && line.node === 'b' && line.what === 'probe: tick' ? [line.atUs, line.atUs] : [],
    );
    for (const occurrence of [1, 2, 7, 100]) {
      const [[node, atUs] = []] = pausedAt(onMessage({ occurrence, from: 'b' }));
      expect(node).toBe('b');
      expect(atUs).toBe((Math.floor(sent[occurrence - 1]! / 1_000) + 1) * 1_000);
    }
  });

  it('counts messages on one link only if the link is named', () => {
    const [[, first] = []] = pausedAt(onMessage({ occurrence: 20, from: 'b' }));
    const [[node, second] = []] = pausedAt(onMessage({ occurrence: 20, from: 'b', to: 'c' }));
    expect(node).toBe('b');
    // On each timer tick, node b sends a message to two peers.
    expect(second! - first!).toBe(20_000);
  });

  it('hits the receiver if it triggers on delivery', () => {
    const calm = run([]);
    const tenth = calm.trace.filter(
      (line) => line.kind === 'delivery' && line.node === 'c' && line.from === 'a/probe',
    )[9];
    const delivered = onMessage({ occurrence: 10, from: 'a', to: 'c', when: 'delivered' });
    expect(pausedAt(delivered)).toEqual([['c', (Math.floor((tenth as { atUs: number }).atUs / 1_000) + 1) * 1_000]]);
  });

  it('fires once, for the first sender to reach the count, and spares unnamed clients', () => {
    const all = pausedAt(onMessage({ occurrence: 50 }));
    expect(all).toHaveLength(1);
    const base = probing();
    const setup: Scenario['setup'] = (random, params) => {
      const { nodes, workload } = base.setup(random, params);
      return { workload, nodes: nodes.map((node) => (node.id === 'c' ? node : { ...node, role: 'client' as const })) };
    };
    expect(pausedAt(onMessage({ occurrence: 50 }), { setup }).map(([node]) => node)).toEqual(['c']);
    expect(pausedAt(onMessage({ occurrence: 50, from: 'a' }), { setup }).map(([node]) => node)).toEqual(['a']);
  });

  it('is not affected by other senders', () => {
    const crashA = fault('crash', { kind: 'node', node: 'a' }, {}, 20, 100);
    const at = (others: readonly PlannedFault[]): number =>
      observed(run([...others, onMessage({ occurrence: 100, from: 'b' })]), 'b', 'node-paused')[0]!.atUs;
    expect(at([crashA])).toBe(at([]));
  });

  it.each<[string, object, RegExp]>([
    ['an unknown field', { onMessage: 'ping', occurrence: 1, via: 'x' }, /at\.via: unknown field; use \{ ms \} or/],
    ['an unknown node', { onMessage: 'ping', occurrence: 1, from: 'z' }, /the cluster has no node "z"/],
    ['an occurrence of 0', { onMessage: 'ping', occurrence: 0 }, /occurrence: expected 1 or more, got 0/],
    ['an invalid value of when', { onMessage: 'ping', occurrence: 1, when: 'lost' }, /at\.when: /],
  ])('is rejected for %s', (_what, at, message) => {
    expect(() => run([{ ...onMessage({ occurrence: 1 }), at: at as OnMessage }])).toThrow(message);
  });
});

describe('a fault point', () => {
  const asking = actor(probes, {
    init: () => ({}),
    start: (context) => context.setTimer('tick', 1, { type: 'tick' }),
    on: {
      tick(context) {
        context.setTimer('tick', 1, { type: 'tick' });
        context.observe({ type: 'passed', fires: context.faultPoint('probe.point') });
        if (context.faultPoint('probe.other')) context.observe({ type: 'other' });
      },
    },
  });
  const change: Partial<Scenario> = {
    programs: { probe: () => [{ name: 'probe', definition: asking, params: null }] },
  };
  const point = (params: PlannedFault['params'], name = 'fault-point-1'): PlannedFault => ({
    ...fault('fault-point', onB, { point: 'probe.point', ...params }),
    name,
  });
  const fired = (faults: readonly PlannedFault[], node = 'b', seed = 1): readonly number[] =>
    observed(run(faults, change, seed), node, 'passed')
      .filter(({ observation }) => observation['fires'] === true)
      .map(({ atUs }) => atUs);

  it('never fires without a fault, on another node, or under another name', () => {
    expect(fired([])).toEqual([]);
    expect(fired([point({ ppm: 1_000_000 })], 'a')).toEqual([]);
    expect(fired([point({ ppm: 1_000_000, point: 'probe.other' })])).toEqual([]);
  });

  it('fires at the given rate while the fault lasts', () => {
    const always = fired([point({ ppm: 1_000_000 })]);
    expect(always.length).toBeGreaterThan(190);
    expect(Math.min(...always)).toBeGreaterThanOrEqual(200_000);
    expect(Math.max(...always)).toBeLessThan(410_000);
    const some = fired([point({ ppm: 300_000 })]).length;
    expect(some).toBeGreaterThan(30);
    expect(some).toBeLessThan(100);
    expect(fired([point({ ppm: 300_000 })])).not.toEqual(fired([point({ ppm: 300_000 })], 'b', 2));
  });

  it('fires only the nth time with occurrence, and independently of other faults', () => {
    const nth = fired([point({ occurrence: 7 })]);
    expect(nth).toEqual([fired([point({ ppm: 1_000_000 })])[6]]);
    const alone = fired([point({ ppm: 100_000 })]);
    const both = fired([point({ ppm: 100_000 }), point({ occurrence: 7 }, 'second')]);
    expect(both).toEqual([...new Set([...alone, ...nth])].sort((m, n) => m - n));
  });

  it('needs exactly one of ppm and occurrence', () => {
    for (const params of [{}, { ppm: 1, occurrence: 1 }]) {
      expect(() => run([point(params)])).toThrow(/params: specify either ppm or occurrence/);
    }
  });
});

interface HealedRun {
  readonly faults: RunResult['faults'];
  readonly progressNotOwed: string | undefined;
  readonly core: readonly string[];
}

describe('liveness after healing', () => {
  const never: Partial<Scenario> = {
    properties: { ...quiet, eventually: { 'all-is-well': () => ({ end: () => 'nothing is well' }) } },
  };
  const down = (node: string, fields: object = { outlastsHealing: true }): PlannedFault => {
    const { forMs: _, ...rest } = fault('crash', { kind: 'node', node }, {}, 300);
    return { ...rest, name: `crash-${node}`, ...fields };
  };
  const outcome = (faults: readonly PlannedFault[], change: Partial<Scenario> = {}): readonly unknown[] => {
    const { verdict, progressNotOwed } = runInline(
      probing({ ...never, ...change }),
      { seed: 1, plan: { faults } },
      { calendar: noCalendar },
    );
    return [verdict, progressNotOwed];
  };

  /** Returns the injected faults, and the nodes that had recovered by the end of the run. */
  const healedAfter = (plan: FaultPlan): HealedRun => {
    const cores: (readonly string[])[] = [];
    const look = { ...quiet, eventually: { look: () => ({ end: ({ core }: EndOfRun) => void cores.push(core) }) } };
    const { faults, progressNotOwed } = runInline(
      probing({ properties: look }),
      { seed: 1, plan },
      { calendar: noCalendar },
    );
    expect(cores).toHaveLength(1);
    return { faults, progressNotOwed, core: [...cores[0]!].sort() };
  };

  it('is checked if a quorum is healed', () => {
    expect(outcome([])).toEqual(['failed', undefined]);
    expect(outcome([down('b')])).toEqual(['failed', undefined]);
    expect(outcome([down('a', {}), down('b', {}), down('c', {})])).toEqual(['failed', undefined]);
  });

  it('is skipped, with a reason, if no quorum is possible', () => {
    const reason = 'no quorum: 1 of 3 servers are healed and up, but 2 are needed';
    expect(outcome([down('a'), down('b')])).toEqual(['passed', reason]);
    expect(outcome([], { core: () => ['c'] })).toEqual(['passed', reason]);
    const all = { ...down('a'), target: { kind: 'all' } as const };
    expect(outcome([all])).toEqual(['passed', 'no node is healed']);
    expect(outcome([down('a'), down('b')], { whyNotOwed: () => undefined })).toEqual(['failed', undefined]);
  });

  it('is skipped if a majority halts on unreadable disks instead of starting empty', () => {
    const refusing = ['a', 'b'].flatMap((node): PlannedFault[] => {
      const { forMs: _, ...reads } = fault('read-fails', { kind: 'node', node }, {}, 200);
      const crash = fault('crash', { kind: 'node', node }, {}, 250, 20);
      return [
        { ...reads, name: `read-fails-${node}`, outlastsHealing: true },
        { ...crash, name: `crash-${node}` },
      ];
    });
    const result = run(refusing, never);
    expect([result.verdict, result.progressNotOwed]).toEqual([
      'passed',
      'no quorum: 1 of 3 servers are healed and up, but 2 are needed',
    ]);
    for (const node of ['a', 'b']) {
      expect(observed(result, node, 'node-halted')).toHaveLength(1);
      expect(observed(result, node, 'began')).toHaveLength(1);
    }
    expect(observed(result, 'c', 'node-halted')).toEqual([]);
  });

  it('includes a node whose permanent fault was skipped by the budget', () => {
    const { faults, progressNotOwed, core } = healedAfter({ faults: [down('a'), down('b')], maxDown: 1 });
    expect([faults, progressNotOwed, core]).toEqual([{ crash: 1 }, undefined, ['b', 'c']]);
  });

  it('includes a node whose permanent pause was ended by a crash and restart', () => {
    const { forMs: _, ...rest } = fault('pause', onB, {}, 300);
    const paused: PlannedFault = { ...rest, outlastsHealing: true };
    expect(healedAfter({ faults: [paused] }).core).toEqual(['a', 'c']);
    const crashed = fault('crash', onB, {}, 400, 20);
    expect(healedAfter({ faults: [paused, crashed] }).core).toEqual(['a', 'b', 'c']);
  });

  it('does not undo faults with outlastsHealing', () => {
    for (const kind of ['crash', 'pause', 'partition']) {
      const { forMs: _, ...rest } = fault(kind, onB, {}, 300);
      const result = run([{ ...rest, outlastsHealing: true }], {});
      const late = result.trace.filter((line) => 'node' in line && line.node === 'b' && line.atUs > 610_000);
      if (kind === 'partition') expect(late.some((line) => line.kind === 'delivery')).toBe(false);
      else expect(late).toEqual([]);
    }
  });

  it.each<[string, object, RegExp]>([
    ['a duration', { forMs: 10 }, /forMs: a fault with outlastsHealing has no duration; remove/],
    [
      'a target that is not known in advance',
      { target: { kind: 'observer' }, at: { on: 'saved', occurrence: 1 } },
      /needs a fixed target/,
    ],
  ])('rejects a permanent fault with %s', (_what, fields, message) => {
    expect(() => run([down('b', { outlastsHealing: true, ...fields })])).toThrow(message);
  });

  it('is always checked with leavesBroken, which breaks a minority in some seeds', () => {
    const scenario = probing({ faults: { leavesBroken: true }, programs: { probe: () => [] } });
    const cores = Array.from({ length: 80 }, (_, seed) => {
      const { plan, progressNotOwed } = runInline(scenario, { seed }, { calendar: noCalendar });
      expect(progressNotOwed).toBeUndefined();
      return plan.faults.filter(({ outlastsHealing }) => outlastsHealing === true).length;
    });
    expect(new Set(cores)).toEqual(new Set([0, 1]));
    expect(cores.filter((broken) => broken === 1).length).toBeGreaterThan(8);
  });
});
