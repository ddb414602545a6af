import { describe, expect, it } from 'vitest';
import type { ExperimentFault } from '../../../web/report/comparison.js';
import { sampleOf } from './sample.js';

const CRASH: ExperimentFault = { kind: 'crash', node: 'n1', atMs: 0 };

/** The starts of a probe from -2 s to 9 s, without those in a gap. */
function starts(everyMs: number, [fromMs, toMs] = [0, 0]): number[] {
  const all = Array.from({ length: Math.ceil(11_000 / everyMs) + 1 }, (_, index) => index * everyMs - 2100);
  return [...all.filter((atMs) => atMs < fromMs), toMs, ...all.filter((atMs) => atMs > toMs)];
}

function sample(submittedMs: number[], scheduledMs: number[], faults = [CRASH]) {
  return sampleOf(1, { submittedMs, scheduledMs, endMs: [30_000] }, faults, 0);
}

describe('the sample of a run', () => {
  it('has no outage while both probes start, or after the load has ended', () => {
    expect(sample(starts(333), starts(1000)).outageMs).toBe(0);
  });

  it('counts an outage once, however many crashes it has', () => {
    const loop = Array.from({ length: 100 }, (_, index) => ({ ...CRASH, atMs: index * 36, forMs: 1 }));
    expect(sample(starts(333, [0, 5000]), starts(1000, [0, 5000]), loop).outageMs).toBe(5000);
  });

  it('counts the time in which only the schedules stand still, from the fault on', () => {
    expect(sample(starts(333), starts(1000, [0, 3500]))).toMatchObject({ outageMs: 3500, standstillMs: 0 });
  });

  it('counts an outage that never ends, although no leader was lost or elected', () => {
    expect(sample([-200], [-500])).toMatchObject({ outageMs: 30_000, timeline: { leaders: [] } });
  });

  it('keeps the longest of several outages', () => {
    const gaps = starts(333, [0, 1500]).filter((atMs) => atMs < 3000 || atMs > 7000);
    const { outage } = sample(gaps, starts(1000)).timeline.submitted;
    expect(outage).toEqual({ fromMs: 2895, toMs: 7224 });
  });
});
