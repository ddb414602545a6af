import { GCProfiler, setFlagsFromString, type HeapSpaceStatistics } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { ShortLivedMap } from '../collections/short-lived-map.js';

const BATCHES = 4_000;
const BATCH = 24;
const NUMBERS = 128;

function oldBytes({ heapSpaceStatistics }: { readonly heapSpaceStatistics: readonly HeapSpaceStatistics[] }): number {
  return heapSpaceStatistics.find(({ spaceName }) => spaceName === 'old_space')?.spaceUsedSize ?? NaN;
}

it('entries of a short-lived map stay out of the old generation, even if the map itself is old', () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const map = new ShortLivedMap<number, number[]>();
  map.set(-1, []);
  collect();
  collect();
  const profiler = new GCProfiler();
  profiler.start();
  for (let from = 0; from < BATCHES * BATCH; from += BATCH) {
    for (let key = from; key < from + BATCH; key++) map.set(key, new Array<number>(NUMBERS).fill(key));
    for (let key = from; key < from + BATCH; key++) map.delete(key);
  }
  const collections = profiler.stop().statistics;
  const promoted = collections.map(({ beforeGC, afterGC }) => Math.max(0, oldBytes(afterGC) - oldBytes(beforeGC)));
  const passedBytes = BATCHES * BATCH * NUMBERS * 8;
  expect(promoted.length).toBeGreaterThan(0);
  expect(promoted.reduce((sum, bytes) => sum + bytes)).toBeLessThan(passedBytes / 20);
});
