import { readFileSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { orUndefined } from '../../runtime/assert.js';

const SCRIPT_NAME = /["'`]([^"'`\n]+\.(?:[cm]?[jt]s|tsx))["'`]/g;

/**
 * Finds the files that a scenario's processes run, without running the scenario. These are the scripts that its sources
 * name in a string, and the local files that those scripts import. A path that is computed at run time is missed.
 */
export async function processFiles(sources: readonly string[]): Promise<readonly string[]> {
  const texts = sources.map((source) => readFileSync(source, 'utf8'));
  if (!texts.some((text) => /nodeProcess|simulateServers|handlerScenario/.test(text))) return [];
  const named = texts.flatMap((text, index) =>
    [...text.matchAll(SCRIPT_NAME)].flatMap(([, name]) => findScript(resolve(dirname(sources[index]!), name!))),
  );
  const mains = [...new Set(named)].filter((file) => !sources.includes(file));
  return (await Promise.all(mains.map(withImports))).flat();
}

/** A TypeScript file may be named as it would be after compilation. */
function findScript(path: string): readonly string[] {
  const candidates = [path, path.replace(/\.([cm]?)js$/, '.$1ts')];
  return candidates.filter(isFile).slice(0, 1);
}

function isFile(path: string): boolean {
  return orUndefined(() => statSync(path).isFile()) === true;
}

async function withImports(main: string): Promise<readonly string[]> {
  const { build } = await import('esbuild');
  const folder = dirname(main);
  try {
    const { metafile } = await build({
      entryPoints: [main],
      absWorkingDir: folder,
      bundle: true,
      write: false,
      metafile: true,
      packages: 'external',
      platform: 'node',
      format: 'esm',
      logLevel: 'silent',
    });
    return Object.keys(metafile.inputs)
      .map((name) => resolve(folder, name))
      .filter(isFile);
  } catch {
    // The run reports a broken program, with a better message.
    return [main];
  }
}
