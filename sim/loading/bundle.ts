import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { BuildFailure, Message, Plugin } from 'esbuild';
import { BadInputError } from '../artifact/bad-input.js';
import { hashFiles } from '../artifact/build-hash.js';
import { writeAtomically } from '../artifact/atomic-write.js';
import { isPlaceModule, placeNames, requireFrom, sourcePlaces } from './source-place.js';
import { isTestStandIn, TEST_ENTRY, testFilePlugin } from './test-file.js';
import { processFiles } from './process-files.js';

/** A user's module in a form that any thread can load. */
export interface Bundle {
  /** `file:` URL. */
  readonly url: string;
  /** A hash of its source files. */
  readonly hash: string;
}

let folder: string | undefined;

// The folder is private to this process and removed on exit, so stale bundles are never reused.
function bundleFolder(): string {
  if (folder === undefined) {
    const made = mkdtempSync(join(tmpdir(), 'orrery-bundle-'));
    // Keep a reference to the original `rmSync`. The nondeterminism guard patches it, and the patched version would
    // throw if an actor exits the process.
    const remove = rmSync;
    process.once('exit', () => remove(made, { recursive: true, force: true }));
    folder = made;
  }
  return folder;
}

/**
 * Bundles a user's TypeScript with a source map, so that errors point to the source. Packages stay external, and
 * `orrery` resolves to the running package.
 * @param testExport If the file is a test, the scenario to take from it. See `testExportName`.
 * @throws BadInputError with file, line and column if the source cannot be parsed.
 */
export async function bundleTypeScript(file: string, testExport?: string): Promise<Bundle> {
  const outfile = join(bundleFolder(), `${basename(file).replace(/\.[cm]?ts$/, '')}-${process.hrtime.bigint()}.mjs`);
  const { contents, hash } = await bundle(file, outfile, testExport);
  writeAtomically(outfile, contents);
  return { url: pathToFileURL(outfile).href, hash };
}

/**
 * Prepares a JavaScript module, which is loaded without bundling. The returned hash also covers the local files that
 * the module imports.
 * @throws BadInputError with file, line and column if a source cannot be parsed.
 */
export async function plainJavaScript(file: string): Promise<Bundle> {
  const { hash } = await bundle(file, join(bundleFolder(), 'unwritten.mjs'));
  return { url: pathToFileURL(file).href, hash };
}

/**
 * Bundles the module of a built-in scenario of actors, which otherwise costs each thread hundreds of imports. The runtime
 * and the simulator stay outside, because the thread has its own instance of them. Takes and returns a `file:` URL.
 */
export async function bundleBuiltIn(module: string): Promise<string> {
  const { build } = await import('esbuild');
  const outfile = join(bundleFolder(), `built-in-${process.hrtime.bigint()}.mjs`);
  await build({
    entryPoints: [fileURLToPath(module)],
    outfile,
    bundle: true,
    format: 'esm',
    platform: 'node',
    logLevel: 'silent',
    plugins: [simulatorOutside, packagesOutside],
  });
  return pathToFileURL(outfile).href;
}

const simulatorOutside: Plugin = {
  name: 'simulator-outside',
  setup(build) {
    build.onResolve({ filter: /^(\.\.\/)+(runtime|sim)\// }, ({ path, resolveDir }) => ({
      path: pathToFileURL(resolve(resolveDir, path)).href,
      external: true,
    }));
  },
};

async function bundle(
  file: string,
  outfile: string,
  testExport?: string,
): Promise<{ readonly contents: string; readonly hash: string }> {
  const { build } = await import('esbuild');
  const folderOfSource = dirname(file);
  try {
    const { outputFiles, metafile } = await build({
      entryPoints: [testExport === undefined ? file : TEST_ENTRY],
      absWorkingDir: folderOfSource,
      outfile,
      bundle: true,
      write: false,
      metafile: true,
      sourcemap: 'inline',
      format: 'esm',
      platform: 'node',
      target: 'node26',
      logLevel: 'silent',
      define: placeNames,
      banner: { js: requireFrom(file) },
      plugins: [...(testExport === undefined ? [] : [testFilePlugin(file, testExport)]), sourcePlaces, packagesOutside],
    });
    const sources = Object.keys(metafile.inputs)
      .filter((name) => !isPlaceModule(name) && !isTestStandIn(name))
      .map((name) => resolve(folderOfSource, name));
    return {
      contents: outputFiles[0]!.text,
      hash: hashSources([...new Set([...sources, ...(await processFiles(sources))])], folderOfSource),
    };
  } catch (error) {
    const failure = error as Partial<BuildFailure>;
    if (failure.errors === undefined) throw error;
    throw new BadInputError(
      failure.errors
        .slice(0, 3)
        .map((message) => describe(message, folderOfSource))
        .join('\n'),
    );
  }
}

/** Hashes source files under their relative paths. */
function hashSources(files: readonly string[], folderOfSource: string): string {
  const named = files.map((file) => ({ file, name: relative(folderOfSource, file).split(sep).join('/') }));
  return hashFiles(named.sort((a, b) => (a.name < b.name ? -1 : 1)));
}

function describe({ text, location }: Message, folderOfSource: string): string {
  if (location === null) return text;
  return `${resolve(folderOfSource, location.file)}:${location.line}:${location.column + 1}: ${text}`;
}

const OWN = /^orrery(\/|$)/;

/**
 * Resolves packages to absolute URLs for `import` and absolute paths for `require`. Bare package names could not be
 * resolved from the bundle's temporary folder.
 */
const packagesOutside: Plugin = {
  name: 'packages-outside',
  setup(build) {
    const require = createRequire(import.meta.url);
    build.onResolve({ filter: /^[^./]/ }, async ({ path, kind, importer, resolveDir, pluginData }) => {
      if (kind === 'entry-point' || pluginData === packagesOutside || isAbsolute(path)) return undefined;
      if (path.startsWith('node:')) return { path, external: true };
      const named = (found: string): string => (kind.startsWith('require') ? found : pathToFileURL(found).href);
      if (OWN.test(path)) {
        try {
          return { path: named(require.resolve(path)), external: true };
        } catch {
          return {
            errors: [{ text: `${path} is not exported by orrery; see "exports" in its package.json` }],
          };
        }
      }
      const found = await build.resolve(path, { kind, importer, resolveDir, pluginData: packagesOutside });
      if (found.errors.length > 0) return { errors: found.errors };
      return { path: found.external ? found.path : named(found.path), external: true };
    });
  },
};
