import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { explore } from '../../sim/hunt/explore.js';
import { bundleTypeScript } from '../../sim/loading/bundle.js';
import { testExportName } from '../../sim/loading/test-file.js';
import { PlacedRun } from '../../sim/placement/placed-run.js';
import { writeProject } from '../../sim/process/simulate.fixture.js';
import { sized } from '../../test-support/long-run.fixture.js';

const read = (name: string): string => readFileSync(new URL(name, import.meta.url), 'utf8');

/** The scenario of the example's test, after a reader has switched on the bug. */
async function referenceWith(bug: string) {
  const folder = writeProject({
    'package.json': '{ "type": "module" }',
    'server.ts': read('server.ts'),
    'tickets.test.ts': read('tickets.test.ts').replace("BUG = 'none'", `BUG = '${bug}'`),
  });
  const name = testExportName({ test: 'every order gets its own seats', index: 0, scenario: '' });
  return { module: (await bundleTypeScript(join(folder, 'tickets.test.ts'), name)).url, export: name, params: {} };
}

test.each([
  ['no-fencing', 'noSplitBrain'],
  ['no-deduplication', 'idempotent'],
])('the bug %s violates %s within the 100 seeds of the guide', async (bug, property) => {
  const { scenario } = await PlacedRun.load(await referenceWith(bug), { kind: 'inline' }, true);
  const { failure } = await explore(scenario, { seeds: 100 });
  expect(failure?.result.violations[0]?.property).toBe(property);
});

test('a seed has the same fingerprint with a thread for each node', async () => {
  const reference = await referenceWith('none');
  const outcomes = async (placement) => {
    const placed = await PlacedRun.load(reference, placement, true);
    const results = [];
    try {
      for (let seed = 1; seed <= sized(1, 20); seed++) results.push((await placed.run({ seed }, {})).result);
    } finally {
      await placed.close();
    }
    return results.map(({ fingerprint, violations, faults }) => ({ fingerprint, violations, faults }));
  };
  const inline = await outcomes({ kind: 'inline' });
  expect(inline[0].faults).not.toEqual({});
  expect(await outcomes({ kind: 'threads', threads: 'per-node' })).toEqual(inline);
});
