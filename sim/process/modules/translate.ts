// Turns a module's source into the source of a function. The result is plain data, so that it can be cached on disk.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { extname } from 'node:path';
import { Script } from 'node:vm';
import type * as Acorn from 'acorn';
import { awaitsOutsideFunctions } from './checks.js';
import type { Input } from './disk-cache.js';
import { Edits } from './edits.js';
import { rewriteEsModule, type LocalExports, type ModuleRequest } from './es-syntax.js';
import { lowerAwaits, stripTypes } from './esbuild.js';
import { FIRST_SITE, instrument, needsInstrumentation, SCOPE, TRACER } from './instrument.js';
import { isInModulePackage } from './packages.js';
import { compileWithProject, type Transpiled } from './project-compiler.js';
import { isPackageFile, shortPath, SiteCollector, type FilePlaces } from './source-places.js';
import { isTypeScript, projectOf } from './tsconfig.js';
import { moduleText } from './module-text.js';

const HEADER = `(function(exports,require,module,__filename,__dirname,${TRACER},${SCOPE},${FIRST_SITE}){`;
/** An ES module does not have the variables of CommonJS. Both headers have the same length. */
const ES_HEADER = HEADER.replaceAll(
  /\b(exports|require|module|__filename|__dirname)\b/g,
  (name) => `$o${name.slice(2)}`,
);
const FOOTER = '\n})';
const DECORATOR = /(^|[(,{;])\s*@[A-Za-z_$]/m;

export interface Translation {
  readonly format: 'commonjs' | 'module';
  /** A function expression. For an ES module, the function returns the function that evaluates the module. */
  readonly code: string;
  readonly requests: readonly ModuleRequest[];
  readonly localExports: LocalExports;
  /** Whether the module can use `require` and `__dirname`. So can TypeScript that `tsc` would compile to CommonJS. */
  readonly hasRequire: boolean;
  readonly hasTopLevelAwait: boolean;
  /** Set for the user's own modules. */
  readonly places: FilePlaces | undefined;
  /** The other files that the result depends on. */
  readonly inputs: readonly Input[];
  /** Set by `withoutAwaits`. */
  readonly loweringMap?: string;
}

export function readSource(file: string): string {
  return moduleText(readFileSync(file));
}

export function scriptOf(code: string, file: string, cachedData?: Buffer): Script {
  return new Script(code, { filename: file, columnOffset: -HEADER.length, cachedData });
}

/** @throws SyntaxError with the file and line. */
export function translateFile(file: string): Translation {
  const text = readSource(file);
  const extension = extname(file);
  const isModule = extension.startsWith('.m') || (!extension.startsWith('.c') && isInModulePackage(file));
  if (!isTypeScript(file)) return translateText(file, text, isModule);
  // This comes first in any case, because `tsc` also produces output for a file with syntax errors.
  const stripped = stripTypes(file);
  const project = projectOf(file);
  if (project?.options.emitDecoratorMetadata === true) {
    try {
      const compiled = compileWithProject(file, project);
      const isCommonJs = compiled.source.includes('Object.defineProperty(exports, "__esModule"');
      return translateText(file, text, isCommonJs ? 'never' : isModule, compiled);
    } catch (error) {
      // A test's client may use a top-level await or `import.meta`, although the project compiles to CommonJS.
      if (DECORATOR.test(text)) throw error;
    }
  }
  return translateText(file, text, isModule, stripped);
}

/** @param isModule If false, the text is still an ES module if it is not valid CommonJS, as in Node. */
export function translateText(
  file: string,
  text: string,
  isModule: boolean | 'never',
  compiled?: Transpiled,
): Translation {
  const source = compiled?.source ?? text.replace(/^#!/, '//');
  const translateAs = (format: Translation['format']): Translation => {
    const edits = new Edits(source);
    const sites = isPackageFile(file) ? undefined : new SiteCollector(file, text, edits, compiled?.sourceMap);
    const program = format === 'module' ? parse(source, file, format) : undefined;
    const { body, requests, localExports } =
      program !== undefined
        ? rewriteEsModule(program, edits, sites)
        : { body: instrumentCommonJs(file, edits, sites), requests: [], localExports: new Map() };
    const hasRequire = format === 'commonjs' || (isModule !== true && isTypeScript(file));
    const code = `${hasRequire ? HEADER : ES_HEADER}${body}${FOOTER}${sites?.debuggerComment() ?? ''}`;
    // This finds syntax errors. V8 reuses the work when the same code is compiled again.
    scriptOf(code, file);
    return {
      format,
      code,
      requests,
      localExports,
      hasRequire,
      hasTopLevelAwait: program !== undefined && awaitsOutsideFunctions(program),
      places: sites?.placesIn(body),
      inputs: compiled?.inputs ?? [],
    };
  };
  if (isModule === true) return translateAs('module');
  try {
    return translateAs('commonjs');
  } catch (commonJsError) {
    if (isModule === 'never' || file.endsWith('.cjs')) throw commonJsError;
    try {
      return translateAs('module');
    } catch (error) {
      throw /^\s*(import|export)\b/m.test(source) ? error : commonJsError;
    }
  }
}

/** Prepares a module for a thread with a `PromiseQueue`. */
export function withoutAwaits(file: string, translation: Translation): Translation {
  const { code } = translation;
  // Every ES module has one `await` of its imports, which it rarely reaches. A package is not worth changing for that.
  const ownCode = translation.places === undefined ? code.replace(`await ${SCOPE}`, '') : code;
  if (!/\bawait\b/.test(ownCode)) return translation;
  const { source, sourceMap } = lowerAwaits(file, `return ${code.slice(0, code.lastIndexOf(FOOTER))}${FOOTER}`);
  // esbuild adds helpers, which must not become globals.
  return { ...translation, code: `(()=>{${source}})()`, loweringMap: sourceMap };
}

function instrumentCommonJs(file: string, edits: Edits, sites: SiteCollector | undefined): string {
  // Most files of a package need no change, and parsing them would double the time to start.
  if (sites !== undefined || needsInstrumentation(edits.source))
    instrument(parse(edits.source, file, 'commonjs'), edits, sites, new Set());
  return edits.apply();
}

export function parse(source: string, file: string, sourceType: Translation['format']): Acorn.Program {
  const acorn = createRequire(import.meta.url)('acorn') as typeof Acorn;
  try {
    return acorn.parse(source, { ecmaVersion: 'latest', sourceType, locations: !isPackageFile(file) });
  } catch (error) {
    const { message, loc } = error as SyntaxError & { loc?: { line: number } };
    throw new SyntaxError(`${shortPath(file)}:${loc?.line ?? 1}: ${message.replace(/ \(\d+:\d+\)$/, '')}`);
  }
}
