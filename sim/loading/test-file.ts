import { dirname, extname } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Plugin } from 'esbuild';

/** Identifies a scenario that a test file passes to `simulate` without exporting it. */
export interface TestScenario {
  readonly test: string;
  /** Selects among the file's tests with that name, counting from 0. */
  readonly index: number;
  readonly scenario: string;
}

/**
 * Encodes a test's name, index and scenario as an export name, such as `test=transfers&index=0&scenario=bank`. An
 * artifact can then refer to a scenario inside a test as if the file exported it. No ordinary export can have such a
 * name.
 */
export function testExportName({ test, index, scenario }: TestScenario): string {
  return new URLSearchParams({ test, index: String(index), scenario }).toString();
}

/** The export name under which a test file lists its tests, as `DeclaredTest`s. */
export const TEST_LIST = 'test=';

export function isTestExport(exportName: string | undefined): exportName is string {
  return exportName?.startsWith('test=') === true;
}

const STAND_IN = fileURLToPath(new URL(`./declared-tests${extname(import.meta.url)}`, import.meta.url));
const SERVERS_SCENARIO = new URL('../races/operations/scenario.js', import.meta.url).href;
const NAMESPACE = 'orrery-test';
const TEST_API = `${NAMESPACE}:api`;

/** @param name An input name from esbuild's metafile. */
export function isTestStandIn(name: string): boolean {
  return name.startsWith(`${NAMESPACE}:`);
}

/** The module to import, with `testFilePlugin`, in place of a test file. */
export const TEST_ENTRY = `${NAMESPACE}:entry`;

/**
 * An esbuild plugin that bundles a test file without vitest, so that `TEST_ENTRY` exports one of the file's scenarios.
 * It must come first in the list of plugins.
 */
export function testFilePlugin(file: string, exportName: string): Plugin {
  const wanted = new URLSearchParams(exportName);
  const [standIn, testFile, name] = [STAND_IN, file, exportName].map((text) => JSON.stringify(text));
  const key = JSON.stringify([wanted.get('test'), Number(wanted.get('index')), wanted.get('scenario')]);
  const place = JSON.stringify({ file, test: wanted.get('test'), index: Number(wanted.get('index')) });
  // The import is hidden from the bundler, because a browser cannot load that module and never needs it.
  const ofOrrery = `import { simulate } from ${standIn};
    export { simulate, simulateSeeds, SimulationFailure } from ${standIn};
    export const simulateServers = (name, definition) => simulate(name, Object.assign(
      async (url = ${JSON.stringify(SERVERS_SCENARIO)}) => (await import(url)).testScenario(${place}, definition),
      (definition?.operations ?? definition?.setup) && { withOperations: definition }));`;
  const find = exportName === TEST_LIST ? 'listDeclared()' : `findScenario(...${key})`;
  const modules: Readonly<Record<string, string>> = {
    [TEST_ENTRY]: `import { declareExports, findScenario, listDeclared } from ${standIn};
      import { simulateServers } from '${TEST_API}'; import * as exported from ${testFile};
      declareExports(${testFile}, exported, simulateServers);
      const found = await ${find}; export { found as ${name} };
      export { needsRunner } from ${standIn};`,
    vitest: `module.exports = require(${standIn}).vitest;`,
    'orrery/vitest': ofOrrery,
    [TEST_API]: ofOrrery,
    'orrery/sim': `import { scenario as complete } from 'orrery/sim'; import { scenario as remember } from ${standIn};
      export * from 'orrery/sim'; export const scenario = (definition) => remember(complete(definition));`,
  };
  return {
    name: 'test-file',
    setup(build) {
      build.onResolve({ filter: /^(orrery-test:entry|vitest|orrery\/(vitest|sim))$/ }, ({ path, namespace }) =>
        namespace === NAMESPACE ? undefined : { path, namespace: NAMESPACE },
      );
      build.onResolve({ filter: /^orrery-test:api$/ }, ({ path }) => ({ path, namespace: NAMESPACE }));
      // The file is imported for its side effects, even if its package.json declares that it has none.
      build.onResolve({ filter: /.*/, namespace: NAMESPACE }, ({ path }) =>
        path === file ? { path, sideEffects: true } : undefined,
      );
      build.onLoad({ filter: /.*/, namespace: NAMESPACE }, ({ path }) => ({
        contents: modules[path]!,
        resolveDir: dirname(file),
      }));
      // Orrery's own tests import `simulate` by its path.
      build.onLoad({ filter: /[\\/]props[\\/]vitest\.[jt]s$/ }, () => ({ contents: ofOrrery }));
    },
  };
}
