/*
 * Selects the type declarations that the package's exports can reach, which are a minority. The others are listed in
 * .npmignore files, because an incremental build needs them. Unused empty modules are listed there too.
 */
import { mkdirSync, readdirSync, readFileSync, statSync, utimesSync, writeFileSync } from 'node:fs';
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

function commonJsPathOf(file: string): string {
  return join(dist, 'commonjs', relative(dist, file));
}

/**
 * TypeScript takes a declaration's module format from the nearest package.json, so `require` needs entry points in
 * dist/commonjs. They re-export the declarations of the ES modules. With `module: node16`, TypeScript resolves such an
 * import but reports TS1479, which matters only for code that runs.
 */
function declareForCommonJs(file: string): void {
  const folder = dirname(commonJsPathOf(file));
  const specifier = relative(folder, file).replaceAll(sep, '/').slice(0, -'.d.ts'.length);
  mkdirSync(folder, { recursive: true });
  writeFileSync(commonJsPathOf(file), `// @ts-nocheck\nexport * from '${specifier}.js';\n`);
}

/** Inferred types nest deeply, so spaces are most of their size. The file keeps its time, or the next build would start over. */
function indentWithTabs(file: string): void {
  const { atime, mtime } = statSync(file);
  const text = readFileSync(file, 'utf8');
  writeFileSync(
    file,
    text.replace(/^(?: {4})+/gm, (spaces) => '\t'.repeat(spaces.length / 4)),
  );
  utimesSync(file, atime, mtime);
}

const entryPoints = readEntryPoints();
const reachable = reachableDeclarations();
for (const file of reachable) indentWithTabs(file);
for (const file of entryPoints) declareForCommonJs(file);
const empty = unusedEmptyModules();
ignore(dist, (path) => (path.endsWith('.d.ts') ? !reachable.has(path) : empty.has(path)));
