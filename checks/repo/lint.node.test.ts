import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import edgeProject from '../../tsconfig.edge.json' with { type: 'json' };

const root = resolve(import.meta.dirname, '../..');
const project = mkdtempSync(join(tmpdir(), 'orrery-lint-'));
/** The text of every sample file. One run of the linter checks them all, because it is slow to start. */
const samples = new Map<string, string>();
let diagnostics: readonly { readonly filename: string; readonly code: string }[];
let exitCode: number | null;

/** Declares a test that a file with this text breaks exactly these rules. The `*` in the path becomes a unique name. */
function testSample(title: string, path: string, text: string, rules: readonly string[]): void {
  const file = path.replace('*', `sample${samples.size}`);
  samples.set(file, `${text}\n`);
  test(title, () => {
    const codes = diagnostics.filter(({ filename }) => filename === file).map(({ code }) => code);
    expect([...new Set(codes.map((code) => /\((.*)\)/.exec(code)?.[1]))].sort()).toEqual(rules);
  });
}

beforeAll(() => {
  const configs = readdirSync(root).filter((name) => /^(tsconfig.*|package\.json|oxlint\.config\.js)$/.test(name));
  // A TypeScript project is invalid unless the files that it lists by name exist.
  for (const file of [...configs, ...edgeProject.files]) cpSync(join(root, file), join(project, file));
  for (const name of ['exceptions.json', 'lint-plugin.js', 'no-module-state.js']) {
    cpSync(join(root, 'checks/repo', name), join(project, 'checks/repo', name));
  }
  symlinkSync(join(root, 'node_modules'), join(project, 'node_modules'));
  for (const [file, text] of samples) {
    mkdirSync(dirname(join(project, file)), { recursive: true });
    writeFileSync(join(project, file), text);
  }
  const oxlint = [join(root, 'node_modules/oxlint/bin/oxlint'), '--config=oxlint.config.js', '--format=json'];
  const ended = spawnSync(process.execPath, [...oxlint, ...samples.keys()], { cwd: project, encoding: 'utf8' });
  ({ diagnostics } = JSON.parse(ended.stdout) as { diagnostics: typeof diagnostics });
  exitCode = ended.status;
});
afterAll(() => rmSync(project, { recursive: true }));

test('a broken rule fails the linter', () => expect(exitCode).toBe(1));

const banned: readonly (readonly [what: string, text: string, rule: string])[] = [
  ['the clock', 'export const now = (): number => Date.now();', 'no-restricted-globals'],
  ['the clock through globalThis', 'export const now = (): number => globalThis.Date.now();', 'no-restricted-globals'],
  ['performance', 'export const now = (): number => performance.now();', 'no-restricted-globals'],
  ['timers', 'export const later = (f: () => void): void => void setTimeout(f, 1);', 'no-restricted-globals'],
  ['microtasks', 'export const later = (f: () => void): void => queueMicrotask(f);', 'no-restricted-globals'],
  ['the process', 'export const home = (): unknown => process.env;', 'no-restricted-globals'],
  ['crypto', 'export const id = (): string => crypto.randomUUID();', 'no-restricted-globals'],
  ['promises', 'export const done = (): unknown => Promise.resolve();', 'no-restricted-globals'],
  ['Math.random', 'export const draw = (): number => Math.random();', 'no-restricted-properties'],
  ['Math.pow', 'export const grow = (n: number): number => Math.pow(2, n);', 'no-restricted-properties'],
  ['the ** operator', 'export const grow = (n: number): number => 2 ** n;', 'no-restricted-syntax'],
  ['async functions', 'export async function f(): Promise<void> {}', 'no-restricted-syntax'],
  ['await', 'await null;', 'no-restricted-syntax'],
  ['builtin modules', `import fs from 'node:fs';\nfs.existsSync('');`, 'no-restricted-imports'],
  ['builtin modules without the node: prefix', `import fs from 'fs';\nfs.existsSync('');`, 'no-restricted-imports'],
  ['let at module level', 'export let count = 0;\ncount += 1;', 'no-module-state'],
  ['a map at module level', 'export const seen = new Map<string, number>();', 'no-module-state'],
  ['an array at module level', 'export const seen: string[] = [];', 'no-module-state'],
  ['an empty object at module level', 'export const seen: Record<string, 1> = {};', 'no-module-state'],
  ['a typed array at module level', 'export const scratch = new Uint8Array(8);', 'no-module-state'],
  ['a mutable static field', 'export class C {\n  static count = 0;\n}', 'no-module-state'],
  [
    'a function that mutates a module constant',
    'const s = { n: 0 };\nexport const f = (): number => s.n++;',
    'no-module-state',
  ],
];

for (const [what, text, rule] of banned) testSample(`pure code must not use ${what}`, 'runtime/*.ts', text, [rule]);

const allowed: readonly (readonly [what: string, text: string])[] = [
  ['a tuple', `export const kinds = ['a', 'b'] as const;`],
  ['a read-only set', `export const kinds: ReadonlySet<string> = new Set(['a']);`],
  ['a frozen array', `export const kinds = Object.freeze(['a', 'b']);`],
  ['a read-only table', 'export const table: ArrayLike<number> = new Uint32Array(256);'],
  ['local state', 'export function f(): number {\n  let n = 0;\n  n += 1;\n  return n;\n}'],
];

for (const [what, text] of allowed) testSample(`pure code can use ${what}`, 'protocols/raft/*.ts', text, []);

const clock = 'export const now = (): number => Date.now();';
for (const folder of ['runtime', 'protocols/raft', 'scheduler', 'sim', 'props']) {
  testSample(`the purity rules apply to ${folder}`, `${folder}/*.ts`, clock, ['no-restricted-globals']);
}
for (const path of ['checks/repo/*.ts', 'sim/hunt/*.ts', 'sim/*.test.ts']) {
  testSample(`the purity rules do not apply to ${path}`, path, clock, []);
}

const realTime = [
  ['export const later = (f: () => void): void => void setTimeout(f, 1);', 'no-restricted-globals'],
  ['export const later = (f: () => void): void => process.nextTick(f);', 'no-restricted-properties'],
  [`export { setTimeout } from 'node:timers/promises';`, 'no-restricted-imports'],
] as const;
for (const [text, rule] of realTime) testSample(`a node must use real timers: ${rule}`, 'service/*.ts', text, [rule]);

// These rules need type information. If they report the mistakes, the linter has found the tsconfig that includes
// Node's types.
const promises = `import { readFile } from 'node:fs/promises';\nreadFile('a');\nif (readFile('b')) throw new Error();`;
for (const path of ['cli/*.ts', 'cli/*.test.ts']) {
  testSample(`floating and misused promises are reported in ${path}`, path, promises, [
    'no-floating-promises',
    'no-misused-promises',
  ]);
}

const typeAssertion = `import { expectTypeOf } from 'vitest';\n// @ts-expect-error: 1 is not a string\nexpectTypeOf(1).toBeString();`;
testSample('type assertions are reported in tests that the compiler skips', 'sim/*.test.ts', typeAssertion, [
  'ban-ts-comment',
  'no-restricted-imports',
]);
testSample('type assertions are allowed in tests that the compiler checks', 'sim/*-types.test.ts', typeAssertion, []);

for (const method of ['mock', 'useFakeTimers']) {
  const text = `import { vi } from 'vitest';\nvi.${method}();`;
  testSample(`vi.${method} is reported in a shared process`, 'sim/*.node.test.ts', text, ['no-restricted-properties']);
  testSample(`vi.${method} is allowed in isolated tests`, 'sim/*.isolated.test.ts', text, []);
}

const unreachable = 'export function f() {\n  return 1;\n  return 1;\n}';
testSample('unreachable code is reported in tests', 'sim/*.test.ts', unreachable, ['no-unreachable']);

const doubleCast = `type Plain = null;\nexport const plain = (x: object): Plain => x as unknown as Plain;`;
for (const path of ['sim/*.ts', 'checks/repo/*.ts']) {
  testSample(`a double cast to Plain is reported in ${path}`, path, doubleCast, ['no-restricted-syntax']);
}

for (const [file, source] of [
  ['protocols/raft/index.ts', './messages.js'],
  ['runtime/node/index.ts', './disk.js'],
  ['sim/index.ts', './exploration/index.js'],
] as const) {
  const text = `export * from '${source}';`;
  testSample(`${text} is reported in ${file}`, file, text, ['no-restricted-syntax']);
}

const lines = Array.from({ length: 401 }, (_, index) => `  f(${index});`).join('\n');
testSample(
  'a long file and a long function are reported',
  'sim/*.ts',
  `export function f(n: number): void {\n${lines}\n  f(n);\n}`,
  ['max-lines', 'max-lines-per-function'],
);

testSample('an exported function must declare its types', 'cli/*.ts', 'export const f = () => 1 + 1;', [
  'explicit-module-boundary-types',
]);
