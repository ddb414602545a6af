// Runs inside a simulated process. Builds `expect` from vitest's own matchers, because the complete `expect` only works
// inside vitest's runner.
import { createRequire } from 'node:module';

interface Assertion {
  withTest(test: object): Assertion;
}

interface Chai {
  readonly expect: ((value: unknown, message?: string) => Assertion) & {
    extend(expect: unknown, matchers: unknown): void;
  };
  readonly assert: { fail(message: string): never };
  use(plugin: unknown): void;
}

interface Library {
  readonly chai: Chai;
  readonly addEqualityTesters: unknown;
  /** The matchers that vitest adds with `expect.extend`, such as `toBeOneOf`. */
  readonly customMatchers?: unknown;
}

interface MatcherContext {
  readonly utils: { printDiffOrStringify(actual: unknown, expected: unknown): string | undefined };
}

const PLUGINS = ['JestExtend', 'JestChaiExpect', 'ChaiStyleAssertions', 'JestAsymmetricMatchers'];
const SNAPSHOT_MATCHERS = [
  'toMatchSnapshot',
  'toMatchInlineSnapshot',
  'toMatchFileSnapshot',
  'toThrowErrorMatchingSnapshot',
  'toThrowErrorMatchingInlineSnapshot',
];

function loadLibrary(vitestPackage: string): Library {
  const requireFromVitest = createRequire(vitestPackage);
  const { version } = requireFromVitest('./package.json') as { version: string };
  // From version 5 the matchers are bundled into vitest itself. The name `vitest` would resolve to the stand-in.
  if (Number.parseInt(version) >= 5) {
    const { chai, expect } = requireFromVitest('./dist/index.js') as { chai: Chai; expect: Record<string, unknown> };
    return { chai, addEqualityTesters: expect['addEqualityTesters'] };
  }
  const exported = requireFromVitest('@vitest/expect') as Record<string, unknown>;
  const chai = (exported['chai'] ?? requireFromVitest('chai')) as Chai;
  for (const name of PLUGINS) if (exported[name] !== undefined) chai.use(exported[name]);
  return { chai, addEqualityTesters: exported['addCustomEqualityTesters'], customMatchers: exported['customMatchers'] };
}

/** The `expect` and `assert` of the user's vitest. */
export class Assertions {
  readonly expect: ((value: unknown, message?: string) => Assertion) & { extend(matchers: unknown): void };
  readonly assert: object;
  /** Vitest keeps the unfinished `resolves` and `rejects` assertions in this list. */
  readonly promises: Promise<unknown>[] = [];
  /** The assertions on which no matcher has been used. */
  private readonly unmatched = new Set<Assertion>();

  /** @param vitestPackage The path of vitest's package.json. */
  constructor(vitestPackage: string) {
    const { chai, addEqualityTesters, customMatchers = {} } = loadLibrary(vitestPackage);
    const test = { promises: this.promises };
    this.assert = chai.assert;
    this.expect = Object.assign(
      (value: unknown, message?: string) => this.watched(chai.expect(value, message).withTest(test)),
      chai.expect,
      Reflect.get(globalThis, Symbol.for('asymmetric-matchers-object')) as object,
      {
        assert: chai.assert,
        addEqualityTesters,
        extend: (matchers: unknown) => chai.expect.extend(this.expect, matchers),
        unreachable: (what = 'this line') => chai.assert.fail(`expected ${what} not to be reached`),
      },
    );
    this.expect.extend(customMatchers);
    // Without the runner's snapshot files, these could not compare anything.
    const refuse = (name: string) => (): never => {
      throw new Error(`${name}() is not available in the client of simulateServers; use toEqual() or toThrow()`);
    };
    this.expect.extend(Object.fromEntries(SNAPSHOT_MATCHERS.map((name) => [name, refuse(name)])));
  }

  /** @throws Error if `expect()` was called without a matcher. */
  requireMatchers(): void {
    if (this.unmatched.size > 0)
      throw new Error(
        'the client called expect() without a matcher, which checks nothing; add one, such as toBe(true)',
      );
  }

  private watched(assertion: Assertion): Assertion {
    this.unmatched.add(assertion);
    return new Proxy(assertion, {
      get: (target, key) => {
        this.unmatched.delete(target);
        return Reflect.get(target, key) as unknown;
      },
    });
  }

  /** The diff that vitest would show for an error, if any. */
  diffOf(error: Error & { actual?: unknown; expected?: unknown; showDiff?: boolean }): string | undefined {
    const { actual, expected, showDiff = actual !== undefined && expected !== undefined } = error;
    if (!showDiff) return undefined;
    let diff: string | undefined;
    // A custom matcher is the only access to the diff that all versions of vitest have.
    this.expect.extend({
      orreryDiff(this: MatcherContext) {
        diff = this.utils.printDiffOrStringify(actual, expected);
        return { pass: true };
      },
    });
    (this.expect(actual) as Assertion & { orreryDiff(): void }).orreryDiff();
    return diff;
  }
}
