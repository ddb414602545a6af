import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import { SharedObjects } from '../isolation/shared-objects.js';
import { ADDON_ERROR, Addons } from '../obstacles/addons.js';
import type { Frame } from '../obstacles/call-stack.js';
import type { ProcessObstacles } from '../obstacles/obstacles.js';
import type { Modules, Process } from '../process.js';
import { ModuleReads } from '../timing/module-reads.js';
import type { CallbackTracer } from '../tracer.js';
import { compileFile, compileText, sourceOf, withVariables, type CompiledModule } from '../modules/compile.js';
import { EsModule, ImportedObject, type Importable } from './es-module.js';
import { commonJsNames, isCode, Linker } from '../modules/linker.js';
import { CommonJs, type CommonJsModule } from './module-class.js';
import { ModuleScope, type ImportOptions } from './module-scope.js';
import { isInModulePackage, packageTypeOf } from '../modules/packages.js';
import { UnsupportedModule } from '../modules/project-compiler.js';
import { ReplacedModules } from '../modules/replaced-modules.js';
import { resolveModule, type RequestKind } from '../modules/resolve.js';
import { isOwnFile, isPackageFile, shortPath } from '../modules/source-places.js';
import { isTypeScript } from '../modules/tsconfig.js';
import { Strictness } from './strictness.js';
import { isTypeScriptLoader, loaderExports, registerTypeScript } from './typescript-loaders.js';
import { findWritten, writtenSource } from './written-modules.js';

const PRELOAD_OPTION = /(?:^|\s)(-r|--require|--import|--loader)(?:=|\s+)(?:"([^"]*)"|(\S+))/g;
/** The simulator applies `paths` itself. */
const PATHS_LOADER = /^tsconfig-paths(\/|$)/;
const COMMONJS_VARIABLE = /\b(require|__dirname|__filename)\b/;
/** Enough to get past the loader's own frames to the caller of `import()`. */
const IMPORT_FRAMES = 6;

/** Loads the modules of one process. Each module is evaluated once per process. */
export class ModuleLoader implements Modules {
  /** True while the main module waits for a top-level await. */
  isMainPending = false;
  readonly files: string[] = [];
  readonly commonJs: CommonJs;
  hasPackages = false;
  private readonly importables = new Map<string, Importable>();
  private readonly strictImports = new Map<string, Importable>();
  private readonly rules: Strictness;
  private readonly addons: Addons;
  private ownLinker: Linker | undefined;

  constructor(
    private readonly process: Process,
    private readonly tracer: CallbackTracer,
    private readonly obstacles: ProcessObstacles,
  ) {
    this.rules = new Strictness(process);
    this.addons = new Addons(process, obstacles);
    this.commonJs = new CommonJs({
      cwd: () => process.cwd,
      resolve: (request, parentFile) => this.resolve('require', request, parentFile),
      builtin: (name) => process.builtin(name),
      read: (file) => writtenSource(process, file) ?? sourceOf(file),
      evaluate: (module, file, text) => this.evaluate(module, file, text),
      loadAddon: (file) => this.loadAddon(file),
    });
  }

  runMain(path: string, source?: string): void {
    const file =
      source !== undefined
        ? path
        : (findWritten(this.process, 'require', path, path) ?? resolveModule('require', path, path));
    this.commonJs.mainFile = this.tracer.mainFile = file;
    if (isTypeScript(file)) this.registerTypeScript();
    const base = join(this.process.cwd, '-');
    const imports: string[] = [];
    for (const [, option, quoted, name = quoted!] of (this.process.params.env['NODE_OPTIONS'] ?? '').matchAll(
      PRELOAD_OPTION,
    )) {
      if (isTypeScriptLoader(name)) this.registerTypeScript();
      else if (PATHS_LOADER.test(name) || option === '--loader') continue;
      else if (option === '--import') imports.push(name);
      else this.commonJs.createRequire(base)(name);
    }
    const compiled = this.compile(file, source);
    if (compiled.format === 'commonjs' && source !== undefined)
      return void this.evaluate(this.commonJs.newModule(file), file, source);
    if (compiled.format === 'commonjs' && imports.length === 0) return void this.commonJs.loadFile(file, null);
    this.isMainPending = true;
    void this.evaluateMain(
      () => this.importable(file, compiled),
      imports.map((name) => () => this.importable(this.resolve('import', name, base))),
      compiled.hasTopLevelAwait,
    ).then(
      () => (this.isMainPending = false),
      (error: unknown) =>
        this.process.attempt(() => {
          this.isMainPending = false;
          throw error;
        }),
    );
  }

  /**
   * Node evaluates the main module synchronously, so that its ticks run before its promise callbacks. With a top-level
   * await or `--import`, it does so inside a promise callback, which reverses that order.
   */
  private evaluateMain(
    main: () => Importable,
    preloads: readonly (() => Importable)[],
    hasTopLevelAwait: boolean,
  ): Promise<unknown> {
    if (preloads.length === 0 && !hasTopLevelAwait) return new Promise((resolve) => resolve(main().evaluate()));
    const [first = main, ...rest] = [...preloads, main];
    return rest.reduce((previous, next) => previous.then(() => this.evaluateSoon(next)), this.evaluateSoon(first));
  }

  loadAddon(file: string): object {
    return this.addons.load(file);
  }

  registerTypeScript(): void {
    this.rules.hasTypeScriptLoader = true;
    this.ownLinker = undefined;
    registerTypeScript(this.process, this.commonJs);
  }

  private get linker(): Linker {
    return (this.ownLinker ??= new Linker(
      {
        resolve: (specifier, parentFile) => this.resolve('import', specifier, parentFile),
        compile: (file) => this.compile(file),
        isStrict: (file) => this.rules.isStrict(file),
      },
      JSON.stringify([this.process.mainFile, this.process.params.replaceModules, this.rules.hasTypeScriptLoader]),
    ));
  }

  private resolve(kind: RequestKind, request: string, parentFile: string): string {
    if (this.process.system.host.embedding?.packages.has(request) === true) return `node:${request}`;
    const modules = this.process.local(ReplacedModules);
    try {
      return modules.resolve(kind, request, parentFile);
    } catch (error) {
      const written = findWritten(this.process, kind, request, parentFile);
      if (written !== undefined) return written;
      if (!(this.rules.isTest || this.rules.hasTypeScriptLoader) || isPackageFile(parentFile)) throw error;
      try {
        // vitest and tsx resolve the imports of JavaScript like those of TypeScript.
        return modules.resolve(kind, request, `${parentFile}.ts`);
      } catch {
        throw error;
      }
    }
  }

  private compile(file: string, given?: string): CompiledModule {
    const text = given ?? writtenSource(this.process, file);
    if (text !== given && isTypeScript(file))
      this.process.refuse(
        `loading ${shortPath(file)}, which the program wrote,`,
        'generate TypeScript files before the test',
        false,
      );
    const isLowered = this.process.thread?.hasOwnPromiseQueue === true;
    try {
      const compiled = text === undefined ? compileFile(file, isLowered) : compileText(file, text, isLowered);
      if (compiled.format === 'commonjs') return compiled;
      if (text !== undefined) this.rules.producedFiles.add(file);
      if (
        file.endsWith('.js') &&
        packageTypeOf(file) === 'commonjs' &&
        !this.rules.hasTypeScriptLoader &&
        this.rules.isStrict(file)
      )
        throw new SyntaxError(`${shortPath(file)} is an ES module, but its package.json has "type": "commonjs"`);
      return compiled;
    } catch (error) {
      if (error instanceof UnsupportedModule) this.process.refuse(error.message, error.remedy, false);
      throw error;
    }
  }

  private evaluate(module: CommonJsModule, file: string, text?: string): unknown {
    if (isTypeScriptLoader(file)) {
      this.registerTypeScript();
      return (module.exports = loaderExports(this.process, this.commonJs, file, this.import.bind(this)));
    }
    const compiled = this.compile(file, text);
    if (compiled.format === 'module') return (module.exports = this.requireEsModule(file, compiled));
    this.enter(file, compiled);
    let result: unknown;
    try {
      const variables = this.commonJsVariables(module, file);
      result = compiled.run.call(module.exports, ...variables, this.tracer, this.scopeOf(file), compiled.firstSite);
    } catch (error) {
      if (!this.leaveFailed(compiled, error)) throw error;
      module.exports = {};
      return this.evaluate(module, file, text);
    }
    this.leave();
    this.process.origins?.loaded(file, module);
    this.process.pools?.loaded(file, module);
    return result;
  }

  private enter(file: string, { isPackage, code, firstSite }: CompiledModule): void {
    this.tracer.testWork?.callbacks.addModule(file, firstSite);
    this.files.push(file);
    this.obstacles.loading.push(file);
    this.obstacles.codeByFile.set(file, code);
    if (!isPackage || isOwnFile(file)) return;
    this.hasPackages = true;
    this.process.local(SharedObjects).expectAnyChange();
  }

  private leave(): void {
    this.obstacles.clearSuspects();
    this.obstacles.loading.pop();
    this.addons.moduleLoaded();
  }

  /** Returns true if the module should be evaluated again. */
  private leaveFailed({ isPackage }: CompiledModule, error: unknown): boolean {
    const { obstacles } = this;
    obstacles.loading.pop();
    // The user's code may fall back from an addon, but cannot hide any other refusal by catching it.
    if (!obstacles.isPackageCalling && (error as NodeJS.ErrnoException | null)?.code !== ADDON_ERROR)
      obstacles.unhandled(error);
    return isPackage && this.addons.moduleFailed();
  }

  private requireEsModule(file: string, compiled: CompiledModule): unknown {
    const module = this.importable(file, compiled);
    if (
      module instanceof EsModule &&
      module.isEvaluating &&
      !this.rules.hasTypeScriptLoader &&
      this.rules.isStrict(file)
    ) {
      const message = `require() cannot load the ES module ${shortPath(file)} in a cycle; use import()`;
      throw Object.assign(new Error(message), { code: 'ERR_REQUIRE_CYCLE_MODULE' });
    }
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

  private import(specifier: unknown, parentFile: string, options?: ImportOptions): Promise<object> {
    try {
      const file = this.resolve('import', String(specifier), parentFile);
      const attributes = options?.with ?? {};
      // tsx also lets packages import JSON without an attribute.
      if (!this.rules.hasTypeScriptLoader) this.linker.checkFormat(file, attributes, parentFile);
      if (this.rules.isCompiledForNode(parentFile) && this.rules.runner === 'node')
        this.linker.checkVerbatim(String(specifier), attributes, parentFile);
      const find = (): Importable => this.importDynamically(file, parentFile);
      if (this.importables.has(file)) return this.evaluateSoon(find);
      return this.evaluateSoon(
        find,
        this.process.local(ModuleReads).read(file),
        this.obstacles.frames(IMPORT_FRAMES)[0],
      );
    } catch (error) {
      return this.evaluateSoon(() => {
        throw error;
      });
    }
  }

  private importDynamically(file: string, parentFile: string): Importable {
    const { rules } = this;
    const load = (): unknown => this.commonJs.loadFile(file, null);
    const isCommonJs = isCode(file) && !(this.importable(file) instanceof EsModule);
    if (isCommonJs && rules.unwrapsDynamicImports(parentFile) && '__esModule' in Object(load()))
      return new ImportedObject(load, undefined, true);
    return this.importFrom(file, rules.isStrict(parentFile) || (isCommonJs && rules.isCompiledForNode(parentFile)));
  }

  /** Resolves to a module's namespace. It avoids `await`, which would bypass a worker thread's `PromiseQueue`. */
  private evaluateSoon(
    find: () => Importable,
    ready: Promise<unknown> = Promise.resolve(),
    importer?: Frame,
  ): Promise<object> {
    return new Promise((resolve, reject) => {
      const evaluate = (): void => {
        this.addons.importer = importer;
        try {
          const module = find();
          Promise.resolve(module.evaluate()).then(() => resolve(module.namespace), reject);
        } finally {
          this.addons.importer = undefined;
        }
      };
      ready.then(evaluate).catch(reject);
    });
  }

  /** Where Node itself links a CommonJS module, the importer sees only the exports that Node detects. */
  private importFrom(file: string, isLinkedByNode: boolean): Importable {
    const module = this.importable(file);
    if (module instanceof EsModule || file.startsWith('node:') || !isLinkedByNode || !this.rules.isStrict(file))
      return module;
    if (!this.strictImports.has(file))
      this.strictImports.set(
        file,
        new ImportedObject(
          () => this.commonJs.loadFile(file, null),
          () => commonJsNames(file),
        ),
      );
    return this.strictImports.get(file)!;
  }

  private importable(file: string, compiled?: CompiledModule): Importable {
    return getOrInsert(this.importables, file, () => {
      const isCompiled = isCode(file) && !isTypeScriptLoader(file);
      return this.newImportable(file, isCompiled ? (compiled ?? this.compile(file)) : undefined);
    });
  }

  private newImportable(file: string, compiled: CompiledModule | undefined): Importable {
    const { commonJs } = this;
    if (compiled?.format !== 'module') return new ImportedObject(() => commonJs.loadFile(file, null));
    const isCompiledForNode = !compiled.hasRequire && this.rules.isCompiledForNode(file);
    if (isCompiledForNode) this.linker.linkCompiled(file, compiled.requests, this.rules.runner === 'node');
    else this.linker.link(file);
    const find = (specifier: string): Importable => {
      const target = this.resolve('import', specifier, file);
      const found = this.importFrom(target, this.rules.isStrict(file) || (isCompiledForNode && isCode(target)));
      if (!compiled.hasRequire || found instanceof EsModule) return found;
      // In production, the imports of such a TypeScript file are calls of `require`, which a tracing library sees.
      const load = (): unknown =>
        commonJs.isRequireHooked ? commonJs.createRequire(file)(specifier) : commonJs.loadFile(target, null);
      return new ImportedObject(load, undefined, true);
    };
    const start = (module: EsModule): Promise<void> => this.startEsModule(file, this.adapt(file, compiled), module);
    return new EsModule(file, compiled.requests, start, find);
  }

  /** Adds the variables of CommonJS where vitest or tsx would, and makes an early read in an import cycle throw. */
  private adapt(file: string, compiled: CompiledModule): CompiledModule {
    if (compiled.isPackage || compiled.hasRequire) return compiled;
    const variables = Object.create(null) as object;
    if (this.rules.isStrict(file)) {
      for (const { variable, binding, path } of this.linker.importsOf(file)) {
        if (!path.some((each) => (this.importables.get(each) as Partial<EsModule> | undefined)?.isEvaluating)) continue;
        const get = (): unknown => {
          const owner = this.importFrom(binding.file, true);
          return binding.isLexical ? (owner as EsModule).read(binding.name) : owner.get(binding.name);
        };
        Object.defineProperty(variables, variable, { get, set: () => undefined });
      }
    } else if (!this.rules.isTest && isInModulePackage(file)) {
      return compiled;
    } else if (COMMONJS_VARIABLE.test(compiled.code)) {
      Object.assign(variables, {
        require: this.commonJs.createRequire(file),
        __filename: file,
        __dirname: dirname(file),
      });
    }
    return Reflect.ownKeys(variables).length === 0 ? compiled : withVariables(file, compiled, variables);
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
    if (!module.hasFailed) this.leave();
    else if (this.leaveFailed(compiled, module.error)) return this.startEsModule(file, compiled, module);
    return completion;
  }

  private scopeOf(file: string, module?: EsModule): ModuleScope {
    return new ModuleScope(
      (specifier, options) => this.import(specifier, file, options),
      this.process.local(SharedObjects),
      module,
    );
  }

  /** The values of `exports`, `require`, `module`, `__filename` and `__dirname`. */
  private commonJsVariables(module: CommonJsModule, file: string): readonly unknown[] {
    return [module.exports, this.commonJs.requireOf(module), module, file, dirname(file)];
  }
}
