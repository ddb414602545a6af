// Node checks a whole graph of ES modules before it evaluates any of them. This file makes the same checks.
import { createRequire, isBuiltin } from 'node:module';
import { extname } from 'node:path';
import { hostModule } from '../host/host-modules.js';
import { onHost } from '../globals.js';
import type { CompiledModule } from './compile.js';
import { cacheOf, inputOf } from './disk-cache.js';
import { NAMESPACE, type ModuleRequest } from './es-syntax.js';
import { isPath, resolveModule } from './resolve.js';
import { isPackageFile, shortPath } from './source-places.js';
import { readSource } from './translate.js';
import { isTypeScript } from './tsconfig.js';

/** How one process finds its modules. */
export interface ModuleGraph {
  resolve(specifier: string, parentFile: string): string;
  compile(file: string): CompiledModule;
  /** Whether Node itself would load the file, without a compiler or a test runner that allows more. */
  isStrict(file: string): boolean;
}

/** The variable behind an export. */
interface Binding {
  readonly file: string;
  readonly name: string;
  readonly variable: string;
  readonly isLexical: boolean;
}

interface ResolvedImport {
  readonly variable: string;
  readonly binding: Binding;
  /** The modules that were searched for the binding. */
  readonly path: readonly string[];
}

type LexedExports = Readonly<Record<'exports' | 'reexports', readonly string[]>>;

/** The files whose graphs have passed, each with the result of `importsOf` once that is known. */
type Linked = Map<string, readonly ResolvedImport[] | undefined>;

/** `unknown` stands for an export that can only be checked after its module has run. */
type Resolution = Binding | 'missing' | 'ambiguous' | 'unknown';

/** Loading these modules would change the host or print a warning. */
const UNINSPECTED_BUILTIN = /^(domain|repl|wasi|trace_events|punycode|sys|_.*)$/;
const SETTINGS_MAX = 100;

const detectedNames = new Map<string, Set<string>>();
/** By the options that affect resolution. */
const linkedBySettings = new Map<string, Linked>();

export class Linker {
  private readonly linked: Linked;

  constructor(
    private readonly graph: ModuleGraph,
    settings: string,
  ) {
    if (linkedBySettings.size === SETTINGS_MAX) linkedBySettings.clear();
    this.linked = linkedBySettings.get(settings) ?? (new Map() as Linked);
    linkedBySettings.set(settings, this.linked);
  }

  /** @throws The error with which Node would refuse to evaluate the module. */
  link(root: string): void {
    if (this.linked.has(root)) return;
    const files = new Set([root]);
    for (const file of files) {
      if (this.linked.has(file)) continue;
      for (const request of this.esModule(file)?.requests ?? []) files.add(this.checkRequest(request, file));
    }
    for (const file of files) this.linked.set(file, this.linked.get(file));
  }

  /** Links the imports of a compiled module that Node loads. tsx also allows named imports from JSON. */
  linkCompiled(file: string, requests: readonly ModuleRequest[], isVerbatim: boolean): void {
    for (const request of requests) {
      if (isVerbatim) this.checkVerbatim(request.specifier, request.attributes, file);
      if (isVerbatim || isCode(this.graph.resolve(request.specifier, file))) this.checkRequest(request, file);
    }
  }

  /** Checks an import of TypeScript that reaches Node as it is written. */
  checkVerbatim(specifier: string, attributes: ModuleRequest['attributes'], parentFile: string): void {
    const file = this.graph.resolve(specifier, parentFile);
    try {
      // Other specifiers may name the output of a build that has not run.
      if (isPath(specifier) || /^[@~]\//.test(specifier) || (isPackageFile(file) && this.graph.isStrict(file)))
        resolveModule('import', specifier, parentFile.replace(/tsx?$/, 'js'));
    } catch (error) {
      const { message, code } = error as NodeJS.ErrnoException;
      const remedy = 'the start script runs Node without a loader, so give the path of a file with its extension';
      throw Object.assign(new Error(`${message}; ${remedy}`), { code });
    }
    if (!isTypeScript(file)) this.requireFormat(file, attributes, parentFile);
  }

  /** The imports of a linked module that an import cycle in the user's own modules could leave uninitialised. */
  importsOf(parentFile: string): readonly ResolvedImport[] {
    const resolve = ({ specifier, imported, variables }: ModuleRequest): readonly ResolvedImport[] => {
      const file = this.graph.resolve(specifier, parentFile);
      return (isPackageFile(file) ? [] : imported).flatMap((name, index) => {
        const visited = new Set<string>();
        const binding = this.resolveExport(file, name, visited);
        if (typeof binding === 'string' || binding.name === NAMESPACE) return [];
        if (binding.file === file && !binding.isLexical) return [];
        const path = [binding.file, ...[...visited].map((key) => key.split('\0')[0]!)];
        return [{ variable: variables[index]!, binding, path }];
      });
    };
    const imports = this.linked.get(parentFile) ?? this.graph.compile(parentFile).requests.flatMap(resolve);
    this.linked.set(parentFile, imports);
    return imports;
  }

  /** Checks the extension of an imported file against the import's attributes. */
  checkFormat(file: string, attributes: ModuleRequest['attributes'], parentFile: string): void {
    if (this.graph.isStrict(parentFile) && this.graph.isStrict(file)) this.requireFormat(file, attributes, parentFile);
  }

  private requireFormat(file: string, attributes: ModuleRequest['attributes'], parentFile: string): void {
    const fail = (code: string, problem: string): never => {
      throw Object.assign(new TypeError(`${shortPath(parentFile)} imports ${shortPath(file)}, ${problem}`), { code });
    };
    const [{ type, ...others }, extension] = [attributes, extname(file)];
    if (!/^(\.[cm]?js|\.json|)$/.test(extension))
      fail('ERR_UNKNOWN_FILE_EXTENSION', `but Node cannot import the file extension "${extension}"`);
    for (const key of Object.keys(others))
      fail('ERR_IMPORT_ATTRIBUTE_UNSUPPORTED', `with the unknown attribute ${key}`);
    if (type !== undefined && type !== 'json')
      fail('ERR_IMPORT_ATTRIBUTE_UNSUPPORTED', `with the unknown type "${type}"`);
    if (extension === '.json' && type === undefined)
      fail('ERR_IMPORT_ATTRIBUTE_MISSING', "which needs `with { type: 'json' }`");
    if (extension !== '.json' && type !== undefined)
      fail('ERR_IMPORT_ATTRIBUTE_TYPE_INCOMPATIBLE', 'which is not JSON');
  }

  /** Follows re-exports to the module that defines an export. */
  private resolveExport(file: string, name: string, visited = new Set<string>()): Resolution {
    const own = { file, name, variable: name, isLexical: false };
    if (name === NAMESPACE) return own;
    if (!this.graph.isStrict(file)) return 'unknown';
    if (file.startsWith('node:')) return mayBuiltinExport(file.slice('node:'.length), name) ? 'unknown' : 'missing';
    const module = this.esModule(file);
    if (module === undefined) return name === 'default' || commonJsNames(file).has(name) ? own : 'missing';
    const local = module.localExports.get(name);
    if (local !== undefined) return { ...own, ...local };
    if (visited.has(`${file}\0${name}`)) return 'missing';
    visited.add(`${file}\0${name}`);
    const follow = ({ specifier }: ModuleRequest, source: string): Resolution =>
      this.resolveExport(this.graph.resolve(specifier, file), source, visited);
    for (const request of module.requests) {
      const source = request.reexported.find(([exported]) => exported === name)?.[1];
      if (source !== undefined) return follow(request, source);
    }
    const stars = name === 'default' ? [] : module.requests.filter(({ reexportsAll }) => reexportsAll);
    return stars.map((request) => follow(request, name)).reduce(merge, 'missing');
  }

  /** Returns the imported file. */
  private checkRequest({ specifier, imported, reexported, attributes }: ModuleRequest, parentFile: string): string {
    const file = this.graph.resolve(specifier, parentFile);
    this.checkFormat(file, attributes, parentFile);
    for (const name of [...imported, ...reexported.map(([, source]) => source)]) {
      const found = this.resolveExport(file, name);
      if (found !== 'missing' && found !== 'ambiguous') continue;
      const problem = found === 'ambiguous' ? 'gets that name from more than one `export *`' : 'has no such export';
      const isObject = !file.startsWith('node:') && this.esModule(file) === undefined;
      const remedy = isObject ? ` that Node can detect; import the default export and read ${name} from it` : '';
      throw new SyntaxError(`${shortPath(parentFile)} imports ${name} from ${specifier}, which ${problem}${remedy}`);
    }
    return file;
  }

  private esModule(file: string): CompiledModule | undefined {
    const compiled = isCode(file) && this.graph.isStrict(file) ? this.graph.compile(file) : undefined;
    return compiled?.format === 'module' ? compiled : undefined;
  }
}

export function isCode(file: string): boolean {
  return !/^node:|\.(node|json)$/.test(file);
}

function merge(first: Resolution, second: Resolution): Resolution {
  if (first === 'missing' || second === 'ambiguous') return second;
  if (typeof first === 'string' || typeof second === 'string') return first;
  return first.file === second.file && first.variable === second.variable ? first : 'ambiguous';
}

function mayBuiltinExport(module: string, name: string): boolean {
  if (name === 'default' || !isBuiltin(module) || UNINSPECTED_BUILTIN.test(module)) return true;
  return Object.hasOwn(hostModule(module), name);
}

/** The named exports that Node detects in a CommonJS or JSON file, with the lexer that Node uses. */
export function commonJsNames(file: string): ReadonlySet<string> {
  if (detectedNames.has(file)) return detectedNames.get(file)!;
  const { exports, reexports } = isCode(file) ? onHost(() => lex(file)) : { exports: [], reexports: [] };
  const names = new Set(exports);
  if (isCode(file)) names.add('module.exports');
  detectedNames.set(file, names);
  for (const request of reexports) {
    try {
      const found = resolveModule('require', request, file);
      if (!isBuiltin(found) && !isTypeScript(found)) for (const name of commonJsNames(found)) names.add(name);
    } catch {
      // Node also skips a module that it cannot find.
    }
  }
  return names;
}

function lex(file: string): LexedExports {
  const [cache, key] = [cacheOf(file), `exports ${file}`];
  let found = cache.get<LexedExports>(key);
  if (found !== undefined) return found;
  const { parse } = createRequire(import.meta.url)('cjs-module-lexer') as { parse: (source: string) => LexedExports };
  try {
    found = parse(readSource(file));
  } catch {
    found = { exports: [], reexports: [] };
  }
  cache.set(key, [inputOf(file)], found);
  return found;
}
