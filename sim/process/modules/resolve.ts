// Finds the file that an `import` or `require` refers to, as Node does. Results are kept for the life of the thread.
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { moduleResolve } from 'import-meta-resolve';
import { onHost } from '../globals.js';

export type RequestKind = 'import' | 'require';

const IMPORT_CONDITIONS = new Set(['node', 'import', 'module-sync']);

const resolved = new Map<string, string | NodeJS.ErrnoException>();
const packageFolders = new Map<string, string | undefined>();

export function isTypeScript(file: string): boolean {
  return /\.([cm]?ts|tsx)$/.test(file);
}

/**
 * Returns the absolute path of a module, or `node:name` if a package maps the request to a built-in module.
 * @throws The error that Node would throw, such as `MODULE_NOT_FOUND`.
 */
export function resolveModule(kind: RequestKind, request: string, parentFile: string): string {
  const key = `${kind}\0${parentFile}\0${request}`;
  let found = resolved.get(key);
  if (found === undefined) {
    found = onHost(() => search(kind, request, parentFile));
    resolved.set(key, found);
  }
  if (typeof found === 'string') return found;
  throw Object.assign(new Error(found.message), { code: found.code });
}

/** The closest folder with a package.json, or else the file's own folder. */
export function packageFolderOf(file: string): string {
  return findPackageFolder(dirname(file)) ?? dirname(file);
}

/** Whether the closest package.json has `"type": "module"`. */
export function isInModulePackage(file: string): boolean {
  const folder = findPackageFolder(dirname(file));
  if (folder === undefined) return false;
  const manifest = readFileSync(join(folder, 'package.json'), 'utf8').replace(/^\uFEFF/, '');
  return (JSON.parse(manifest) as { type?: string }).type === 'module';
}

function findPackageFolder(folder: string): string | undefined {
  if (!packageFolders.has(folder)) {
    const parent = dirname(folder);
    const isHere = existsSync(join(folder, 'package.json'));
    packageFolders.set(folder, isHere ? folder : parent === folder ? undefined : findPackageFolder(parent));
  }
  return packageFolders.get(folder);
}

function search(kind: RequestKind, request: string, parentFile: string): string | NodeJS.ErrnoException {
  try {
    if (kind === 'require') return createRequire(parentFile).resolve(request);
    const url = moduleResolve(request, pathToFileURL(parentFile), IMPORT_CONDITIONS);
    return url.protocol === 'node:' ? url.href : fileURLToPath(url);
  } catch (error) {
    return findTypeScript(request, parentFile) ?? (error as NodeJS.ErrnoException);
  }
}

/** TypeScript lets a relative path name the compiled file, or omit the extension. */
function findTypeScript(request: string, parentFile: string): string | undefined {
  if (!/^(\.|\/|[A-Za-z]:)/.test(request)) return undefined;
  const path = resolve(dirname(parentFile), request);
  const candidates = [path.replace(/\.([cm]?)js$/, '.$1ts'), path.replace(/\.jsx?$/, '.tsx')];
  if (isTypeScript(parentFile))
    candidates.push(...['.ts', '.tsx', '.js', '/index.ts', '/index.js'].map((end) => path + end));
  const found = candidates.find((file) => statSync(file, { throwIfNoEntry: false })?.isFile() === true);
  return found === undefined ? undefined : realpathSync(found);
}
