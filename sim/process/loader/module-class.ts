// `node:module`. Tracing and mocking libraries replace the steps of `require`, so each step goes through the same
// property as in Node.
import { builtinModules, isBuiltin, SourceMap } from 'node:module';
import { basename, dirname, extname, isAbsolute, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { invalidType } from '../host/host-modules.js';
import { isSourceOf } from '../modules/compile.js';
import { isPath } from '../modules/resolve.js';

export interface CommonJsModule {
  id: string;
  filename: string | null;
  path: string;
  exports: unknown;
  loaded: boolean;
  parent: Parent;
  children: CommonJsModule[];
  paths: string[];
  require(request: string): unknown;
  load(file: string): void;
  _compile(text: string, file: string): unknown;
}

type Parent = CommonJsModule | null | undefined;
type ResolveOptions = { readonly paths?: readonly string[] } | undefined;

interface ModuleClass {
  new (id?: string, parent?: Parent): CommonJsModule;
  readonly prototype: CommonJsModule;
  _cache: Record<string, CommonJsModule | undefined>;
  _extensions: Record<string, ((module: CommonJsModule, file: string) => void) | undefined>;
  _load(request: string, parent: Parent, isMain?: boolean): unknown;
  _resolveFilename(request: string, parent: Parent, isMain?: boolean, options?: ResolveOptions): string;
}

/** The work behind the replaceable steps. */
export interface ModuleSource {
  cwd(): string;
  /** Returns an absolute path or `node:name`. */
  resolve(request: string, parentFile: string): string;
  builtin(name: string): unknown;
  read(file: string): string;
  /** Evaluates the text, or else the file. */
  evaluate(module: CommonJsModule, file: string, text?: string): unknown;
  loadAddon(file: string): object;
}

/** The `Module` class of one process, and its `require` functions. */
export class CommonJs {
  readonly Module: ModuleClass;
  mainFile = '';
  main: CommonJsModule | undefined;
  /** Whether the process has any CommonJS module. Only such a module can be in sloppy mode. */
  hasModules = false;
  private readonly methods: Pick<CommonJsModule, 'require' | 'load' | '_compile'>;

  constructor(private readonly source: ModuleSource) {
    const Module = function Module(this: CommonJsModule, id = '', parent?: Parent): void {
      this.id = id;
      this.path = dirname(id);
      this.exports = {};
      this.filename = null;
      this.loaded = false;
      this.parent = parent;
      this.children = [];
      this.paths = [];
      parent?.children?.push(this);
    } as unknown as ModuleClass;
    this.Module = Module;
    this.methods = {
      require(this: CommonJsModule, request) {
        if (typeof request !== 'string') throw invalidType('id', 'string', request);
        if (request === '') throw invalidValue('id', 'a non-empty string', request);
        return Module._load(request, this, false);
      },
      load(this: CommonJsModule, file) {
        this.filename = file;
        (Module._extensions[extname(file)] ?? Module._extensions['.js']!)(this, file);
        this.loaded = true;
      },
      _compile(this: CommonJsModule, text, file) {
        // Most hooks change only a few files. The others may be cached, or be TypeScript.
        return source.evaluate(this, file, isSourceOf(file, text) ? undefined : text);
      },
    };
    Object.assign(Module.prototype, this.methods);
    Object.assign(Module, this.statics());
  }

  get isRequireHooked(): boolean {
    return this.Module.prototype.require !== this.methods.require;
  }

  newModule(file: string, parent: Parent = null): CommonJsModule {
    this.hasModules = true;
    const module = new this.Module(file, parent);
    module.filename = file;
    if (file === this.mainFile) this.main ??= Object.assign(module, { id: '.' });
    return module;
  }

  requireOf(module: CommonJsModule): NodeJS.Require {
    const { Module } = this;
    const require = (request: string): unknown => module.require(request);
    const find = (request: string, options?: ResolveOptions): string =>
      Module._resolveFilename(request, module, false, options);
    find.paths = (request: string) => lookupPaths(request, module);
    require.resolve = find;
    require.main = this.main;
    require.extensions = Module._extensions;
    require.cache = Module._cache;
    return require as unknown as NodeJS.Require;
  }

  createRequire(location: string | URL): NodeJS.Require {
    const path = String(location).startsWith('file:') ? fileURLToPath(location) : String(location);
    if (!isAbsolute(path)) throw invalidValue('filename', 'a file URL or an absolute path', path);
    const filename = /[\\/]$/.test(path) ? `${path}-` : path;
    return this.requireOf(Object.assign(new this.Module(filename), { filename }));
  }

  /** Returns the exports of a resolved file, which is evaluated unless it is in the cache. */
  loadFile(file: string, parent: Parent): unknown {
    const { _cache: cache } = this.Module;
    const cached = cache[file];
    if (cached !== undefined) return cached.exports;
    if (file.startsWith('node:') || isBuiltin(file)) return this.source.builtin(file.replace(/^node:/, ''));
    const module = (cache[file] = this.newModule(file, parent));
    try {
      module.load(file);
    } catch (error) {
      delete cache[file];
      throw error;
    }
    return module.exports;
  }

  private statics(): object {
    const { Module, source } = this;
    const extensions: ModuleClass['_extensions'] = {
      '.js': (module, file) =>
        module._compile === this.methods._compile
          ? source.evaluate(module, file)
          : module._compile(source.read(file), file),
      '.json': (module, file) => (module.exports = JSON.parse(source.read(file))),
      '.node': (module, file) => (module.exports = source.loadAddon(file)),
    };
    return {
      ...{ Module, builtinModules, isBuiltin, SourceMap, globalPaths: [], _pathCache: {} },
      _cache: Object.create(null) as object,
      _extensions: extensions,
      _load: (request: string, parent: Parent, isMain?: boolean) =>
        this.loadFile(Module._resolveFilename(request, parent, isMain), parent),
      _resolveFilename: (request: string, parent: Parent, _isMain?: boolean, options?: ResolveOptions) => {
        const found = this.resolve(request, parent, options);
        return found.startsWith('node:') && found.slice(5) === request && isBuiltin(request) ? request : found;
      },
      _nodeModulePaths: (folder: string) => nodeModulePaths(resolve(source.cwd(), folder)),
      _resolveLookupPaths: lookupPaths,
      wrap: (text: string) => `(function (exports, require, module, __filename, __dirname) { ${text}\n});`,
      createRequire: (location: string | URL) => this.createRequire(location),
      syncBuiltinESMExports: () => undefined,
      findSourceMap: () => undefined,
      enableCompileCache: () => ({ status: 3 }),
    };
  }

  private resolve(request: string, parent: Parent, options: ResolveOptions): string {
    const { source, Module } = this;
    const [folder, ...others] = options?.paths ?? [];
    const from = (folder === undefined && parent?.filename) || resolve(source.cwd(), folder ?? '', '-');
    try {
      return source.resolve(request, from);
    } catch (error) {
      if (others.length > 0) return this.resolve(request, parent, { paths: others });
      // The program may have registered more extensions, or added folders to `module.paths`.
      const candidates = isPath(request)
        ? Object.keys(Module._extensions).flatMap((extension) => [request + extension, `${request}/index${extension}`])
        : (parent?.paths ?? []).map((path) => join(path, request));
      for (const candidate of candidates) {
        try {
          return source.resolve(candidate, from);
        } catch {
          // Report the first error.
        }
      }
      throw error;
    }
  }
}

function invalidValue(name: string, expected: string, value: string): TypeError {
  const error = new TypeError(`The argument '${name}' must be ${expected}. Received '${value}'`);
  return Object.assign(error, { code: 'ERR_INVALID_ARG_VALUE' });
}

function lookupPaths(request: string, { path }: CommonJsModule): string[] | null {
  if (isBuiltin(request)) return null;
  return isPath(request) ? [path] : nodeModulePaths(path);
}

function nodeModulePaths(folder: string): string[] {
  const own = basename(folder) === 'node_modules' ? [] : [join(folder, 'node_modules')];
  return folder === dirname(folder) ? own : [...own, ...nodeModulePaths(dirname(folder))];
}
