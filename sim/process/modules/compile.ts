// Compiles each module once per thread. Every process then calls the compiled function to evaluate the module.
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { onHost } from '../globals.js';
import { reportCompile } from '../host/thread-control.js';
import { cacheOf, inputOf, saveCaches } from './disk-cache.js';
import { packageFolderOf } from './packages.js';
import { addUserFile, isPackageFile, loweringMaps, NO_SITE } from './source-places.js';
import { readSource, scriptOf, translateFile, translateText, withoutAwaits, type Translation } from './translate.js';
import { isTypeScript, projectOf } from './tsconfig.js';

export interface CompiledModule extends Pick<
  Translation,
  'format' | 'code' | 'requests' | 'localExports' | 'hasRequire' | 'hasTopLevelAwait'
> {
  /** Takes the five CommonJS variables, the tracer, the module's scope and `firstSite`. */
  readonly run: (...parameters: unknown[]) => unknown;
  readonly firstSite: number;
  readonly isPackage: boolean;
}

interface Cached {
  /** What the translation depends on, apart from files. */
  readonly settings: string;
  readonly translation: Translation;
  readonly bytecode: Buffer;
}

const TEXTS_MAX = 5000;

const files = new Map<string, CompiledModule>();
const texts = new Map<string, CompiledModule>();
const sources = new Map<string, string>();
const pendingEntries: (() => void)[] = [];

/**
 * @param isLowered Whether the module must have no native `await`.
 * @throws SyntaxError with the file and line.
 */
export function compileFile(file: string, isLowered: boolean): CompiledModule {
  const key = isLowered ? `lowered ${file}` : file;
  let module = files.get(key);
  if (module === undefined) {
    const startedMs = performance.now();
    files.set(key, (module = compileCached(file, key, isLowered)));
    reportCompile(performance.now() - startedMs);
  }
  return module;
}

/** Compiles JavaScript that the program has produced, such as the result of a `require` hook. */
export function compileText(file: string, text: string, isLowered: boolean): CompiledModule {
  const key = `${isLowered} ${file}\0${text}`;
  if (!texts.has(key)) {
    if (texts.size === TEXTS_MAX) texts.clear();
    const translation = onHost(() => variant(file, translateText(file, text, false), isLowered));
    texts.set(key, toModule(file, translation, scriptOf(translation.code, file).runInThisContext()));
  }
  return texts.get(key)!;
}

/** Returns a copy of an ES module that reads some of its imports or free variables from an object's properties. */
export function withVariables(file: string, module: CompiledModule, variables: object): CompiledModule {
  const imports = module.requests.flatMap((request) => request.variables).filter((name) => name in variables);
  const inner = imports.reduce((text, name) => text.replace(`let ${name};`, ''), module.code);
  const code = `(function(){with(this)return${inner}\n})`;
  const create = scriptOf(code, file).runInThisContext() as (this: object) => CompiledModule['run'];
  return { ...module, code, run: create.call(variables) };
}

export function sourceOf(file: string): string {
  if (!sources.has(file)) sources.set(file, readSource(file));
  return sources.get(file)!;
}

export function isSourceOf(file: string, text: string): boolean {
  return sources.get(file) === text;
}

/** Call this after a run. V8 compiles a function when it is first called, so the bytecode is more complete by then. */
export function saveCompiledModules(): void {
  for (const addEntry of pendingEntries.splice(0)) addEntry();
  saveCaches();
}

function variant(file: string, translation: Translation, isLowered: boolean): Translation {
  return isLowered ? withoutAwaits(file, translation) : translation;
}

function compileCached(file: string, key: string, isLowered: boolean): CompiledModule {
  const cache = cacheOf(file);
  const input = inputOf(file);
  const options = isTypeScript(file) ? JSON.stringify(projectOf(file)?.options) : '';
  const settings = `${isPackageFile(file)} ${packageFolderOf(file)} ${options}`;
  const found = cache.get<Cached>(key);
  const cached = found?.settings === settings ? found : undefined;
  const translation = cached?.translation ?? onHost(() => variant(file, translateFile(file), isLowered));
  const script = scriptOf(translation.code, file, cached?.bytecode);
  if (script.cachedDataRejected !== false && cache.isOnDisk) {
    const inputs = [input, inputOf(join(packageFolderOf(file), 'package.json')), ...translation.inputs];
    pendingEntries.push(() => cache.set(key, inputs, { settings, translation, bytecode: script.createCachedData() }));
  }
  return toModule(file, translation, script.runInThisContext());
}

function toModule(file: string, translation: Translation, run: unknown): CompiledModule {
  const { format, code, requests, localExports, hasRequire, hasTopLevelAwait, places, loweringMap } = translation;
  if (loweringMap !== undefined) loweringMaps.set(file, loweringMap);
  const firstSite = places === undefined ? NO_SITE : addUserFile(file, places);
  return {
    format,
    code,
    requests,
    localExports,
    hasRequire,
    hasTopLevelAwait,
    run: run as CompiledModule['run'],
    firstSite,
    isPackage: places === undefined,
  };
}
