import { readFileSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import ts from 'typescript';
import { expect, it } from 'vitest';

const repository = resolve(import.meta.dirname, '../..');
const PAGES = ['web/debugger/page', 'web/dashboard/page'];
const OUTPUTS = ['**/node_modules', 'dist', 'coverage', 'orrery-out'];

/** Lists a project's source files and their tests. */
function filesOf(project: string): readonly string[] {
  const config = JSON.parse(readFileSync(resolve(repository, project), 'utf8')) as { exclude: readonly string[] };
  const exclude = config.exclude.filter((place) => place !== '**/*.test.ts');
  return ts.parseJsonConfigFileContent({ ...config, exclude }, ts.sys, repository).fileNames;
}

// The dependency and lint rules use these TypeScript projects to decide which folders are allowed to do I/O.
it('every file belongs to exactly one TypeScript project: pure, edge, or the page of the debugger or the dashboard', () => {
  const all = ts.sys.readDirectory(repository, ['.ts', '.tsx', '.cts'], [...OUTPUTS, 'checks/compatibility']);
  const page = PAGES.flatMap((folder) => ts.sys.readDirectory(resolve(repository, folder), ['.ts', '.tsx']));
  const projects = [...page, ...filesOf('tsconfig.pure.json'), ...filesOf('tsconfig.edge.json')];
  const names = (files: readonly string[]): string[] => files.map((file) => relative(repository, file)).sort();
  expect(names(projects)).toEqual(names(all));
});
