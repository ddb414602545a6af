import { isBuiltin } from 'node:module';
import { dirname } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { Process } from '../process.js';
import type { CallbackTracer } from '../tracer.js';
import { compileModule, type CompiledModule } from './compile.js';
import { EsModule, ImportedObject, type Importable } from './es-module.js';
import { resolveModule, type RequestKind } from './resolve.js';
import { isPackageFile } from './source-places.js';

/** The `module` object of a CommonJS module. */
interface CommonJsModule {
  id: string;
  filename: string;
  path: string;
  exports: unknown;
  loaded: boolean;
  parent: CommonJsModule | null;
  children: CommonJsModule[];
  paths: string[];
  require?: NodeJS.Require;
}

/** Thrown to a package that tries to load a native addon while it starts, so that it can fall back to JavaScript. */
class AddonUnavailable extends Error {
  readonly code = 'ERR_DLOPEN_DISABLED';

  constructor(readonly file: string) {
    super(`the native addon ${file} cannot be simulated`);
  }
}

/** Loads the modules of one process. Each module is evaluated once per process. */
export class ModuleLoader {
  /** True while the main module waits for a top-level await. */
  isMainPending = false;
  readonly files: string[] = [];
  /** This object is `require.cache`. */
  private readonly cache = Object.create(null) as Record<string, CommonJsModule | undefined>;
  private readonly importables = new Map<string, Importable>();
  private mainFile = '';
  private main: CommonJsModule | undefined;
  /** How many CommonJS modules of packages are being evaluated. */
  private packageDepth = 0;

  constructor(
    private readonly process: Process,
    private readonly tracer: CallbackTracer,
  ) {}

  runMain(path: string): void {
    const file = resolveModule('require', path, path);
    this.mainFile = file;
    if (compileModule(file).format !== 'module') return void this.requireFile(file, null);
    this.isMainPending = true;
    // Node evaluates an ES module inside a promise callback, so its promise callbacks run before its ticks.
    void this.import(pathToFileURL(file).href, file).then(
      () => (this.isMainPending = false),
      (error: unknown) =>
        this.process.attempt(() => {
          this.isMainPending = false;
          throw error;
        }),
    );
  }

  createRequire(file: string, parent: CommonJsModule | null = null): NodeJS.Require {
    const require = (request: string): unknown => {
      const found = this.resolve('require', request, file);
      return found.startsWith('node:') ? this.process.builtin(found.slice(5)) : this.requireFile(found, parent);
    };
    const resolve = (request: string, { paths }: { paths?: string[] } = {}): string =>
      isBuiltin(request)
        ? request
        : resolveModule('require', request, paths?.[0] === undefined ? file : `${paths[0]}/-`);
    return Object.assign(require, { resolve, cache: this.cache, main: this.main, extensions: {} }) as NodeJS.Require;
  }

  private resolve(kind: RequestKind, request: string, parentFile: string): string {
    if (this.process.system.host.embedding?.packages.has(request) === true) return `node:${request}`;
    const found = isBuiltin(request) ? request : resolveModule(kind, request, parentFile);
    return isBuiltin(found) && !found.startsWith('node:') ? `node:${found}` : found;
  }

  private requireFile(file: string, parent: CommonJsModule | null): unknown {
    const cached = this.cache[file];
    if (cached !== undefined) return cached.exports;
    if (file.endsWith('.node')) return this.refuseAddon(file);
    const compiled = compileModule(file);
    if (compiled.format === 'module') return this.requireEsModule(file);
    const module = this.newModule(file, parent);
    const depth = Number(isPackageFile(file));
    this.cache[file] = module;
    this.files.push(file);
    this.packageDepth += depth;
    try {
      if (compiled.format === 'json') module.exports = JSON.parse(compiled.text);
      else compiled.run.call(module.exports, ...this.commonJsVariables(module), this.tracer, this.scopeOf(file));
    } catch (error) {
      delete this.cache[file];
      if (error instanceof AddonUnavailable && this.packageDepth === depth) this.refuseAddon(error.file, true);
      throw error;
    } finally {
      this.packageDepth -= depth;
    }
    module.loaded = true;
    return module.exports;
  }

  private refuseAddon(file: string, hasNoFallback = this.packageDepth === 0): never {
    if (!hasNoFallback) throw new AddonUnavailable(file);
    const name = file.split(/[\\/]node_modules[\\/]/).at(-1);
    return this.process.refuse(`the native addon ${name}`, 'use a JavaScript or WebAssembly package, or a fake');
  }

  private requireEsModule(file: string): unknown {
    const module = this.importable(file);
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

  private async import(specifier: unknown, parentFile: string): Promise<object> {
    await undefined;
    const module = this.importable(this.resolve('import', String(specifier), parentFile));
    await module.evaluate();
    return module.namespace;
  }

  private importable(file: string): Importable {
    let module = this.importables.get(file);
    if (module === undefined) {
      module = this.newImportable(file);
      this.importables.set(file, module);
    }
    return module;
  }

  private newImportable(file: string): Importable {
    if (file.startsWith('node:')) return new ImportedObject(() => this.process.builtin(file.slice(5)));
    const compiled = file.endsWith('.node') ? undefined : compileModule(file);
    if (compiled?.format !== 'module') return new ImportedObject(() => this.requireFile(file, null));
    this.files.push(file);
    return new EsModule(
      file,
      compiled.requests,
      (module) => this.instantiate(file, compiled, module),
      (specifier) => this.importable(this.resolve('import', specifier, file)),
    );
  }

  private instantiate(
    file: string,
    compiled: CompiledModule & { format: 'module' },
    module: EsModule,
  ): () => Promise<void> {
    const url = pathToFileURL(file).href;
    const resolve = (specifier: string): string => {
      if (/^\.{0,2}\//.test(specifier)) return new URL(specifier, url).href;
      const found = this.resolve('import', specifier, file);
      return found.startsWith('node:') ? found : pathToFileURL(found).href;
    };
    const meta = { url, filename: fileURLToPath(url), dirname: dirname(file), main: file === this.mainFile, resolve };
    const scope = Object.assign(module, this.scopeOf(file), { meta });
    const variables = compiled.hasRequire ? this.commonJsVariables(this.newModule(file, null)) : Array<unknown>(5);
    return compiled.run(...variables, this.tracer, scope) as () => Promise<void>;
  }

  private scopeOf(file: string): { import(specifier: unknown): Promise<object> } {
    return { import: (specifier) => this.import(specifier, file) };
  }

  private newModule(file: string, parent: CommonJsModule | null): CommonJsModule {
    const isMain = file === this.mainFile;
    const module: CommonJsModule = {
      id: isMain ? '.' : file,
      filename: file,
      path: dirname(file),
      exports: {},
      loaded: false,
      parent,
      children: [],
      paths: [],
    };
    if (isMain) this.main = module;
    parent?.children.push(module);
    module.require = this.createRequire(file, module);
    return module;
  }

  /** The values of `exports`, `require`, `module`, `__filename` and `__dirname`. */
  private commonJsVariables(module: CommonJsModule): readonly unknown[] {
    return [module.exports, module.require, module, module.filename, module.path];
  }
}
