import { statSync } from 'node:fs';
import { extname, resolve } from 'node:path';
import { BadInputError } from '../artifact/bad-input.js';
import { sourceLocationOf, UNKNOWN_PLACE } from '../guard/source-location.js';
import { bundleTypeScript, plainJavaScript, type Bundle } from './bundle.js';
import { isOwnFrame } from './own-frame.js';
import { isTestExport } from './test-file.js';

export interface UserModule {
  readonly url: string;
  /** Absolute path of the source. */
  readonly sourceFile: string;
  readonly hash: string;
  readonly exports: Readonly<Record<string, unknown>>;
}

/**
 * Loads a user's module. TypeScript is bundled first.
 * @param what The expected kind of module, such as `a scenario`. It is used in error messages.
 * @param exportName The export that the caller wants. It matters only if it names the scenario of a test.
 * @throws BadInputError that names the file and says how to fix the problem.
 */
export async function loadUserModule(path: string, what: string, exportName?: string): Promise<UserModule> {
  const sourceFile = resolve(path);
  requireFile(path, sourceFile);
  // Must be enabled before the module loads, so that its stack traces point to the source.
  process.setSourceMapsEnabled(true);
  const { url, hash } = await bundleOf(path, sourceFile, what, exportName);
  return { url, hash, sourceFile, exports: await importModule(path, url) };
}

/** The hash that `loadUserModule` would report, without running the module. */
export async function hashOfModule(sourceFile: string, exportName: string): Promise<string> {
  return (await bundleOf(sourceFile, sourceFile, 'a scenario', exportName)).hash;
}

function requireFile(path: string, sourceFile: string): void {
  try {
    if (statSync(sourceFile).isFile()) return;
  } catch {
    throw new BadInputError(`${path}: no such file`);
  }
  throw new BadInputError(`${path}: not a file`);
}

async function bundleOf(
  path: string,
  sourceFile: string,
  what: string,
  exportName: string | undefined,
): Promise<Bundle> {
  if (isTestExport(exportName)) return bundleTypeScript(sourceFile, exportName);
  switch (extname(sourceFile)) {
    case '.ts':
    case '.mts':
      return bundleTypeScript(sourceFile);
    case '.js':
    case '.mjs':
    case '.cjs':
      return plainJavaScript(sourceFile);
    default:
      throw new BadInputError(`${path}: ${what} must be a .ts, .mts, .js, .mjs or .cjs module`);
  }
}

async function importModule(path: string, url: string): Promise<Readonly<Record<string, unknown>>> {
  try {
    return (await import(url)) as Readonly<Record<string, unknown>>;
  } catch (error) {
    throw new BadInputError(`${path}: cannot be loaded: ${describeThrown(error)}`);
  }
}

function describeThrown(error: unknown): string {
  if (!(error instanceof Error)) return `it threw ${String(error)}`;
  const place = sourceLocationOf(String(error.stack), isOwnFrame);
  return `${error.name}: ${error.message}${place === UNKNOWN_PLACE ? '' : ` (${place})`}`;
}
