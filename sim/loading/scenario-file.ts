import { readFile } from 'node:fs/promises';
import { BadInputError } from '../artifact/bad-input.js';
import type { Scenario, ScenarioReference } from '../scenario.js';
import { isServersOptions, type DeclaredTest } from './declared-tests.js';
import { HasOperations } from './operations-test.js';
import { isTestExport, TEST_LIST, testExportName } from './test-file.js';
import { validateScenario } from './validate-scenario.js';
import { loadUserModule } from './user-module.js';

/** A user's scenario file: how to load it, and the hash of its sources. */
export interface ScenarioFile {
  readonly name: string;
  readonly reference: ScenarioReference;
  /** Absolute path of the source. */
  readonly sourceFile: string;
  readonly export: string;
  readonly hash: string;
}

/**
 * Loads a module that exports a scenario or the options of `simulateServers`, or a vitest file that declares one. TypeScript is bundled first.
 * @param wanted The name of an export or a test. Default: the default export, or the only scenario.
 * @throws BadInputError that names the file and says how to fix the problem.
 */
export async function openScenarioFile(path: string, wanted: string | undefined): Promise<ScenarioFile> {
  const hasTests = !isTestExport(wanted) && (await importsVitest(path));
  const exportName = (hasTests ? await chooseTest(path, wanted) : undefined) ?? wanted;
  const { exports, url, hash, sourceFile } = await loadUserModule(path, 'a scenario', exportName);
  const candidates = exportName === undefined ? Object.values(exports) : [exports[exportName]];
  const hasScenario = candidates.some((exported) => validateScenario(exported) === undefined);
  const test =
    !hasScenario && Object.values(exports).some(isServersOptions) ? await chooseTest(path, wanted) : undefined;
  if (test !== undefined) return openScenarioFile(path, test);
  const chosen = exportName ?? chooseExport(path, exports);
  if (!Object.hasOwn(exports, chosen)) {
    throw new BadInputError(`${path}: has no export ${chosen}; it has ${Object.keys(exports).join(', ') || 'none'}`);
  }
  const fault = validateScenario(exports[chosen]);
  if (fault !== undefined) throw new BadInputError(`${path}: export ${chosen}: ${fault}`);
  return {
    name: (exports[chosen] as Scenario).name,
    reference: { module: url, export: chosen, params: {} },
    sourceFile,
    export: chosen,
    hash,
  };
}

async function importsVitest(path: string): Promise<boolean> {
  // `loadUserModule` reports a file that cannot be read.
  return /["']orrery\/vitest["']/.test(await readFile(path, 'utf8').catch(() => ''));
}

/** Returns the export name of a test's scenario, or undefined if the file declares no such tests. */
async function chooseTest(path: string, name: string | undefined): Promise<string | undefined> {
  const { exports, sourceFile, url, hash } = await loadUserModule(path, 'a scenario', TEST_LIST);
  const tests = exports[TEST_LIST] as readonly DeclaredTest[];
  const [chosen, ...others] = tests.filter(({ test }) => name === undefined || test === name);
  const [first] = tests;
  if (first === undefined) return undefined;
  if (chosen === undefined || others.length > 0) {
    const names = tests.map(({ test }) => JSON.stringify(test)).join(', ');
    throw new BadInputError(
      `${path}: has the tests ${names}; pass one unique name, as in ${JSON.stringify(`${path}#${first.test}`)}`,
    );
  }
  const { test, index, withOperations } = chosen;
  if (withOperations !== undefined)
    throw new HasOperations(path, { place: { file: sourceFile, test, index }, url, hash });
  return testExportName({ test, index, scenario: '' });
}

function chooseExport(path: string, exports: Readonly<Record<string, unknown>>): string {
  const scenarios = Object.keys(exports).filter((name) => validateScenario(exports[name]) === undefined);
  if (scenarios.includes('default')) return 'default';
  const [only] = scenarios;
  if (only !== undefined && scenarios.length === 1) return only;
  if (scenarios.length > 1) {
    throw new BadInputError(
      `${path}: exports the scenarios ${scenarios.join(', ')}; name one, as in ${path}#${String(only)}`,
    );
  }
  const [name] = Object.keys(exports);
  const why = name === undefined ? 'it exports nothing' : `${name}: ${String(validateScenario(exports[name]))}`;
  throw new BadInputError(`${path}: exports no scenario (${why}); write \`export const mine = scenario({ ... })\``);
}
