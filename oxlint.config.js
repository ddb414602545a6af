// Lint rules for style and determinism. Pure code (the files of tsconfig.pure.json) must get time, randomness and I/O from
// the actor context. It must not use promises or module-level state.
import { readFileSync } from 'node:fs';
import { builtinModules } from 'node:module';
import pureProject from './tsconfig.pure.json' with { type: 'json' };
import typesProject from './tsconfig.types.json' with { type: 'json' };

const tests = ['**/*.test.ts'];
const { include: pure, exclude: notPure } = pureProject;

/** Files that are exempt from the length limits. Do not add to this list. */
const exceptions = JSON.parse(readFileSync(new URL('checks/repo/exceptions.json', import.meta.url), 'utf8'));

const throughContext = 'Pure code must get this from the actor context.';
const toCompletion = 'Handlers are synchronous. To wait for something, handle it in a later message.';
const bannedGlobals = [
  'Date',
  'Temporal',
  'Intl',
  'performance',
  'process',
  'crypto',
  'navigator',
  'Buffer',
  'require',
  'setTimeout',
  'setInterval',
  'setImmediate',
  'queueMicrotask',
  'fetch',
  'clearTimeout',
  'clearInterval',
  'clearImmediate',
  'WebSocket',
  'Worker',
  'SharedArrayBuffer',
  'Atomics',
].map((name) => ({ name, message: throughContext }));
bannedGlobals.push(
  { name: 'Promise', message: toCompletion },
  { name: 'WeakRef', message: 'The garbage collector is not deterministic.' },
  { name: 'FinalizationRegistry', message: 'The garbage collector is not deterministic.' },
);

const throughRealTime = 'Import this from runtime/node/real-time.js, because fake timers can replace the global.';
const fakeableGlobals = [
  'setTimeout',
  'clearTimeout',
  'setInterval',
  'clearInterval',
  'setImmediate',
  'clearImmediate',
  'queueMicrotask',
  'performance',
].map((name) => ({ name, message: throughRealTime }));

const inexact = 'The result can differ between JavaScript engines. Use integer arithmetic or a lookup table.';
const inexactMaths = [
  'pow',
  'exp',
  'expm1',
  'log',
  'log1p',
  'log2',
  'log10',
  'cbrt',
  'hypot',
  'sin',
  'cos',
  'tan',
  'asin',
  'acos',
  'atan',
  'atan2',
  'sinh',
  'cosh',
  'tanh',
  'asinh',
  'acosh',
  'atanh',
];

const bannedSyntax = [
  { selector: ':function[async=true]', message: toCompletion },
  { selector: 'AwaitExpression', message: toCompletion },
  { selector: 'ForOfStatement[await=true]', message: toCompletion },
  { selector: 'ImportExpression', message: 'Pure code must not use dynamic imports. Use a static import.' },
  { selector: "BinaryExpression[operator='**']", message: inexact },
  { selector: "AssignmentExpression[operator='**=']", message: inexact },
];

const forcedPlain = {
  selector: "TSAsExpression[typeAnnotation.typeName.name='Plain'][expression.type='TSAsExpression']",
  message:
    'Do not cast to `Plain`. Declare the data with `type` instead of `interface`, or use `asPlain` for third-party types.',
};

const everythingExported = {
  selector: 'ExportAllDeclaration[exported=null]',
  message: 'List the exports by name, so that internal ones do not become public.',
};

const ownProcess = 'This test needs a process of its own. Name the file *.isolated.test.ts.';

/** The rules that typescript-eslint recommends. */
const recommended = `no-array-constructor no-unused-expressions no-var prefer-const prefer-rest-params prefer-spread
  typescript/ban-ts-comment typescript/no-duplicate-enum-values typescript/no-empty-object-type typescript/no-explicit-any
  typescript/no-extra-non-null-assertion typescript/no-misused-new typescript/no-namespace
  typescript/no-non-null-asserted-optional-chain typescript/no-require-imports typescript/no-this-alias
  typescript/no-unnecessary-type-constraint typescript/no-unsafe-declaration-merging typescript/no-unsafe-function-type
  typescript/no-wrapper-object-types typescript/prefer-as-const typescript/prefer-namespace-keyword
  typescript/triple-slash-reference`.split(/\s+/);

const rules = {
  ...Object.fromEntries(recommended.map((rule) => [rule, 'error'])),
  eqeqeq: 'error',
  'no-unreachable': 'error',
  'no-unused-vars': ['error', { argsIgnorePattern: '^_', varsIgnorePattern: '^_' }],
  'max-lines': ['error', { max: 400, skipBlankLines: true, skipComments: true }],
  'max-lines-per-function': ['error', { max: 70, skipBlankLines: true, skipComments: true }],
};

const overrides = [
  {
    files: ['**/*.{ts,tsx,cts}'],
    rules: {
      'typescript/no-floating-promises': 'error',
      'typescript/no-misused-promises': ['error', { checksVoidReturn: false }],
    },
  },
  {
    files: ['**/*.{ts,tsx}'],
    excludeFiles: [...tests, 'examples/**', '**/*.d.ts'],
    rules: {
      'typescript/explicit-module-boundary-types': 'error',
      'orrery/no-restricted-syntax': ['error', forcedPlain, everythingExported],
    },
  },
  {
    files: pure,
    excludeFiles: notPure.map((place) => (place.endsWith('.ts') ? place : `${place}/**`)),
    rules: {
      'orrery/no-module-state': 'error',
      'no-restricted-globals': ['error', { globals: bannedGlobals, checkGlobalObject: true }],
      'no-restricted-properties': [
        'error',
        { object: 'Math', property: 'random', message: throughContext },
        ...inexactMaths.map((property) => ({ object: 'Math', property, message: inexact })),
      ],
      'orrery/no-restricted-syntax': ['error', forcedPlain, everythingExported, ...bannedSyntax],
      'no-restricted-imports': [
        'error',
        {
          paths: builtinModules.map((name) => ({ name, message: throughContext })),
          patterns: [
            { group: ['node:*'], message: throughContext },
            { group: ['**/dist/**', 'orrery', 'orrery/*'], message: 'Import the source.' },
          ],
        },
      ],
    },
  },
  {
    files: ['runtime/node/**/*.ts', 'protocols/node/**/*.ts', 'service/**/*.ts', 'tasks/**/*.ts'],
    excludeFiles: [...tests, '**/*.fixture.ts', 'runtime/node/real-time.ts', '**/threads/worker.ts'],
    rules: {
      'no-restricted-globals': ['error', ...fakeableGlobals],
      'no-restricted-properties': [
        'error',
        ...['nextTick', 'hrtime'].map((property) => ({ object: 'process', property, message: throughRealTime })),
      ],
      'no-restricted-imports': [
        'error',
        { patterns: [{ group: ['node:timers', 'node:timers/promises'], message: throughRealTime }] },
      ],
    },
  },
  // Actors import `orrery/coordinator` and `orrery/raft`, so these must not load real-time.js, which needs Node's modules.
  { files: ['protocols/node/**/*.ts', 'runtime/node/requests/*.ts'], rules: { 'no-restricted-globals': 'off' } },
  { files: [...tests, 'checks/compatibility/**'], rules: { 'max-lines-per-function': 'off' } },
  { files: ['**/*.{cjs,cts}'], rules: { 'typescript/no-require-imports': 'off' } },
  {
    // Once any test has started a node, Orrery ignores fake timers for the rest of that process (see real-time.ts).
    files: tests,
    excludeFiles: ['**/*.isolated.test.ts', 'examples/**'],
    rules: {
      'no-restricted-properties': [
        'error',
        ...['mock', 'doMock', 'useFakeTimers'].map((property) => ({ object: 'vi', property, message: ownProcess })),
      ],
    },
  },
  {
    // The compiler does not check these tests, so a type assertion in them could never fail.
    files: tests,
    excludeFiles: typesProject.include,
    rules: {
      'typescript/ban-ts-comment': ['error', { 'ts-expect-error': true }],
      'no-restricted-imports': [
        'error',
        {
          name: 'vitest',
          importNames: ['expectTypeOf', 'assertType'],
          message: 'Put type assertions in a file named *-types.test.ts.',
        },
      ],
    },
  },
  ...exceptionsOf('max-lines', exceptions.maxLines),
  ...exceptionsOf('max-lines-per-function', exceptions.maxLinesPerFunction),
];

export default {
  ignorePatterns: ['checks/compatibility/stored/[0-9]*'],
  plugins: ['typescript'],
  jsPlugins: ['./checks/repo/lint-plugin.js'],
  categories: { correctness: 'off' },
  options: { typeAware: true, reportUnusedDisableDirectives: 'error' },
  env: { builtin: true, node: true, browser: true },
  rules,
  overrides,
};

function exceptionsOf(rule, files) {
  return files.length === 0 ? [] : [{ files, rules: { [rule]: 'off' } }];
}
