// Finds the file that an `import` or `require` refers to, as Node does. Results are kept for the life of the thread.
import { existsSync, realpathSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { moduleResolve } from 'import-meta-resolve';
import { onHost } from '../globals.js';
import { cacheOf, inputOf } from './disk-cache.js';
import { packageFolderOf, packageNameOf } from './packages.js';
import { isPackageFile } from './source-places.js';
import { isTypeScript, projectOf } from './tsconfig.js';

export type RequestKind = 'import' | 'require';
type Found = string | { readonly message: string; readonly code: string | undefined };

const CONDITIONS = {
  import: new Set(['node', 'import', 'module-sync']),
  require: new Set(['node', 'require', 'module-sync']),
};

/** By kind, parent file and request. */
const resolved = { import: new Map<string, Map<string, Found>>(), require: new Map<string, Map<string, Found>>() };

export function isPath(request: string): boolean {
  return /^(\.\.?([\\/]|$)|[\\/]|[A-Za-z]:[\\/])/.test(request);
}

/**
 * Returns the absolute path of a module, or `node:name` if a package maps the request to a built-in module.
 * @throws The error that Node would throw, such as `MODULE_NOT_FOUND`.
 */
export function resolveModule(kind: RequestKind, request: string, parentFile: string): string {
  let requests = resolved[kind].get(parentFile);
  if (requests === undefined) resolved[kind].set(parentFile, (requests = new Map<string, Found>()));
  let found = requests.get(request);
  if (found === undefined) requests.set(request, (found = searchCached(kind, request, parentFile)));
  if (typeof found === 'string') return found;
  throw Object.assign(new Error(found.message), { code: found.code });
}

/** Only the requests of installed packages are cached on disk. In a project, any new file can change the result. */
function searchCached(kind: RequestKind, request: string, parentFile: string): Found {
  if (!parentFile.includes('node_modules')) return onHost(() => search(kind, request, parentFile));
  const cache = cacheOf(parentFile);
  const key = `${kind} ${request} ${dirname(parentFile)}`;
  const cached = cache.get<string>(key);
  if (cached !== undefined) return cached;
  const found = onHost(() => search(kind, request, parentFile));
  if (typeof found === 'string' && packageNameOf(found) !== undefined) {
    const manifests = [parentFile, found].map((file) => join(packageFolderOf(file), 'package.json'));
    cache.set(key, [found, ...manifests, ...searchedManifests(request, parentFile)].map(inputOf), found);
  }
  return found;
}

/** The places where a package would have been found, up to the one where it is installed. */
function searchedManifests(request: string, parentFile: string): readonly string[] {
  if (isPath(request)) return [];
  const name = packageNameOf(`/node_modules/${request}`) ?? request;
  const folders = createRequire(join(packageFolderOf(parentFile), '-')).resolve.paths(request) ?? [];
  const manifests = folders.map((folder) => join(folder, name, 'package.json'));
  return manifests.slice(0, 1 + manifests.findIndex((file) => inputOf(file)[1] !== ''));
}

function search(kind: RequestKind, request: string, parentFile: string): Found {
  const isTyped = isTypeScript(parentFile);
  const aliases = isTyped && !isPath(request) && !isPackageFile(parentFile) ? projectOf(parentFile)?.paths : undefined;
  const aliased = aliases?.(request).flatMap((path) => findTypeScript(path, true) ?? [])[0];
  if (aliased !== undefined) return aliased;
  try {
    if (kind === 'require') return createRequire(parentFile).resolve(request);
    const url = moduleResolve(request, pathToFileURL(parentFile), CONDITIONS.import);
    return url.protocol === 'node:' ? url.href : fileURLToPath(url);
  } catch (error) {
    // The error itself is not kept, because its stack would keep the process's heap.
    const { message, code } = error as NodeJS.ErrnoException;
    const path = missingPath(kind, request, parentFile);
    const found = path === undefined ? undefined : findTypeScript(path, isTyped);
    // A compiler may turn the import into `require`, which also finds folders and the exports for CommonJS.
    const fallback = found ?? (isTyped && kind === 'import' ? search('require', request, parentFile) : undefined);
    return typeof fallback === 'string' ? fallback : { message, code };
  }
}

/** The path that a failed request stands for, after the `imports` and `exports` of a package.json have been applied. */
function missingPath(kind: RequestKind, request: string, parentFile: string): string | undefined {
  if (isPath(request)) return resolve(dirname(parentFile), request);
  if (kind === 'require' && URL.canParse(request)) return undefined;
  try {
    moduleResolve(request, pathToFileURL(parentFile), CONDITIONS[kind]);
    return undefined;
  } catch (error) {
    const { url } = error as { url?: string };
    return url?.startsWith('file:') === true ? fileURLToPath(url) : undefined;
  }
}

/** TypeScript lets a path name the compiled file, or omit the extension. */
function findTypeScript(path: string, mayOmitExtension: boolean): string | undefined {
  const candidates = [path.replace(/\.([cm]?)js$/, '.$1ts'), path.replace(/\.jsx?$/, '.tsx'), path];
  if (mayOmitExtension)
    candidates.push(...['.ts', '.tsx', '.js', '/index.ts', '/index.tsx', '/index.js'].map((end) => path + end));
  const found = candidates.find((file) => existsSync(file) && statSync(file).isFile());
  return found === undefined || /\.d\.[cm]?ts$/.test(found) ? undefined : realpathSync(found);
}
