import { createRequire } from 'node:module';
import { dirname, normalize, parse, sep } from 'node:path';
import type * as GetTsconfig from 'get-tsconfig';
import { onHost } from '../globals.js';
import { manifestOf } from './packages.js';
import { warnOnce } from './warnings.js';

/** A tsconfig.json, merged with the files that it extends. */
export interface Project {
  readonly configFile: string;
  readonly options: NonNullable<GetTsconfig.TsConfigJson['compilerOptions']>;
  /** Returns the paths that `paths` and `baseUrl` offer for a request. */
  readonly paths: ((request: string) => readonly string[]) | undefined;
}

const projects = new Map<string, Project | undefined>();
const reads = new Map<string, unknown>();

export function isTypeScript(file: string): boolean {
  return /\.([cm]?ts|tsx)$/.test(file);
}

/** Reads the closest tsconfig.json above a file. */
export function projectOf(file: string): Project | undefined {
  const folder = dirname(file);
  if (!projects.has(folder))
    projects.set(
      folder,
      onHost(() => read(folder)),
    );
  return projects.get(folder);
}

/**
 * How a project runs its TypeScript. With `node`, Node gets the imports as they are written. A `compiler` may rewrite
 * their paths, and leaves the linking to Node.
 */
export type Runner = 'node' | 'tsx' | 'compiler' | 'bundler' | 'unknown';

const BUNDLER =
  /\b(bun|deno|esbuild|jiti|ncc|next|nx|parcel|pkgroll|rolldown|rollup|rspack|tsdown|tsup|unbuild|vite|webpack)\b/;
/** Many starters have imports that work only with their development script. */
const LOADER = /(^|[ ="'])(tsx|ts-node|nodemon|vite-node|bun)\b/;
/** These scripts may reach the main module through a wrapper or a configuration file. */
const SERVER_SCRIPT = /^((start|dev|develop|serve|server|watch|debug|local)([:_-]|$))+$/;
const NODEMON_WITHOUT_LOADER = /\bnodemon( (-w|--watch) \S+)* [\w./-]+\.[cm]?js\s*$/;
const PLAIN_BUILD_STEP = /^\s*(tsc|rm|rimraf|cp|prisma)( [^;|&]*)?$/;
const PLAIN_START =
  /^(?:NODE_ENV=\w+ )?node(?: --(?:env-file\S+|enable-source-maps|watch|experimental-\w+-types))* ([\w./-]+)$/;

/** Reads the scripts in the package.json of a main module. */
export function runnerOf(mainFile: string): Runner {
  const { scripts } = manifestOf(mainFile);
  const { start = '', dev = '', build = '', postbuild } = scripts ?? {};
  const entry = PLAIN_START.exec(start)?.[1] ?? '';
  const isPlainBuild = postbuild === undefined && build.split('&&').every((step) => PLAIN_BUILD_STEP.test(step));
  // Another main module, such as a fake service, never runs in production.
  if (parse(entry).name === parse(mainFile).name && (isTypeScript(entry) || isPlainBuild))
    return Object.entries(scripts ?? {}).some(([name, script]) => mayLoad(name, script, mainFile))
      ? 'compiler'
      : 'node';
  if (/(^|[ =])tsx\b/.test(start || (build ? '' : dev))) return 'tsx';
  if (/\bts-node\b/.test(start)) return 'compiler';
  if (BUNDLER.test(Object.values(scripts ?? {}).join())) return 'bundler';
  return isPlainBuild ? 'compiler' : 'unknown';
}

/** Whether a script may run the main module through a TypeScript loader. */
function mayLoad(name: string, script: string, mainFile: string): boolean {
  const { ext } = parse(mainFile);
  const isMain = (word: string): boolean =>
    ['', ext, `/index${ext}`].some((suffix) => mainFile.endsWith(sep + normalize(word + suffix)));
  return script.split(/&&|;/).some((command, index, { length }) => {
    if (!LOADER.test(command) || NODEMON_WITHOUT_LOADER.test(command)) return false;
    if (SERVER_SCRIPT.test(name) && index === length - 1) return true;
    return /\bnodemon( --config \S+)?\s*$/.test(command) || command.match(/[^\s"']+/g)!.some(isMain);
  });
}

/** Whether Node links a file's imports in production. In a file that compiles to CommonJS, that concerns only `import()`. */
export function keepsImportsForNode(file: string, runner: Runner, isCommonJs: boolean): boolean {
  if (runner === 'tsx') return true;
  const { module = '', moduleResolution = '' } = projectOf(file)?.options ?? {};
  if (isCommonJs) return runner !== 'bundler' && /^node/i.test(module);
  if (/^(node|es)/i.test(module) && /^node/i.test(moduleResolution)) return true;
  return runner === 'unknown' ? projectOf(file) === undefined : runner !== 'bundler';
}

function read(folder: string): Project | undefined {
  const { getTsconfig, createPathsMatcher } = createRequire(import.meta.url)('get-tsconfig') as typeof GetTsconfig;
  try {
    const found = getTsconfig(folder, 'tsconfig.json', reads);
    if (found === null) return undefined;
    const paths = createPathsMatcher(found) ?? undefined;
    return { configFile: found.path, options: found.config.compilerOptions ?? {}, paths };
  } catch (error) {
    // esbuild can still compile the files, for example if only the base of the configuration is missing.
    warnOnce(
      `ignoring paths and emitDecoratorMetadata, because a tsconfig.json cannot be read: ${(error as Error).message}`,
    );
    return undefined;
  }
}
