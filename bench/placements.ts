import { runInThreads } from '../sim/placement/run-in-threads.js';
import { runInline } from '../sim/index.js';
import { createCalendar } from '../runtime/node/calendar.js';
import { toyScenario, type ToyShape } from './scenarios/toy.js';
import type { Figure } from './simulation.js';

export async function measurePlacements(log: (what: string) => void): Promise<readonly Figure[]> {
  const figures: Figure[] = [];
  for (const work of [0, 1_000, 3_000, 10_000, 30_000, 100_000]) {
    log(`threads versus inline, ${work} iterations per handler`);
    figures.push(await comparePlacements(work, work > 50_000 ? 10 : 50));
  }
  return figures;
}

/**
 * Simulates two nodes that pass messages to each other. Compares the speed on one thread with the speed on one thread
 * per node. Each node starts with `tokens` messages. Handling a message takes `work` busy-loop iterations.
 */
async function comparePlacements(work: number, tokens: number): Promise<Figure> {
  const shape: ToyShape = { nodes: 2, tokens, work, payload: 'scalars' };
  const spec = { seed: 1, params: shape };
  const reference = {
    module: new URL('./scenarios/toy.js', import.meta.url).href,
    export: 'toyScenario',
    params: spec.params,
  };
  // Run each variant once without timing it, to start the threads and warm up the JIT.
  runInline(toyScenario, spec, { calendar: createCalendar() });
  await runInThreads(reference, spec, { threads: 'per-node' });
  const startedMs = performance.now();
  const inline = runInline(toyScenario, spec, { calendar: createCalendar() });
  const inlineMs = performance.now() - startedMs;
  const threadsStartedMs = performance.now();
  const threads = await runInThreads(reference, spec, { threads: 'per-node' });
  const threadsMs = performance.now() - threadsStartedMs;
  const handlerUs = (inlineMs * 1000) / inline.steps;
  if (inline.fingerprint !== threads.fingerprint) throw new Error('the two placements have different fingerprints');
  return { name: `handlers of ${handlerUs.toFixed(1)} µs`, value: inlineMs / threadsMs, unit: 'times as fast' };
}
