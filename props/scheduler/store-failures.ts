import { STORE_CLIENT_FAULT_POINTS, STORE_LOAD_FAULT_POINTS } from '../../protocols/recipes/client/client.js';
import type { Random } from '../../runtime/ports.js';
import { pickOne } from '../../sim/faults/draws.js';
import type { PlannedFault, Scenario, Setup, SwarmOptions } from '../../sim/index.js';
import { hasLongIntervals, hasShortHistory } from './drawn-options.js';
import { oneIn } from './workloads/draws.js';

/**
 * Returns faults that make 2 to 20% of the store requests fail, either definitely or with an unknown outcome, and that
 * shorten the pages of range reads. Crashes and partitions rarely reach this error handling: they seldom hit the second
 * or third request of an operation, and the store client usually retries until they are over.
 */
export function drawStoreFailures(random: Random): readonly PlannedFault[] {
  return STORE_CLIENT_FAULT_POINTS.map((point) => {
    const ms = random.between(0, 3_000);
    const ppms = point === 'store.shorten-pages' ? [100_000, 1_000_000] : [20_000, 80_000, 200_000];
    return everywhere(point, pickOne(random, ppms), ms);
  });
}

export function everywhere(point: string, ppm: number, ms: number): PlannedFault {
  return { name: point, fault: 'fault-point', at: { ms }, target: { kind: 'all' }, params: { point, ppm } };
}

/**
 * Returns faults that shrink batches and pages, and that delay requests. Each is drawn in half of the seeds. Some
 * pages keep their size, so that a long scan still ends.
 */
export function drawStoreLoad(random: Random): readonly PlannedFault[] {
  return STORE_LOAD_FAULT_POINTS.filter(() => oneIn(random, 2)).map((point) =>
    everywhere(point, pickOne(random, point === 'store.delay-request' ? [100_000, 400_000] : [500_000, 800_000]), 0),
  );
}

/** For a cluster `withLongIntervals`, returns faults that reload caches and publish clocks often, for a few seconds. */
export function drawShortIntervals(setup: Setup, random: Random, faultMs: number): readonly PlannedFault[] {
  if (!hasLongIntervals(setup)) return [];
  const forMs = random.between(3_000, 6_000);
  const startMs = (): number => random.between(0, faultMs - forMs);
  return [everywhere('store.reload-early', 200_000, startMs()), everywhere('clock.publish-early', 1_000_000, startMs())]
    .filter(() => oneIn(random, 2))
    .map((fault) => ({ ...fault, forMs }));
}

/**
 * If the store keeps little history, drops the responses to the writes of the first three members that get a session.
 * Their candidate keys are the oldest. When responses arrive again, the revision of those writes has been compacted,
 * so their outcome is unknown. Random faults produce this sequence in fewer than one seed in 200.
 */
export function drawLostCampaignResponses(setup: Setup, random: Random): readonly PlannedFault[] {
  if (!hasShortHistory(setup)) return [];
  const forMs = random.between(4_000, 10_000);
  return [1, 2, 3].map((occurrence) => ({
    name: `lost-campaign-responses-${occurrence}`,
    fault: 'drop',
    at: { on: 'session-started', occurrence },
    target: { kind: 'observer' },
    forMs,
    params: { ppm: 1_000_000, type: 'store-executed' },
  }));
}

/** Returns a scenario's faults, with `drawStoreLoad` added, and in a third of the seeds `drawStoreFailures`. */
export function withStoreFailures({ faults }: Scenario): SwarmOptions & Required<Pick<SwarmOptions, 'scripted'>> {
  const swarm = faults === 'none' ? {} : faults;
  return {
    ...swarm,
    scripted: (setup, random) => [
      ...(swarm.scripted?.(setup, random) ?? []),
      ...(oneIn(random, 3) ? drawStoreFailures(random) : []),
      ...drawStoreLoad(random),
    ],
  };
}
