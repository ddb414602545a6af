// This module is loaded before the rest of the command, so keep its imports small.
import { HuntPool } from '../../../sim/hunt/pool.js';
import { countSeeds, parseSeedRange } from '../../../sim/hunt/seed-range.js';
import { parseShard, shardRange } from '../../../sim/hunt/shard.js';
import { parsePlacement } from '../../runs/placement.js';
import { defaultWorkers, type HuntFlags } from './flags.js';

export function seedCountOf({ seeds, shard }: HuntFlags): number {
  const range = parseSeedRange(seeds);
  return countSeeds(shard === undefined ? range : shardRange(range, parseShard(shard)));
}

export function workerCountOf(flags: HuntFlags): number {
  return Math.max(1, Math.min(flags.workers ?? defaultWorkers(usesThreads(flags)), seedCountOf(flags)));
}

export function startWorkers(flags: HuntFlags): HuntPool {
  return new HuntPool(workerCountOf(flags), usesThreads(flags), flags.seedMemory);
}

function usesThreads({ placement }: HuntFlags): boolean {
  return parsePlacement(placement).kind === 'threads';
}
