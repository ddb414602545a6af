import { writeSync } from 'node:fs';
import { assert } from '../../runtime/assert.js';
import { PlacedRun } from '../../sim/hunt/index.js';
import { builtInReference } from '../built-in-scenarios.js';
import type { ScoutedSeed } from './scout.js';

// The child process of `scout`. Runs seeds in the build with the injected bug and writes one JSON line per seed, until
// the process is killed.

const [, , scenario = '', first, last] = process.argv;
const reference = builtInReference(scenario);
assert(reference !== undefined, `${scenario} is not a built-in scenario`);
const placed = await PlacedRun.load(reference, { kind: 'inline' }, false);
for (let seed = Number(first); seed <= Number(last); seed++) {
  const { steps, violations } = (await placed.run({ seed }, {})).result;
  const scouted: ScoutedSeed = { seed, steps, failed: violations.map(({ property }) => property) };
  // Descriptor 3 is the pipe to `scout`, which a scenario's own output cannot disturb.
  writeSync(3, `${JSON.stringify(scouted)}\n`);
}
