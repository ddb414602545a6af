import { basename, dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { SharedObjects } from '../isolation/shared-objects.js';
import type { Modules, Process } from '../process.js';
import { ModuleReads } from '../timing/module-reads.js';
import type { CallbackTracer } from '../tracer.js';
import { compileFile, compileText, type CompiledModule } from './compile.js';
import { EsModule, ImportedObject, type Importable } from './es-module.js';
import { CommonJs, type CommonJsModule } from './module-class.js';
import { ModuleScope } from './module-scope.js';
import { packageNameOf } from './packages.js';
import { UnsupportedModule } from './project-compiler.js';
import { ReplacedModules, replacementRemedy } from './replaced-modules.js';
import { resolveModule, type RequestKind } from './resolve.js';
import { isOwnFile, shortPath } from './source-places.js';

const PRELOAD_OPTION = /(?:^|\s)(-r|--require|--import)(?:=|\s+)(?:"([^"]*)"|(\S+))/g;
/** The simulator compiles TypeScript itself. */
const TYPESCRIPT_LOADER = /^(tsx|ts-node|@swc-node\/register|esbuild-register|tsconfig-paths)(\/|$)/;
const PLATFORM_PACKAGE = /\b(linux|darwin|win32)/;

interface Addon {
  readonly file: string;
  /** The package that asked for it. The addon itself is often in a separate package for each platform. */
  readonly user: string | undefined;
}

/** Loads the modules of one process. Each module is evaluated once per process. */
export class ModuleLoader implements Modules {
  /** True while the main module waits for a top-level await. */
  isMainPending = false;
  readonly files: string[] = [];
  readonly commonJs: CommonJs;
  private readonly importables = new Map<string, Importable>();
  /** The modules of packages that are being evaluated, innermost last. */
  private readonly loadingPackages: string[] = [];
  /** A native addon that one of those modules could not load. It may still fall back to JavaScript. */
  private missingAddon: Addon | undefined;

  constructor(
    private readonly process: Process,
    private readonly tracer: CallbackTracer,
  ) {
    this.commonJs = new CommonJs({
      cwd: () => process.cwd,
      resolve: (request, parentFile) => this.resolve('require', request, parentFile),
      builtin: (name) => process.builtin(name),
      evaluate: (module, file, text) => this.evaluate(module, file, text),
      loadAddon: (file) => this.loadAddon(file),
    });
  }

  runMain(path: string, source?: string): void {
    const file = source !== undefined ? path : resolveModule('require', path, path);
    this.commonJs.mainFile = this.tracer.mainFile = file;
    const base = join(this.process.cwd, '-');
    const imports: string[] = [];
    for (const [, option, quoted, name = quoted!] of (this.process.params.env['NODE_OPTIONS'] ?? '').matchAll(
      PRELOAD_OPTION,
    )) {
      if (TYPESCRIPT_LOADER.test(name)) continue;
      if (option === '--import') imports.push(name);
      else this.commonJs.createRequire(base)(name);
    }
    const compiled = this.compile(file, source);
    if (compiled.format === 'commonjs' && source !== undefined)
      return void this.evaluate(this.commonJs.newModule(file), file, source);
    if (compiled.format === 'commonjs' && imports.length === 0) return void this.commonJs.loadFile(file, null);
    this.isMainPending = true;
    // Node evaluates an ES module inside a promise callback, so its promise callbacks run before its ticks.
    const [first, ...rest] = [
      ...imports.map((name) => () => evaluateSoon(() => this.importable(this.resolve('import', name, base)))),
      () => evaluateSoon(() => this.importable(file, compiled)),
    ];
    void rest
      .reduce((previous, next) => previous.then(next), first!())
      .then(
        () => (this.isMainPending = false),
        (error: unknown) =>
          this.process.attempt(() => {
            this.isMainPending = false;
            throw error;
          }),
      );
  }

  /** Throws to a package that is loading, so that it can fall back to JavaScript. Otherwise it fails the run. */
  loadAddon(file: string): never {
    const loading = this.loadingPackages.at(-1);
    const names = [file, ...this.loadingPackages].map(packageNameOf);
    const addon = { file, user: names.findLast((name) => !PLATFORM_PACKAGE.test(name ?? '')) ?? names[0] };
    if (loading === undefined) this.refuseAddon(addon);
    this.missingAddon = addon;
    throw Object.assign(new Error(`the native addon ${basename(file)} cannot be simulated`), {
      code: 'ERR_DLOPEN_DISABLED',
    });
  }

  private refuseAddon({ file, user }: Addon): never {
    const name = user === undefined ? shortPath(file) : `${basename(file)} of the package ${user}`;
    return this.process.refuse(
      `the native addon ${name}`,
      replacementRemedy(user ?? file.replace(this.process.cwd, '.')),
      false,
    );
  }

  private resolve(kind: RequestKind, request: string, parentFile: string): string {
    if (this.process.system.host.embedding?.packages.has(request) === true) return `node:${request}`;
    return this.process.local(ReplacedModules).resolve(kind, request, parentFile);
  }

  private compile(file: string, text?: string): CompiledModule {
    const isLowered = this.process.thread?.hasOwnPromiseQueue === true;
    try {
      return text === undefined ? compileFile(file, isLowered) : compileText(file, text, isLowered);
    } catch (error) {
      if (error instanceof UnsupportedModule) this.process.refuse(error.message, error.remedy, false);
      throw error;
    }
  }

  private evaluate(module: CommonJsModule, file: string, text?: string): unknown {
    const compiled = this.compile(file, text);
    if (compiled.format === 'module') return (module.exports = this.requireEsModule(file, compiled));
    this.enter(file, compiled);
    let hasFailed = true;
    try {
      const variables = this.commonJsVariables(module, file);
      const result = compiled.run.call(
        module.exports,
        ...variables,
        this.tracer,
        this.scopeOf(file),
        compiled.firstSite,
      );
      hasFailed = false;
      return result;
    } finally {
      this.leave(compiled, hasFailed);
    }
  }

  private enter(file: string, { isPackage }: CompiledModule): void {
    this.files.push(file);
    if (!isPackage) return;
    this.loadingPackages.push(file);
    if (!isOwnFile(file)) this.process.local(SharedObjects).expectAnyChange();
  }

  private leave({ isPackage }: CompiledModule, hasFailed: boolean): void {
    if (!isPackage) return;
    const { missingAddon, loadingPackages } = this;
    loadingPackages.pop();
    if (missingAddon === undefined) return;
    // Many packages replace the error with one of their own, which tells the user to install them again.
    if (hasFailed && loadingPackages.length === 0) this.refuseAddon(missingAddon);
    const { user } = missingAddon;
    if (!hasFailed && !loadingPackages.some((each) => packageNameOf(each) === user)) this.missingAddon = undefined;
  }

  private requireEsModule(file: string, compiled: CompiledModule): unknown {
    const module = this.importable(file, compiled);
    const waiting = module.evaluate();
    if (waiting !== undefined) {
      waiting.catch(() => undefined);
      const message = `require() cannot load ${file}, because it has a top-level await; use import()`;
      throw Object.assign(new Error(message), { code: 'ERR_REQUIRE_ASYNC_MODULE' });
    }
    const { namespace } = module;
    if ('module.exports' in namespace) return namespace['module.exports'];
    // Transpiled code looks for this mark before it uses the default export.
    if ('default' in namespace && !('__esModule' in namespace))
      Object.defineProperty(namespace, '__esModule', { value: true });
    return namespace;
  }

  private import(specifier: unknown, parentFile: string): Promise<object> {
    try {
      const file = this.resolve('import', String(specifier), parentFile);
      const read = this.importables.has(file) ? undefined : this.process.local(ModuleReads).read(file);
      return evaluateSoon(() => this.importable(file), read);
    } catch (error) {
      return evaluateSoon(() => {
        throw error;
      });
    }
  }

  private importable(file: string, compiled?: CompiledModule): Importable {
    let module = this.importables.get(file);
    if (module === undefined) {
      const isCode = !/^node:|\.(node|json)$/.test(file);
      module = this.newImportable(file, compiled ?? (isCode ? this.compile(file) : undefined));
      this.importables.set(file, module);
    }
    return module;
  }

  private newImportable(file: string, compiled: CompiledModule | undefined): Importable {
    const { commonJs } = this;
    if (compiled?.format !== 'module') return new ImportedObject(() => commonJs.loadFile(file, null));
    const find = (specifier: string): Importable => {
      const found = this.importable(this.resolve('import', specifier, file));
      // In production, the imports of such a TypeScript file are calls of `require`, which a tracing library sees.
      const isHooked = compiled.hasRequire && commonJs.isRequireHooked && found instanceof ImportedObject;
      return isHooked ? new ImportedObject(() => commonJs.createRequire(file)(specifier)) : found;
    };
    return new EsModule(file, compiled.requests, (module) => this.startEsModule(file, compiled, module), find);
  }

  private startEsModule(file: string, compiled: CompiledModule, module: EsModule): Promise<void> {
    const url = pathToFileURL(file).href;
    const resolve = (specifier: string): string => {
      if (/^\.{0,2}\//.test(specifier)) return new URL(specifier, url).href;
      const found = this.resolve('import', specifier, file);
      return found.startsWith('node:') ? found : pathToFileURL(found).href;
    };
    const scope = this.scopeOf(file, module);
    scope.import.meta = { url, filename: file, dirname: dirname(file), main: file === this.commonJs.mainFile, resolve };
    const variables = compiled.hasRequire
      ? this.commonJsVariables(this.commonJs.newModule(file), file)
      : Array<unknown>(5);
    this.enter(file, compiled);
    const completion = (compiled.run(...variables, this.tracer, scope, compiled.firstSite) as () => Promise<void>)();
    this.leave(compiled, module.hasFailed);
    return completion;
  }

  private scopeOf(file: string, module?: EsModule): ModuleScope {
    return new ModuleScope((specifier) => this.import(specifier, file), this.process.local(SharedObjects), module);
  }

  /** The values of `exports`, `require`, `module`, `__filename` and `__dirname`. */
  private commonJsVariables(module: CommonJsModule, file: string): readonly unknown[] {
    return [module.exports, this.commonJs.requireOf(module), module, file, dirname(file)];
  }
}

/** Resolves to a module's namespace. It avoids `await`, which would bypass a worker thread's `PromiseQueue`. */
function evaluateSoon(find: () => Importable, ready: Promise<unknown> = Promise.resolve()): Promise<object> {
  return new Promise((resolve, reject) => {
    const evaluate = (): void => {
      const module = find();
      Promise.resolve(module.evaluate()).then(() => resolve(module.namespace), reject);
    };
    ready.then(evaluate).catch(reject);
  });
}
