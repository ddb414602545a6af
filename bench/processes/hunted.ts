// The scenario that the benchmark's worker thread loads. Only that thread can measure its own heap.
import { BroadcastChannel, isMainThread } from 'node:worker_threads';
import type { Scenario } from '../../sim/user-index.js';
import { shopScenario, type ClientKind } from './shop.js';

export const MEMORY_CHANNEL = 'bench-processes-memory';
/**
 * A sample is the lowest reading of this many consecutive seeds. V8 holds on to a function while it optimises it in the
 * background, which can add the heaps of a whole seed to one reading.
 */
export const READINGS = 3;

type ShopParams = {
  readonly requests: number;
  readonly client: ClientKind;
  /** The heap is measured each time that this many seeds have run. */
  readonly sampleSeeds: number;
};

export interface Memory {
  readonly heapMb: number;
  readonly rssMb: number;
}

/** The URL of this module, with the parameters in its query. A scenario's duration and programs depend on them. */
export function shopModule(params: ShopParams): string {
  return new URL(`?${encodeURIComponent(JSON.stringify(params))}`, import.meta.url).href;
}

function sampledShop({ requests, client, sampleSeeds }: ShopParams): Scenario {
  const shop = shopScenario(requests, client);
  const readings: Memory[] = [];
  let seedsRun = 0;
  return {
    ...shop,
    setup(random, params) {
      if (!isMainThread && seedsRun >= sampleSeeds && seedsRun % sampleSeeds < READINGS) readings.push(readMemory());
      if (readings.length === READINGS) report(readings.splice(0).sort((a, b) => a.heapMb - b.heapMb)[0]!);
      seedsRun++;
      return shop.setup(random, params);
    },
  };
}

function readMemory(): Memory {
  globalThis.gc!();
  const { heapUsed, rss } = process.memoryUsage();
  return { heapMb: heapUsed / 1e6, rssMb: rss / 1e6 };
}

function report(memory: Memory): void {
  const channel = new BroadcastChannel(MEMORY_CHANNEL);
  channel.postMessage(memory);
  channel.close();
}

const query = new URL(import.meta.url).search.slice(1);
export default query === '' ? undefined : sampledShop(JSON.parse(decodeURIComponent(query)) as ShopParams);
