import type { Process } from '../process.js';
import { isInModulePackage } from '../modules/packages.js';
import { ReplacedModules } from '../modules/replaced-modules.js';
import { isPackageFile } from '../modules/source-places.js';
import { isTypeScript, keepsImportsForNode, runnerOf, type Runner } from '../modules/tsconfig.js';
import { isTypeScriptLoader } from './typescript-loaders.js';
import { writtenSource } from './written-modules.js';

/** Decides which of a process's modules must follow Node's rules, and which get what a compiler or vitest allows. */
export class Strictness {
  hasTypeScriptLoader = false;
  /** The ES modules whose text the program has produced. It may differ from the file, or have none. */
  readonly producedFiles = new Set<string>();
  private knownRunner: Runner | undefined;

  constructor(private readonly process: Process) {}

  /** Whether the process is the client of `simulateServers`, whose files are written for vitest. */
  get isTest(): boolean {
    return this.process.params.replaceModules?.['vitest'] !== undefined;
  }

  get runner(): Runner {
    const { mainFile } = this.process;
    this.knownRunner ??= runnerOf(mainFile);
    // JavaScript that loads TypeScript has registered a loader.
    return this.knownRunner === 'node' && !isTypeScript(this.process.modules.commonJs.mainFile)
      ? 'compiler'
      : this.knownRunner;
  }

  /** Whether Node itself would load the file. */
  isStrict(file: string): boolean {
    return !this.isTransformed(file) && !this.isSubstitute(file);
  }

  /** Whether Node links a module's imports in production, after `tsc` or under `tsx`. */
  isCompiledForNode(file: string): boolean {
    return this.isCompiled(file) && keepsImportsForNode(file, this.runner, !isModule(file));
  }

  /** Whether `import()` returns the default export that a transpiled module declares, and not its exports object. */
  unwrapsDynamicImports(file: string): boolean {
    return this.isCompiled(file) && (this.runner === 'tsx' || (!isModule(file) && !this.isCompiledForNode(file)));
  }

  private isCompiled(file: string): boolean {
    if (this.isTest || isPackageFile(file)) return false;
    return this.isTransformed(file) && !this.isSubstitute(file) && (isTypeScript(file) || isModule(file));
  }

  /** Whether the project runs a file through a compiler or a test runner. */
  private isTransformed(file: string): boolean {
    if (isTypeScript(file)) return true;
    if (this.hasTypeScriptLoader && !this.isTest && this.runner === 'node' && file.endsWith('.json')) return false;
    return (this.isTest || (this.hasTypeScriptLoader && !/\.[cm]js$/.test(file))) && !isPackageFile(file);
  }

  private isSubstitute(file: string): boolean {
    return (
      this.producedFiles.has(file) ||
      writtenSource(this.process, file) !== undefined ||
      isTypeScriptLoader(file) ||
      this.process.local(ReplacedModules).substitutes.has(file)
    );
  }
}

function isModule(file: string): boolean {
  return file.endsWith('.mts') || (!file.endsWith('.cts') && isInModulePackage(file));
}
