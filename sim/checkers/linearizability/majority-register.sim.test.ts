import { describe, expect, it } from 'vitest';
import { sized } from '../../../test-support/long-run.fixture.js';
import { explainRun, storyRows, type ExecuteRun } from '../../explanation/index.js';
import type { PlannedFault } from '../../index.js';
import { noCalendar } from '../../world/probe.fixture.js';
import { runInline } from '../../world/run-inline.js';
import { majorityRegister, type RegisterBug } from './majority-register.fixture.js';

const everywhere = { at: { ms: 0 }, target: { kind: 'all' } } as const;
const lossy: readonly PlannedFault[] = [
  { name: 'lossy', fault: 'drop', ...everywhere, params: { ppm: 400_000 } },
  { name: 'slow', fault: 'latency-exponential', ...everywhere, params: { meanMs: 30, maxMs: 400 } },
];

function runOf(bug: RegisterBug, operations: number): ExecuteRun {
  return (spec, options) => runInline(majorityRegister(bug, operations), spec, { ...options, calendar: noCalendar });
}

describe('a majority register on a lossy network', () => {
  it.each([40, sized(200, 1000)])('passes with %i operations', (operations) => {
    for (let seed = 1; seed <= sized(2, 10); seed++) {
      expect(runOf('none', operations)({ seed, plan: { faults: lossy } }, {})?.violations).toEqual([]);
    }
  });

  it('fails with a counterexample if it reads from one replica', () => {
    const result = runOf('reads-one-replica', 200)({ seed: 1, plan: { faults: lossy } }, {});
    expect(result?.violations[0]?.message).toMatch(/^Not linearizable: read\(\) → \d+ /);
  });
});

describe('the explanation of a violation', () => {
  /** Explains the first seed that fails, without minimising the run. */
  function explained(bug: RegisterBug, operations: number, faults: readonly PlannedFault[], isBrief = false): string {
    const [execute, plan] = [runOf(bug, operations), { faults }];
    for (let seed = 1; seed <= 50; seed++) {
      const { violations, setup } = execute({ seed, plan }, {})!;
      if (violations[0] === undefined) continue;
      const { story } = explainRun(majorityRegister(bug, operations), { seed, plan, setup }, violations[0], execute)!;
      return storyRows(story, { width: 2000, isBrief })
        .map(({ text }) => text)
        .join('\n');
    }
    return 'no seed failed';
  }
  const restarts = ['r1', 'r2', 'r3'].map((node, index): PlannedFault => ({
    name: node,
    fault: 'crash',
    at: { ms: 125 + 5 * index },
    target: { kind: 'node', node },
    forMs: 1,
    params: {},
  }));

  it.each([false, true])('shows the crash that lost an acknowledged write (brief: %s)', (isBrief) => {
    expect(explained('never-saves', 20, restarts, isBrief)).toMatch(
      /write\((\d+)\) is invoked[^]*write\(\1\) changes the state of r\d[^]*write\(\1\) is acknowledged[^]*restarts without the changes of write\(\1\) \(.*value: \1 -> 0/,
    );
  });

  it('shows the reply that left before the write was on disk', () => {
    const stalls = restarts.flatMap((crash) => [
      { ...crash, name: `${crash.name}-disk`, fault: 'stalled-disk', at: { ms: 60 }, forMs: crash.at.ms - 59 },
      { ...crash, params: { loss: 'power' } },
    ]);
    const saves = explained('replies-early', 20, stalls).match(/calls save.*\n.*/g);
    for (const save of saves) expect(save).toContain('without waiting for its disk');
  });

  it('shows the write that a stale replica missed, and blames no crash if the state was saved', () => {
    const text = explained('reads-one-replica', 30, [...lossy, ...restarts]);
    expect(text).toMatch(
      /write\((\d+)\) changes the state of[^]*read\(\) reaches r\d\/replica, whose state write\(\1\) has not/,
    );
    expect(text).not.toContain('restarts without');
  });

  it('shows the read that saw a write which was still in flight', () => {
    expect(explained('skips-write-back', 100, lossy)).toMatch(
      /write\((\d+)\) is invoked[^]*read\(\) → \1 completes[^]*read\(\) is invoked/,
    );
  });
});
