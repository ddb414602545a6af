import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import type * as GetTsconfig from 'get-tsconfig';
import { onHost } from '../globals.js';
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

/** Whether a TypeScript file's tsconfig.json leaves its `import` statements to Node, and not to a bundler. */
export function keepsImportsForNode(file: string): boolean {
  const { module = '', moduleResolution = '' } = projectOf(file)?.options ?? {};
  return /^(node|es)/i.test(module) && /^node/i.test(moduleResolution);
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
