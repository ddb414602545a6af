// Runs seeds of an installed application's test, in its folder. Prints each fingerprint, or else the failure.
import { basename, resolve } from 'node:path';
import { bundleTypeScript } from '../../sim/loading/bundle.js';
import { loadScenario } from '../../sim/loading/load-scenario.js';
import { testExportName } from '../../sim/loading/test-file.js';
import { PlacedRun } from '../../sim/placement/placed-run.js';

const OUTPUT_LENGTH_MAX = 3000;

const name = basename(process.cwd());
const exportName = testExportName({ test: name, index: 0, scenario: name });
const { url } = await bundleTypeScript(resolve('app.test.mjs'), exportName);
const placed = PlacedRun.inline(await loadScenario({ module: url, export: exportName, params: {} }), true);
for (const seed of process.argv.slice(2).map(Number)) {
  const { result, escapes } = await placed.run({ seed }, { narrate: true });
  const problems = [
    ...escapes,
    ...result.violations.map(({ property, message }) => `seed ${seed}: ${property}: ${message}`),
  ];
  if (problems.length === 0) {
    console.log(`fingerprint ${result.fingerprint}, ${result.steps} steps`);
  } else {
    const output = (result.narration ?? []).map(({ observation }) =>
      observation.type === 'process-output' ? (observation['text'] as string) : '',
    );
    console.error([output.join('').slice(-OUTPUT_LENGTH_MAX), ...problems].join('\n'));
    process.exitCode = 1;
    break;
  }
}
await placed.close();
