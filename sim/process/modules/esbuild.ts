import { createRequire } from 'node:module';
import type * as Esbuild from 'esbuild';
import type { Transpiled } from './project-compiler.js';
import { shortPath } from './source-places.js';

/** Stays set if a timeout terminates a call of esbuild, because that skips `finally`. */
let isBuilding = false;

export function stripTypes(file: string): Transpiled {
  // Unlike `transformSync`, a build reads the project's tsconfig.json, which configures decorators and class fields.
  return build(file, { entryPoints: [file] });
}

/** Turns the async functions of a script into generators that use `then`. */
export function lowerAwaits(file: string, contents: string): Transpiled {
  return build(file, { stdin: { contents }, tsconfigRaw: {}, supported: { 'async-await': false } });
}

function build(file: string, options: Esbuild.BuildOptions): Transpiled {
  const { buildSync, stop } = createRequire(import.meta.url)('esbuild') as typeof Esbuild;
  // The response to the terminated call would be taken for the response to this one.
  if (isBuilding) void stop();
  isBuilding = true;
  try {
    const { outputFiles } = buildSync({
      ...options,
      outfile: `${file}.js`,
      write: false,
      sourcemap: 'external',
      sourcesContent: false,
      target: `node${process.versions.node}`,
      logLevel: 'silent',
    });
    const textOf = (ending: string): string => outputFiles.find(({ path }) => path.endsWith(ending))!.text;
    return { source: textOf('.js').replace(/^#!/, '//'), sourceMap: textOf('.map'), inputs: [] };
  } catch (error) {
    const [first] = (error as Partial<Esbuild.BuildFailure>).errors ?? [];
    throw first === undefined
      ? error
      : new SyntaxError(`${shortPath(file)}:${first.location?.line ?? 1}: ${first.text}`);
  } finally {
    isBuilding = false;
  }
}
