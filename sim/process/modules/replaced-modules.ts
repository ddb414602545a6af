import { isBuiltin } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Process } from '../process.js';
import { packageFolderOf, packageNameOf } from './packages.js';
import { isPath, resolveModule, type RequestKind } from './resolve.js';
import { shortPath } from './source-places.js';
import { warnOnce } from './warnings.js';

interface Mocker {
  getDependencyMock?(id: string): unknown;
}

const hostGlobal = globalThis as { __vitest_mocker__?: Mocker };

/** Shows how to replace a package or a file. */
export function replacementRemedy(name: string): string {
  return `replace ${name} with a JavaScript package or a fake: nodeProcess(…, { replaceModules: { '${name}': './fake.js' } })`;
}

/** Resolves requests, and applies the option `replaceModules`. */
export class ReplacedModules {
  /** The files that have been resolved in place of others. */
  readonly substitutes = new Set<string>();
  /** The replacement for each package name, `node:name` and absolute path. */
  private readonly replacements = new Map<string, string>();
  /** Paths in the option are relative to the project, and may omit the extension of a TypeScript file. */
  private readonly base: string;
  private readonly mocker = hostGlobal.__vitest_mocker__;

  constructor(private readonly process: Process) {
    this.base = join(process.params.project ?? packageFolderOf(process.mainFile), '-.ts');
    for (const [name, replacement] of Object.entries(process.params.replaceModules ?? {})) {
      const isFile = isPath(name) || name.startsWith('file:');
      this.replacements.set(isFile ? this.find('import', name) : withPrefix(name), replacement);
    }
  }

  /** Returns an absolute path or `node:name`. */
  resolve(kind: RequestKind, request: string, parentFile: string): string {
    const name = withPrefix(request);
    const byName = this.replacementOf(kind, name, parentFile);
    if (byName !== undefined) return byName;
    const found = isBuiltin(name) ? name : withPrefix(resolveModule(kind, request, parentFile));
    const byFile = this.replacementOf(kind, found, parentFile);
    if (byFile === undefined && this.mocker !== undefined && !parentFile.includes('node_modules'))
      this.warnIfMocked(found);
    return byFile ?? found;
  }

  private replacementOf(kind: RequestKind, name: string, parentFile: string): string | undefined {
    const replacement = this.replacements.get(name);
    const found = replacement === undefined ? undefined : this.find(kind, replacement);
    if (found !== undefined) this.substitutes.add(found);
    // A replacement can wrap the original.
    return found === parentFile ? undefined : found;
  }

  private find(kind: RequestKind, name: string): string {
    if (isBuiltin(name)) return withPrefix(name);
    try {
      return resolveModule(kind, name.startsWith('file:') ? fileURLToPath(name) : name, this.base);
    } catch {
      // An error could be caught by a package that treats the module as optional.
      const folder = shortPath(packageFolderOf(this.base));
      const remedy = `install it, or give its path relative to the folder with package.json (${folder})`;
      return this.process.refuse(`the missing module ${name} in replaceModules`, remedy, false);
    }
  }

  private warnIfMocked(found: string): void {
    const id = found.replace(/^node:/, '').replaceAll('\\', '/');
    if (this.mocker?.getDependencyMock?.(id) === undefined) return;
    const name = packageNameOf(found) ?? found.replace(packageFolderOf(this.base), '.');
    warnOnce(`vi.mock() does not apply to simulated processes; ${replacementRemedy(name)}`);
  }
}

function withPrefix(name: string): string {
  return isBuiltin(name) && !name.startsWith('node:') ? `node:${name}` : name;
}
