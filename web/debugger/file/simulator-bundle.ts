import { existsSync, readFileSync } from 'node:fs';
import { createRequire, isBuiltin, SourceMap, type SourceMapPayload } from 'node:module';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { build, type Plugin } from 'esbuild';
import { BadInputError } from '../../../sim/artifact/bad-input.js';
import { isTestExport, TEST_ENTRY, testFilePlugin } from '../../../sim/loading/test-file.js';
import { PACKAGE_ROOT } from './package-root.js';
import type { SimulatorBundle } from './page-data.js';

const require = createRequire(import.meta.url);

/**
 * Bundles the simulator and a scenario for the browser. `nodeModules` lists the imported Node built-ins, whose
 * functions throw in the browser.
 * @throws BadInputError if the scenario cannot be bundled.
 */
export async function bundleSimulator(
  file: string,
  exportName: string,
): Promise<{ readonly bundle: SimulatorBundle; readonly nodeModules: readonly string[] }> {
  const folder = dirname(file);
  const nodeModules = new Set<string>();
  const isTest = isTestExport(exportName);
  const contents = `import { ${JSON.stringify(exportName)} as scenario } from ${JSON.stringify(isTest ? TEST_ENTRY : file)};
    import { serve } from ${JSON.stringify(join(PACKAGE_ROOT, 'dist/web/debugger/replay/worker.js'))};
    serve(scenario, self);`;
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: folder },
    absWorkingDir: folder,
    outfile: 'simulator.js',
    bundle: true,
    write: false,
    sourcemap: 'external',
    platform: 'browser',
    target: 'es2025',
    logLevel: 'silent',
    // A file:// page cannot start a module worker. The async wrapper allows top-level await in the scenario.
    format: 'esm',
    banner: { js: '(async () => { "use strict";' },
    footer: { js: '})().catch((error) => postMessage({ error: String(error) }));' },
    // The environment may contain secrets and the debugger file may be shared, so no environment variable is embedded.
    define: { 'process.versions': '{}', 'process.env': '{}', 'import.meta': '{}' },
    plugins: [...(isTest ? [testFilePlugin(file, exportName)] : []), ownPackage, withoutNode(nodeModules)],
  }).catch((error: Error) => {
    throw new BadInputError(
      `${file}: cannot be bundled for a browser; use \`orrery explain\` instead. ${error.message}`,
    );
  });
  const textOf = (ending: string): string => outputFiles.find(({ path }) => path.endsWith(ending))!.text;
  return {
    bundle: withSources(textOf('.js'), JSON.parse(textOf('.map')) as SourceMapPayload, folder),
    nodeModules: [...nodeModules],
  };
}

/**
 * Resolves `orrery` to the running package. If its TypeScript sources are not installed, the debugger shows the
 * JavaScript.
 */
const ownPackage: Plugin = {
  name: 'own-package',
  setup(bundler) {
    bundler.onResolve({ filter: /^orrery(\/|$)/ }, ({ path }) => ({ path: require.resolve(path) }));
    if (existsSync(join(PACKAGE_ROOT, 'sim/index.ts'))) return;
    bundler.onLoad({ filter: /\.js$/, namespace: 'file' }, ({ path }) =>
      path.startsWith(join(PACKAGE_ROOT, 'dist'))
        ? { contents: readFileSync(path, 'utf8').replace(/^\/\/# sourceMappingURL=.*$/m, '') }
        : undefined,
    );
  },
};

/**
 * Replaces Node's built-in modules with stubs. A stub can be imported, but throws when it is called. Many files import
 * a built-in module and use it only in production.
 */
function withoutNode(imported: Set<string>): Plugin {
  return {
    name: 'without-node',
    setup(bundler) {
      bundler.onResolve({ filter: /^[^./]/ }, ({ path }) =>
        isBuiltin(path) ? { path, namespace: 'absent' } : undefined,
      );
      bundler.onLoad({ filter: /.*/, namespace: 'absent' }, ({ path }) => {
        imported.add(path);
        const contents = `function absent() { throw new Error(${JSON.stringify(`${path} is not available in a browser`)}); }
          for (const name of ${JSON.stringify(Object.keys(require(path) as object))}) absent[name] = absent;
          module.exports = absent;`;
        return { contents };
      });
    },
  };
}

/**
 * Attaches the source files to the bundled code, with a table that maps each bundled line to its original line. Columns
 * are not needed, because the bundle is not minified.
 */
function withSources(code: string, payload: SourceMapPayload, folder: string): SimulatorBundle {
  const sources: { name: string; text: string }[] = [];
  const indexes = new Map<string, number>();
  payload.sources.forEach((source, place) => {
    if (source === null) return;
    const [name, text] = [shownName(source, folder), payload.sourcesContent[place]];
    if (name !== undefined && typeof text === 'string') indexes.set(source, sources.push({ name, text }) - 1);
  });
  const map = new SourceMap(payload);
  const places = code.split('\n').map((text, line) => {
    const entry = map.findEntry(line, Math.max(0, text.search(/\S/)));
    const isShown = 'originalSource' in entry && indexes.has(entry.originalSource);
    return isShown ? { source: indexes.get(entry.originalSource)!, line: entry.originalLine } : { source: -1, line: 0 };
  });
  return {
    code,
    sources,
    sourceOfLine: places.map(({ source }) => source),
    originalLine: places.map(({ line }) => line),
  };
}

/**
 * Returns a source file's display name in the debugger. Returns undefined for libraries, the simulator and the runtime.
 */
function shownName(source: string, folder: string): string | undefined {
  const own = relative(PACKAGE_ROOT, resolve(folder, source))
    .replaceAll(sep, '/')
    .replace(/^dist\//, '');
  if (/^(protocols|scheduler|props|examples)\//.test(own) && !source.includes('<')) return `orrery/${own}`;
  return /^(sim|runtime|web)\//.test(own) || /^(<|absent:|orrery-test:)|node_modules\//.test(source)
    ? undefined
    : source;
}
