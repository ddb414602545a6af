// Compiles each module once per thread. Every process then calls the compiled function to evaluate the module.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { extname } from 'node:path';
import { compileFunction } from 'node:vm';
import { parse, type Program } from 'acorn';
import type * as Esbuild from 'esbuild';
import { onHost } from '../globals.js';
import { reportCompile } from '../tracing/thread-control.js';
import { Edits } from './edits.js';
import { rewriteEsModule, type ModuleRequest } from './es-syntax.js';
import { instrument, SCOPE, TRACER } from './instrument.js';
import { isInModulePackage, isTypeScript } from './resolve.js';
import { addUserFile, isPackageFile, shortPath } from './source-places.js';

const PARAMETERS = ['exports', 'require', 'module', '__filename', '__dirname', TRACER, SCOPE];

/** Takes `PARAMETERS`. For an ES module, it returns the function that evaluates the module. */
export type ModuleFunction = (...parameters: unknown[]) => unknown;

export type CompiledModule =
  | { readonly format: 'json'; readonly text: string }
  | { readonly format: 'commonjs'; readonly run: ModuleFunction }
  | {
      readonly format: 'module';
      readonly run: ModuleFunction;
      readonly requests: readonly ModuleRequest[];
      /** True for TypeScript that `tsc` would compile to CommonJS. Such a module can use `require` and `__dirname`. */
      readonly hasRequire: boolean;
    };

const compiled = new Map<string, CompiledModule>();
/** Stays set if a timeout terminates a call of esbuild, because that skips `finally`. */
let isBuilding = false;

/** @throws SyntaxError with the file and line. */
export function compileModule(file: string): CompiledModule {
  let module = compiled.get(file);
  if (module === undefined) {
    module = onHost(() => timed(() => compile(file)));
    compiled.set(file, module);
  }
  return module;
}

function timed(work: () => CompiledModule): CompiledModule {
  const startedMs = performance.now();
  const module = work();
  reportCompile(performance.now() - startedMs);
  return module;
}

function compile(file: string): CompiledModule {
  const extension = extname(file);
  if (extension === '.json') return { format: 'json', text: readSource(file) };
  const text = readSource(file);
  const stripped = isTypeScript(file) ? stripTypes(file) : undefined;
  const source = stripped?.source ?? text;
  const footer = isPackageFile(file) ? '' : addUserFile(file, text, stripped);
  const isModule = extension.startsWith('.m') || (!extension.startsWith('.c') && isInModulePackage(file));
  let commonJsError: unknown;
  if (!isModule) {
    try {
      return { format: 'commonjs', run: toFunction(instrumentCommonJs(source, file) + footer, file) };
    } catch (error) {
      // Like Node, treat a file of unknown type as an ES module if it is not valid CommonJS.
      if (extension === '.cjs') throw error;
      commonJsError = error;
    }
  }
  try {
    const { body, requests } = rewriteEsModule(parseSource(source, file, 'module'), new Edits(source), file);
    const hasRequire = !isModule && isTypeScript(file);
    return { format: 'module', run: toFunction(body + footer, file), requests, hasRequire };
  } catch (error) {
    throw /^\s*(import|export)\b/m.test(source) ? error : (commonJsError ?? error);
  }
}

function readSource(file: string): string {
  return readFileSync(file, 'utf8')
    .replace(/^\uFEFF/, '')
    .replace(/^#!/, '//');
}

function instrumentCommonJs(source: string, file: string): string {
  // Most files of a package need no change, and parsing them would double the time to start.
  if (isPackageFile(file) && !/\bawait\b|(?<![{|<] ?)\bimport\s*\(/.test(source)) return source;
  const edits = new Edits(source);
  instrument(parseSource(source, file, 'commonjs'), edits, file, new Set());
  return edits.apply();
}

function parseSource(source: string, file: string, sourceType: 'module' | 'commonjs'): Program {
  try {
    return parse(source, { ecmaVersion: 'latest', sourceType, locations: !isPackageFile(file) });
  } catch (error) {
    const { message, loc } = error as SyntaxError & { loc?: { line: number } };
    throw new SyntaxError(`${shortPath(file)}:${loc?.line ?? 1}: ${message.replace(/ \(\d+:\d+\)$/, '')}`);
  }
}

function toFunction(body: string, file: string): ModuleFunction {
  return compileFunction(body, PARAMETERS, { filename: file }) as ModuleFunction;
}

function stripTypes(file: string): { readonly source: string; readonly sourceMap: string } {
  const { buildSync, stop } = createRequire(import.meta.url)('esbuild') as typeof Esbuild;
  // The response to the terminated call would be taken for the response to this one.
  if (isBuilding) void stop();
  isBuilding = true;
  try {
    // Unlike `transformSync`, a build reads the project's tsconfig.json, which configures decorators and class fields.
    const { outputFiles } = buildSync({
      entryPoints: [file],
      outfile: `${file}.js`,
      write: false,
      sourcemap: 'external',
      target: `node${process.versions.node}`,
      logLevel: 'silent',
    });
    const textOf = (ending: string): string => outputFiles.find(({ path }) => path.endsWith(ending))!.text;
    return { source: textOf('.js').replace(/^#!/, '//'), sourceMap: textOf('.map') };
  } catch (error) {
    const [first] = (error as Partial<Esbuild.BuildFailure>).errors ?? [];
    throw first === undefined
      ? error
      : new SyntaxError(`${shortPath(file)}:${first.location?.line ?? 1}: ${first.text}`);
  } finally {
    isBuilding = false;
  }
}
