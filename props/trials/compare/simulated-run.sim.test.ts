import { describe, expect, it } from 'vitest';
import { createCalendar } from '../../../runtime/node/calendar.js';
import { readDefinitionsFile } from '../../../service/definitions/definitions-file.js';
import { drawSetup } from '../../../sim/draw-setup.js';
import { runInline } from '../../../sim/index.js';
import type { CoordinatorName, Sample } from '../../../web/report/comparison.js';
import * as scenarios from './scenarios.js';
import { simulateSeed } from './simulated-run.js';

const SEED = 6;
const calendar = createCalendar();
const tasks = readDefinitionsFile('examples/tasks.yaml', calendar);
const NAMES: readonly CoordinatorName[] = ['raft', 'lease', 'gossip'];
const cache = new Map<CoordinatorName, Promise<readonly Sample[]>>();

/** The samples of "leader dies", "leader is cut off" and "random faults". */
function samplesOf(name: CoordinatorName): Promise<readonly Sample[]> {
  return cache.getOrInsertComputed(name, async () => {
    const runs = simulateSeed(
      async (spec) => runInline(scenarios[name], { ...spec, params: { tasks } }, { calendar }),
      SEED,
      ['leader-dies', 'leader-cut-off', 'random'],
    );
    return Array.fromAsync(runs, ({ sample, failure }) => {
      expect(failure?.violations).toBeUndefined();
      return sample;
    });
  });
}

const leadersAt = ({ timeline }: Sample, atMs: number): readonly string[] =>
  timeline.leaders.filter(({ fromMs, toMs }) => fromMs <= atMs && atMs < toMs).map(({ node }) => node);

describe('the experiment', () => {
  it('gives every coordinator the same workload', () => {
    const [first, ...others] = Object.values(scenarios).map((scenario) => drawSetup(scenario, SEED).workload);
    for (const workload of others) expect(workload).toEqual(first);
  });

  it('gives every coordinator the same faults, on the same roles', async () => {
    const byRole = (sample: Sample) =>
      sample.faults.map(({ node, ...fault }) => ({ ...fault, isLeader: leadersAt(sample, -1).includes(node) }));
    const [first, ...others] = (await Promise.all(NAMES.map(samplesOf))).map((samples) => samples.map(byRole));
    expect(first?.[0]).toEqual([{ kind: 'crash', atMs: 0, isLeader: true }]);
    for (const faults of others) expect(faults).toEqual(first);
  });

  it.each(NAMES)('starts the faults once %s serves, and counts all the time without a leader', async (name) => {
    const samples = await samplesOf(name);
    for (const { timeline } of samples) {
      expect(timeline.submitted.startsMs[0]).toBeLessThan(0);
      expect(timeline.scheduled.startsMs[0]).toBeLessThan(0);
    }
    expect(samples[0]?.outageMs).toBeGreaterThanOrEqual(samples[0]?.takeOverMs ?? Infinity);
  });

  it('finds that Raft recovers before leases, and leases before gossip', async () => {
    const [raft = 0, lease = 0, gossip = 0] = (await Promise.all(NAMES.map(samplesOf))).map(([dies]) => dies?.outageMs);
    expect(raft).toBeLessThan(lease);
    expect(lease).toBeLessThan(gossip);
  });

  it.each(NAMES)('measures two leaders on %s exactly where the timeline shows two', async (name) => {
    for (const sample of await samplesOf(name)) {
      const instantsMs = Array.from({ length: sample.timeline.endMs }, (_, atMs) => atMs);
      expect(instantsMs.filter((atMs) => leadersAt(sample, atMs).length > 1)).toHaveLength(sample.splitBrainMs);
    }
  });

  it('finds that only gossip runs tasks twice when the leader is cut off', async () => {
    const all = await Promise.all(NAMES.map(samplesOf));
    expect(all.map(([, cutOff]) => (cutOff?.executedTwice ?? 0) > 0)).toEqual([false, false, true]);
  });
});
