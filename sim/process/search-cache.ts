// The entry point of the search, which `postgres` and `redis` load when a run first needs a plan.
import { reportCompile } from './host/thread-control.js';
import type { Scenario } from '../scenario.js';
import { Block, blockOf, type BlockPlans } from '../races/search/block.js';
import { deriveOnce } from './shared-blocks.js';
import type { Searcher } from '../world/inputs/searched-run.js';

/** Seeds run roughly in order, so a thread rarely returns to an earlier block. */
const BLOCKS_KEPT = 3;
const blocksByScenario = new WeakMap<Scenario, Map<string, Block>>();

export const search: Searcher['search'] = (scenario, { seed, params = {} }, observe, memory) => {
  const blocks = blocksByScenario.get(scenario) ?? new Map<string, Block>();
  blocksByScenario.set(scenario, blocks);
  const key = JSON.stringify([blockOf(seed), params]);
  if (!blocks.has(key)) blocks.set(key, new Block(scenario, params, blockOf(seed)));
  if (blocks.size > BLOCKS_KEPT) blocks.delete(blocks.keys().next().value!);
  const block = blocks.get(key)!;
  const derive = (onProgress?: () => void): BlockPlans =>
    block.derive((plan, hooks) => {
      const startMs = performance.now();
      const result = observe(plan, hooks);
      // Like compiling, observing does not count towards the seed's timeout.
      reportCompile(performance.now() - startMs);
      onProgress?.();
      return result;
    });
  return block.search(seed, () =>
    memory ? deriveOnce(memory, blockOf(seed), { derive, onWait: reportCompile }) : derive(),
  );
};
