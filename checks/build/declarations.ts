/*
 * Selects the type declarations that the package's exports can reach, which are a minority. It copies them to
 * dist/commonjs, because TypeScript takes their module format from the nearest package.json. The others are listed in
 * .npmignore files, because an incremental build needs them. Unused empty modules are listed there too.
 */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const dist = join(root, 'dist');
const RELATIVE_IMPORT = /(?:from |import[ (])['"](\.[^'"]*)\.js['"]/g;
const DOC_COMMENT = /^\s*\/\*\*[^]*?\*\//gm;
const COMMENT = /\/\*[^]*?\*\/|\/\/.*/g;

/** A file with only types compiles to an empty module. It must be shipped if a module imports it, as `export *` does. */
function unusedEmptyModules(): ReadonlySet<string> {
  const empty: string[] = [];
  const imported = new Set<string>();
  for (const name of readdirSync(dist, { recursive: true, encoding: 'utf8' })) {
    if (!name.endsWith('.js')) continue;
    const file = join(dist, name);
    const code = readFileSync(file, 'utf8');
    if (code.replace(COMMENT, '').trim() === 'export {};') empty.push(file);
    for (const [, module] of code.matchAll(RELATIVE_IMPORT)) imported.add(join(dirname(file), `${module}.js`));
  }
  return new Set(empty.filter((file) => !imported.has(file)));
}

function readEntryPoints(): readonly string[] {
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    exports: Record<string, string | { types: string }>;
  };
  return Object.values(exports).flatMap((entry) => (typeof entry === 'string' ? [] : join(root, entry.types)));
}

function reachableDeclarations(): ReadonlySet<string> {
  const files = new Set(entryPoints);
  for (const file of files) {
    const code = readFileSync(file, 'utf8').replace(DOC_COMMENT, '');
    for (const [, module] of code.matchAll(RELATIVE_IMPORT)) files.add(join(dirname(file), `${module}.d.ts`));
  }
  return files;
}

/** Writes one list for each folder, because npm compares every file with every pattern above it. */
function ignore(folder: string, isUnused: (path: string) => boolean): void {
  let ignored = '';
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) {
      if (!['commonjs', 'reference'].includes(relative(dist, path))) ignore(path, isUnused);
    } else if (isUnused(path)) ignored += `/${entry.name}\n`;
  }
  writeFileSync(join(folder, '.npmignore'), ignored);
}

/** All copies but the entry points share one folder, because 130 more folders would take half a megabyte on disk. */
function copyOf(file: string): string {
  const path = relative(dist, file);
  return join(dist, 'commonjs', entryPoints.includes(file) ? path : path.replaceAll(sep, '.'));
}

function copyForCommonJs(file: string): void {
  const folder = dirname(copyOf(file));
  const code = readFileSync(file, 'utf8')
    .replace(RELATIVE_IMPORT, (statement, module: string) => {
      const imported = join(dirname(file), `${module}.d.ts`);
      const path = relative(folder, copyOf(imported)).replaceAll(sep, '/').slice(0, -'.d.ts'.length);
      // An example in a doc comment can have imports too.
      return reachable.has(imported) ? statement.replace(module, `./${path}`) : statement;
    })
    // Indentation is half of the declarations of the message schemas.
    .replace(/^( {4})+/gm, (spaces) => '\t'.repeat(spaces.length / 4));
  mkdirSync(folder, { recursive: true });
  writeFileSync(copyOf(file), code);
}

const entryPoints = readEntryPoints();
const reachable = reachableDeclarations();
for (const file of reachable) copyForCommonJs(file);
const empty = unusedEmptyModules();
ignore(dist, (path) => (path.endsWith('.d.ts') ? !reachable.has(path) : empty.has(path)));
