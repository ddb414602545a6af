import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { builtinModules } from 'node:module';
import { dirname, join, normalize } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { describe, expect, it } from 'vitest';

type Export = string | { readonly [condition: string]: Export };

const root = fileURLToPath(new URL('../..', import.meta.url));
const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
  readonly dependencies: Readonly<Record<string, string>>;
  readonly peerDependencies: Readonly<Record<string, string>>;
  readonly exports: Export;
};
const paths = packedPaths();
const shipped: ReadonlySet<string> = new Set(paths);

/** Lists the files of the tarball that CI has already packed, or asks npm which files it would pack. */
function packedPaths(): readonly string[] {
  const options = { cwd: root, encoding: 'utf8', maxBuffer: 1 << 26 } as const;
  const tarball = process.env['ORRERY_TARBALL'];
  if (tarball !== undefined) {
    return execFileSync('tar', ['-tzf', tarball], options)
      .trim()
      .split('\n')
      .map((path) => path.replace(/^package\//, ''));
  }
  const [packed] = JSON.parse(
    execFileSync('npm', ['pack', '--dry-run', '--json', '--ignore-scripts'], options),
  ) as readonly [{ readonly files: readonly { readonly path: string }[] }];
  return packed.files.map(({ path }) => path);
}

describe('the package', () => {
  it('contains every file that its exports refer to', () => {
    const filesOf = (entry: Export): readonly string[] =>
      typeof entry === 'string' ? [entry] : Object.values(entry).flatMap(filesOf);
    const named = filesOf(manifest.exports);
    expect(named.length).toBeGreaterThan(20);
    expect(named.map(normalize).filter((path) => !shipped.has(path))).toEqual([]);
  });

  it('contains every file that its Markdown pages link to', () => {
    const missing: string[] = [];
    const pages = paths.filter((path) => path.endsWith('.md') && path !== 'CHANGELOG.md');
    expect(pages).toContain('docs/reference/strategies.md');
    for (const page of pages) {
      // Code such as `console[level](message)` looks like a link.
      const prose = readFileSync(join(root, page), 'utf8').replace(/^```[^]*?^```|`[^`\n]*`/gm, '');
      for (const [, link] of prose.matchAll(/\]\((?!https?:|#)([^)#\s]+)/g)) {
        const target = normalize(join(dirname(page), String(link)));
        const isFolder = paths.some((path) => path.startsWith(`${target}/`));
        if (!shipped.has(target) && !isFolder) missing.push(`${page}: ${link}`);
      }
    }
    expect(missing).toEqual([]);
  });

  it('depends on every package that its type declarations import', () => {
    const known = new Set(['orrery', ...Object.keys(manifest.dependencies), ...Object.keys(manifest.peerDependencies)]);
    const undeclared = new Set<string>();
    for (const path of paths.filter((each) => each.endsWith('.d.ts'))) {
      const { importedFiles } = ts.preProcessFile(readFileSync(join(root, path), 'utf8'));
      for (const { fileName } of importedFiles.filter((imported) => !imported.fileName.startsWith('.'))) {
        const isNode = fileName.startsWith('node:') || builtinModules.includes(fileName);
        const needed = isNode ? '@types/node' : fileName.replace(/^((?:@[^/]+\/)?[^/]+).*/, '$1');
        if (!known.has(needed)) undeclared.add(`${path}: ${needed}`);
      }
    }
    expect([...undeclared]).toEqual([]);
  });

  it('compiles the first example in a new TypeScript project that does not list the Node types', () => {
    const folder = join(root, 'examples/01-counter');
    const files = readdirSync(folder).filter((name) => name.endsWith('.ts') && !name.endsWith('.test.ts'));
    const compiler = join(root, 'node_modules/@typescript/native/bin/tsc');
    const options = '--ignoreConfig --noEmit --strict --target es2025 --module nodenext'.split(' ');
    expect(files).toContain('serve.ts');
    expect(() => execFileSync(process.execPath, [compiler, ...options, ...files], { cwd: folder })).not.toThrow();
  }, 300_000);
});
