import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import ts from 'typescript';
import { afterAll, expect, test } from 'vitest';
import { translateFile, withoutAwaits } from '../../sim/process/modules/translate.js';
import { branchesInProcesses, branchesOf, mergeBranches } from './branches.js';
import { reportOf } from './report.js';

const SOURCE = `type Unused = string;

export async function sign(n: Promise<number>) {
  return (await n) < 0 ? 'negative' : 'positive';
}
`;
const root = mkdtempSync(join(tmpdir(), 'orrery-coverage-'));
afterAll(() => rmSync(root, { recursive: true }));
// Like Orrery's own files, a package's files get no extra branches for tracing.
const folder = join(root, 'node_modules', 'sign');
mkdirSync(folder, { recursive: true });

const built = join(folder, 'sign.js');
const { outputText: code, sourceMapText = '' } = ts.transpileModule(SOURCE, {
  fileName: 'sign.ts',
  compilerOptions: { sourceMap: true, module: ts.ModuleKind.ESNext, target: ts.ScriptTarget.ESNext },
});
writeFileSync(join(folder, 'sign.ts'), SOURCE);
writeFileSync(built, code);
writeFileSync(`${built}.map`, sourceMapText);

/** What V8 reports after one call that did not evaluate `skipped`. */
function callWithout(skipped: string, text = code): Profiler.FunctionCoverage[] {
  const at = text.indexOf(skipped);
  const ranges = [
    { startOffset: 0, endOffset: text.length, count: 1 },
    { startOffset: at, endOffset: at + skipped.length, count: 0 },
  ];
  return [{ functionName: 'sign', isBlockCoverage: true, ranges }];
}

test('reports a missed branch at its line in the source', async () => {
  const files = { 'scheduler/api-actor/sign.ts': await branchesOf(built, callWithout("'negative'")) };
  expect(reportOf({ hunts: [], files })).toMatchObject({
    folders: { 'scheduler/api-actor': { covered: 1, branches: 2, percent: 50 } },
    missed: [{ file: 'scheduler/api-actor/sign.ts', line: 4, arm: 'cond-expr 1/2' }],
  });
});

test('counts the branches that a simulated worker thread took', async () => {
  const threadCode = withoutAwaits(built, translateFile(built)).code;
  const { branches } = await branchesInProcesses(built, [{ functions: callWithout('"negative"', threadCode) }]);
  expect(branches.map(({ isCovered }) => isCovered)).toEqual([false, true]);
});

test('counts all branches of a file that was never loaded as missed', async () => {
  const files = { 'scheduler/sign.ts': await branchesOf(built, []) };
  expect(reportOf({ hunts: [], files }).total).toEqual({ covered: 0, branches: 2, percent: 0 });
});

test('merges earlier results only if the file is unchanged', async () => {
  const current = await branchesOf(built, callWithout("'negative'"));
  const earlier = await branchesOf(built, callWithout("'positive'"));
  expect(mergeBranches(current, earlier).branches.map(({ isCovered }) => isCovered)).toEqual([true, true]);
  expect(mergeBranches(current, { ...earlier, hash: 'another build' })).toEqual(current);
});
