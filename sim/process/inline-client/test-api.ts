// Runs inside a simulated process. Stands in for vitest and Orrery while an inline client's test file is loaded again.
import { createRequire } from 'node:module';
import { simulate, vitest } from '../../loading/declared-tests.js';
import type { TestPlace } from './servers-scenario.js';

interface Chai {
  readonly expect: ((value: unknown, message?: string) => unknown) & {
    extend(expect: unknown, matchers: unknown): void;
  };
  readonly assert: object;
  use(plugin: unknown): void;
}

export const place = JSON.parse(process.env['ORRERY_TEST']!) as TestPlace & { readonly vitest: string };
let hasClientStarted = false;
let assertions: Readonly<Record<'expect' | 'assert', object>> | undefined;

export function startClient(): void {
  hasClientStarted = true;
}

/** Loads the chai of the user's vitest, with vitest's matchers. */
function loadChai(): Chai {
  const requireFromVitest = createRequire(place.vitest);
  const { version } = requireFromVitest('./package.json') as { version: string };
  // From version 5 the matchers are bundled into vitest itself. The name `vitest` would resolve to this stand-in.
  if (Number.parseInt(version) >= 5) return (requireFromVitest('./dist/index.js') as { chai: Chai }).chai;
  const matchers = requireFromVitest('@vitest/expect') as Record<string, unknown>;
  const chai = (matchers['chai'] ?? requireFromVitest('chai')) as Chai;
  for (const plugin of ['JestExtend', 'JestChaiExpect', 'JestAsymmetricMatchers']) chai.use(matchers[plugin]);
  return chai;
}

/** Builds `expect` from vitest's own matchers. The complete `expect` only works inside vitest's runner. */
function loadAssertions(): NonNullable<typeof assertions> {
  const chai = loadChai();
  const expect = Object.assign((value: unknown, message?: string) => chai.expect(value, message), chai.expect);
  Object.assign(expect, {
    extend: (added: unknown) => chai.expect.extend(expect, added),
    ...Object.fromEntries(
      ['soft', 'poll', 'assertions', 'hasAssertions'].map((name) => [name, unavailable(`expect.${name}`)]),
    ),
  });
  return { expect, assert: chai.assert };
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
