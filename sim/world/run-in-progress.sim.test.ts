import { describe, expect, it } from 'vitest';
import { createCalendar } from '../../runtime/node/calendar.js';
import type { TraceRecord } from '../run.js';
import { countingRing } from './counting-ring.fixture.js';
import { InvalidRun } from './inputs/invalid-run.js';
import { RunInProgress } from './run-in-progress.js';
import { runInline } from './run-inline.js';

const hooks = { calendar: createCalendar() };
const settings = { keepTrace: true };

const timeOf = (record: TraceRecord): number => (record.kind === 'observation' ? record.record.atUs : record.atUs);

describe('a run that is advanced in stages', () => {
  it.each([1, 2, 3, 4, 5])('gives the same result as an uninterrupted run, seed %i', (seed) => {
    const whole = runInline(countingRing, { seed }, { ...hooks, ...settings });
    const run = RunInProgress.begin(countingRing, { seed }, settings, hooks);
    for (let atMs = 0; !run.look().isOver; atMs += 7.3) run.advance({ atMs });
    expect(run.result()).toEqual(whole);
  });

  it('stops at the same failure as an uninterrupted run', () => {
    const strict = { ...settings, maxSteps: 300 };
    const whole = runInline(countingRing, { seed: 3 }, { ...hooks, ...strict });
    const run = RunInProgress.begin(countingRing, { seed: 3 }, strict, hooks);
    for (let atMs = 0; !run.look().isOver; atMs += 7.3) run.advance({ atMs });
    expect(run.look().atMs).toBe(whole.simulatedMs);
    expect(run.result()).toEqual(whole);
    expect(whole.verdict).toBe('failed');
  });

  it('has executed exactly the trace records before the requested time', () => {
    const run = RunInProgress.begin(countingRing, { seed: 3 }, settings, hooks);
    run.advance({ atMs: 60 });
    const { traceLength, isOver } = run.look();
    const trace = run.result().trace!;
    expect(isOver).toBe(false);
    expect(traceLength).toBe(trace.filter((record) => timeOf(record) < 60_000).length);
    expect(traceLength).toBeGreaterThan(0);
  });

  it("pauses after a step and shows the actors' states", () => {
    const run = RunInProgress.begin(countingRing, { seed: 3 }, settings, hooks);
    expect(run.look().nodes.every(({ isUp, step }) => !isUp && step === 0)).toBe(true);
    const { id } = run.look().nodes[0]!;
    run.advance({ step: `${id}:10` });
    const view = run.look();
    expect(view.nodes[0]!.step).toBeGreaterThanOrEqual(10);
    const taken = run.result().trace!.slice(0, view.traceLength);
    const windowUs = 1000;
    const stepUs = timeOf(taken.find((record) => record.kind === 'step' && record.node === id && record.step === 10)!);
    expect(view.atMs * 1000).toBe((Math.floor(stepUs / windowUs) + 1) * windowUs);
    expect(view.nodes[0]!.states.get('member')).toMatchObject({ total: expect.any(Number) as number });
  });

  it('rejects a step on an unknown node', () => {
    const run = RunInProgress.begin(countingRing, { seed: 3 }, settings, hooks);
    expect(() => run.advance({ step: 'nobody:1' })).toThrow(InvalidRun);
  });
});
