// Stands in for vitest and `orrery/vitest` when a test file is loaded only to find a scenario in it. No test or hook is run.
// This module is bundled together with the test file, also for the browser, so it imports nothing at run time.
import type { Scenario } from '../scenario.js';

type Declared = { readonly name: string; readonly scenario?: unknown } | { readonly suite: () => unknown };

export interface DeclaredTest {
  readonly test: string;
  /** Selects among the file's tests with that name, counting from 0. */
  readonly index: number;
  /** The options of `simulateServers`, if they have `operations`. */
  readonly withOperations: unknown;
}

/** The tests and suites declared so far by the file or `describe` callback that is currently running. */
let declared: Declared[] = [];
const defined = new Set<Scenario>();
let hasSkippedCode = false;

/** Whether the file has used something that only works in vitest: a hook, an ordinary test, `expect` or `vi`. */
export function needsRunner(): boolean {
  return hasSkippedCode;
}

export function simulate(name: string, scenario: unknown): void {
  declared.push({ name, scenario });
}

/** Whether an export of a module is the options of `simulateServers`. */
export function isServersOptions(exported: unknown): boolean {
  return typeof exported === 'object' && exported !== null && 'servers' in exported;
}

/** A file without tests may export the options of `simulateServers`. Each is a test with its export's name, or else the file's. */
export function declareExports(file: string, exports: object, declare: typeof simulate): void {
  if (declared.length > 0) return;
  for (const [name, exported] of Object.entries(exports))
    if (isServersOptions(exported)) declare(name === 'default' ? file.replace(/^.*[\\/]|\.\w+$/g, '') : name, exported);
}

export function simulateSeeds(name: string, _testFile: string, scenario: unknown): Promise<void> {
  simulate(name, scenario);
  return Promise.resolve();
}

export class SimulationFailure extends Error {}

export function scenario(definition: Scenario): Scenario {
  defined.add(definition);
  return definition;
}

/** A stub that accepts any call and any property access. It replaces `expect`, `vi` and the test hooks. */
const inert: unknown = new Proxy(() => undefined, {
  get: (_target, key) => (key === 'then' || typeof key === 'symbol' ? undefined : inert),
  apply() {
    hasSkippedCode = true;
    return inert;
  },
});

/** Makes an object of each row of a table that is a template literal. Its first line names the columns. */
function templateRows(header: string, cells: readonly unknown[]): readonly unknown[] {
  const columns = header.trim().split('\n', 1)[0]!.replaceAll(' ', '').split('|');
  return Array.from({ length: Math.floor(cells.length / columns.length) }, (_, row) =>
    Object.fromEntries(columns.map((column, index) => [column, cells[row * columns.length + index]])),
  );
}

/** Creates a stub for `describe` or `test` that supports modifiers such as `.only`, `.skipIf(…)` and `.each(…)`. */
function chainable(declare: (args: readonly unknown[], row: readonly unknown[]) => void): unknown {
  const forRows =
    (spreadsArrays: boolean) =>
    (table: readonly unknown[], ...cells: unknown[]) =>
    (...args: unknown[]) => {
      const rows = cells.length === 0 ? table : templateRows(String(table[0]), cells);
      const isSpread = spreadsArrays && rows.every((row) => Array.isArray(row));
      for (const row of rows) declare(args, isSpread ? (row as unknown[]) : [row]);
    };
  const self: unknown = new Proxy((...args: unknown[]) => declare(args, []), {
    get(_target, key) {
      if (key === 'each' || key === 'for') return forRows(key === 'each');
      if (key === 'skipIf' || key === 'runIf' || key === 'extend') return () => self;
      return key === 'then' ? undefined : self;
    },
  });
  return self;
}

const describe = chainable((args, row) => {
  const body = args.slice(1).find((arg): arg is (...row: unknown[]) => unknown => typeof arg === 'function');
  if (body !== undefined) declared.push({ suite: () => body(...row) });
});
const test = chainable(([name]) => {
  hasSkippedCode = true;
  declared.push({ name: String(name) });
});

const API: Readonly<Record<string, unknown>> = { describe, suite: describe, test, it: test };
const INERT_GLOBALS = ['beforeAll', 'afterAll', 'beforeEach', 'afterEach', 'expect', 'vi'];

/**
 * The stub that test files get when they import `vitest`. It must provide any export name, so it is backed by a Proxy.
 * The Proxy is the object's prototype, because esbuild's CommonJS interop copies own properties into a new object but
 * keeps the prototype.
 */
export const vitest = Object.create(
  new Proxy(
    {},
    {
      get: (_target, key) => (Object.hasOwn(API, key) ? API[key as string] : key === '__esModule' ? undefined : inert),
    },
  ),
) as object;

// For projects that set vitest's `globals` option.
for (const name of [...Object.keys(API), ...INERT_GLOBALS]) {
  if (!(name in globalThis)) Reflect.set(globalThis, name, API[name] ?? inert);
}

/**
 * Lists the tests in vitest's order. The order is depth first, and each `describe` callback runs after the enclosing
 * one has finished.
 */
async function collect(): Promise<readonly { readonly name: string; readonly scenario?: unknown }[]> {
  const tests = [];
  for (const one of declared) {
    declared = [];
    if ('suite' in one) await one.suite();
    tests.push(...('suite' in one ? await collect() : [one]));
  }
  return tests;
}

/**
 * Returns the scenario of a test, or a function that builds it. Call it after the test file has been loaded.
 * @param index Selects among several tests with that name, counting from 0.
 */
export async function findDeclared(testName: string, index: number): Promise<unknown> {
  return (await collect()).filter(({ name }) => name === testName)[index]?.scenario;
}

/** Lists the tests that have a scenario. Call it after the test file has been loaded. */
export async function listDeclared(): Promise<readonly DeclaredTest[]> {
  const tests = await collect();
  return tests.flatMap(({ name, scenario: found }, at) => {
    const index = tests.slice(0, at).filter((other) => other.name === name).length;
    return found === undefined
      ? []
      : [{ test: name, index, withOperations: Reflect.get(Object(found), 'withOperations') as unknown }];
  });
}

/** Like `findDeclared`, but also finds a scenario by its name. Throws if there is none. */
export async function findScenario(testName: string, index: number, scenarioName: string): Promise<unknown> {
  const ofTest = await findDeclared(testName, index);
  if (typeof ofTest === 'function') return (ofTest as () => unknown)();
  if (ofTest !== undefined) return ofTest;
  // Fall back to the scenario's name. The test may call `simulateSeeds` directly, or may have been renamed.
  const named = [...defined].filter(({ name }) => name === scenarioName);
  if (named.length === 1) return named[0];
  throw new Error(
    `it declares no test "${testName}" with simulate(), and defines ${named.length} scenarios named "${scenarioName}" ` +
      'outside of test bodies. Declare the test with simulate(), or define the scenario at the top level',
  );
}
