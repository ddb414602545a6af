// Runs inside a simulated process. Stands in for vitest and Orrery while an inline client's test file is loaded again.
import { pathToFileURL } from 'node:url';
import { declareExports, findDeclared, simulate, vitest } from '../../loading/declared-tests.js';
import { Assertions } from './assertions.js';
import type { TestPlace } from './servers-scenario.js';

export const place = JSON.parse(process.env['ORRERY_TEST']!) as TestPlace & {
  /** The path of vitest's package.json, if the project has it. */
  readonly vitest?: string;
  /** The host names that have replicas. */
  readonly replicated: readonly string[];
};
let hasClientStarted = false;
let assertions: Assertions | undefined;

/** Loads the test file, and returns the options of the test. */
export async function loadDefinition<Definition>(): Promise<Definition> {
  declareExports(place.file, (await import(pathToFileURL(place.file).href)) as object, simulate);
  const definition = await findDeclared(place.test, place.index);
  if (definition === undefined) {
    throw new Error(
      `the test "${place.test}" was not declared when its file was loaded again; it must not depend on environment variables, time or chance`,
    );
  }
  hasClientStarted = true;
  return definition as Definition;
}

/** Undefined until the client has used `expect` or `assert`. */
export function loadedAssertions(): Assertions | undefined {
  return assertions;
}

function loadAssertions(): Assertions {
  if (place.vitest === undefined)
    throw new Error("expect() and assert need the package vitest; install it, or import assert from 'node:assert'");
  const loaded = new Assertions(place.vitest);
  for (const name of ['soft', 'poll', 'assertions', 'hasAssertions'])
    Reflect.set(loaded.expect, name, unavailable(`expect.${name}`));
  return loaded;
}

/** Loading the matchers takes longer than a short seed, so it waits for their first use. */
function lazy(name: 'expect' | 'assert'): unknown {
  const real = (): object => (assertions ??= loadAssertions())[name];
  return new Proxy(() => undefined, {
    get: (_target, key) => Reflect.get(real(), key) as unknown,
    apply: (_target, _self, args) => Reflect.apply(real() as () => unknown, undefined, args) as unknown,
  });
}

/** Does nothing while the file loads. In the client it throws, because doing nothing could skip a check. */
function unavailable(name: string): unknown {
  return new Proxy(() => undefined, {
    get: (_target, key) => (key === 'then' || typeof key === 'symbol' ? undefined : unavailable(`${name}.${key}`)),
    apply() {
      if (!hasClientStarted) return unavailable(name);
      throw new Error(
        `${name}() is not available in the client of simulateServers; use expect(), assert or plain code`,
      );
    },
  });
}

const GLOBALS = {
  ...Object.fromEntries(
    ['describe', 'suite', 'test', 'it'].map((name) => [name, Reflect.get(vitest, name) as unknown]),
  ),
  ...Object.fromEntries(
    ['vi', 'beforeAll', 'afterAll', 'beforeEach', 'afterEach'].map((name) => [name, unavailable(name)]),
  ),
  expect: lazy('expect'),
  assert: lazy('assert'),
};
// For projects that set vitest's `globals` option.
Object.assign(globalThis, GLOBALS);

export const testApi: unknown = new Proxy(
  { ...GLOBALS, simulate, simulateServers: simulate, then: undefined, __esModule: undefined },
  {
    has: () => true,
    get: (known, key) => (key in known ? (Reflect.get(known, key) as unknown) : unavailable(String(key))),
  },
);
