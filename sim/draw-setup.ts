import type { Plain } from '../runtime/schema/data.js';
import type { Random } from '../runtime/ports.js';
import { randomStream } from '../runtime/random.js';
import type { WriteAheadLogOptions } from '../runtime/storage/index.js';
import { isArbitrary, type DrawnWorkload } from './arbitrary-workload.js';
import type { Scenario } from './scenario.js';
import type { Setup } from './setup.js';

/** The key under which the result of a scenario's `setup` has its `DrawnWorkload`, if any. A spread copies it. */
export const DRAWN_WORKLOAD = Symbol.for('orrery.drawnWorkload');

type SetupStream = Random & { readonly seed?: number };

/** The seed of a stream that `drawSetup` has passed to a scenario, which can then spread its cases evenly over seeds. */
export function seedOf(random: SetupStream): number | undefined {
  return random.seed;
}

/**
 * Generates the cluster and workload for a seed, and the write-ahead log sizes unless the scenario sets them. Separate
 * random streams are used, so the run's other random choices do not affect the result.
 */
export function drawSetup(scenario: Pick<Scenario, 'setup'>, seed: number, params: Plain = {}): Setup {
  const { [DRAWN_WORKLOAD]: _drawn, ...setup } = callSetup(scenario, seed, params);
  if (isArbitrary(setup.workload))
    throw new TypeError('workload: to use an arbitrary, pass the definition to scenario() of orrery/sim');
  if (setup.storage !== undefined) return setup;
  const storage = drawStorage(randomStream(`${seed}/storage`));
  return storage === undefined ? setup : { ...setup, storage };
}

/** Generates a seed's workload again, for shrinking. Returns undefined unless it comes from an arbitrary. */
export function redrawWorkload(
  scenario: Pick<Scenario, 'setup'>,
  seed: number,
  params: Plain = {},
): DrawnWorkload | undefined {
  return callSetup(scenario, seed, params)[DRAWN_WORKLOAD];
}

function callSetup(
  scenario: Pick<Scenario, 'setup'>,
  seed: number,
  params: Plain,
): Setup & { readonly [DRAWN_WORKLOAD]?: DrawnWorkload } {
  const random: SetupStream = { ...randomStream(`${seed}/setup`), seed };
  return scenario.setup(random, params);
}

/**
 * One seed in this many runs the write-ahead log with its production settings. The other seeds use much smaller files,
 * because a simulated run rarely writes enough to fill one production-size segment.
 */
const USUAL_EVERY = 4;

/**
 * Picks small segment and checkpoint sizes for the write-ahead log, so that even a short run has to recover from
 * checkpoints and from many files. Returns undefined to use the production sizes. Hard limits are never lowered,
 * because exceeding an artificially low limit would not be a bug.
 */
function drawStorage(random: Random): WriteAheadLogOptions | undefined {
  if (random.between(1, USUAL_EVERY) === 1) return undefined;
  return {
    // A size of 1 puts each batch in its own file, so that every record boundary is a file boundary.
    segmentBytes: pick(random, [1, 1000, 5000, 50_000]),
    checkpointBytes: pick(random, [300, 1000, 4000, 20_000]),
    batchBytes: pick(random, [300, 3000, 1_048_576]),
  };
}

function pick(random: Random, sizes: readonly number[]): number {
  return sizes[random.between(0, sizes.length - 1)]!;
}
