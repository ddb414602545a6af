import { resolve } from 'node:path';
import { inKit, readJson } from './files.mjs';
import { runNode } from './processes.mjs';

/** Runs test files of programs/data, and returns the status of each test by its name. Failures are saved in `out`. */
export async function runVitest(...files) {
  const report = resolve('report.json');
  const flags = ['--root', inKit('programs/data'), '--no-cache', '--reporter=json', `--outputFile=${report}`];
  const { status, stderr } = await runNode([inKit('node_modules/vitest/vitest.mjs'), 'run', ...files, ...flags], {
    COMPAT_OUT: resolve('out'),
  });
  const { testResults } = readJson(report);
  const tests = testResults.flatMap(({ assertionResults }) => assertionResults);
  console.error(
    stderr,
    ...testResults.map(({ message }) => message),
    ...tests.flatMap(({ failureMessages }) => failureMessages),
  );
  return [status, Object.fromEntries(tests.map((test) => [test.title, test.status]))];
}
