import type { Script } from 'node:vm';
import type { Command } from 'commander';

/** The file `commands/NAME/command.ts`. */
export interface CommandModule {
  register(program: Command): void;
}

/**
 * The commands that run from a single file, which the build writes. Scripts call these commands often, and
 * loading modules would take most of each call. A command that loads the user's code cannot be listed, because that code would
 * import a second copy of Orrery.
 */
export const BUNDLED_COMMANDS: ReadonlyMap<string | undefined, () => Promise<CommandModule>> = new Map([
  ['status', () => import('./commands/status/command.js')],
  ['task', () => import('./commands/task/command.js')],
  ['workflow', () => import('./commands/workflow/command.js')],
]);

/** An `import` would load the module for every command, and with all its lazy exports, such as the streams of `node:fs`. */
const builtIn = process.getBuiltinModule;
const crc32 = (data: Buffer | string, seed = 0): number => builtIn('node:zlib').crc32(data, seed);
const CHECKSUM_BYTES = 4;

interface Bundle {
  readonly exports: unknown;
  readonly isCached: boolean;
  /** Stores the code that V8 has compiled so far, unless it came from the cache. Call this after the command has run. */
  saveCache(): void;
}

/**
 * Evaluates a CommonJS file with V8's code cache. Node's own compile cache is taken before the code runs, so it lacks
 * nearly all functions.
 *
 * The cache holds executable code, so it is next to the file and not in the shared temporary folder.
 */
export function loadBundle(file: string, cacheName: string): Bundle {
  const { readFileSync } = builtIn('node:fs');
  const { createRequire } = builtIn('node:module');
  const { dirname, join } = builtIn('node:path');
  const folder = dirname(file);
  const cacheFile = join(folder, 'cache', cacheName);
  const source = readFileSync(file);
  // V8 compares only the length of the source, and would run a damaged cache.
  const seed = crc32(source, crc32(`${process.version} ${process.arch}`));
  const mayCache = process.env['NODE_DISABLE_COMPILE_CACHE'] === undefined;
  const cachedData = mayCache ? readCache(cacheFile, seed) : undefined;
  const script = new (builtIn('node:vm').Script)(
    `(function (exports, require, module, __filename, __dirname) {${source.toString()}\n})`,
    {
      filename: file,
      ...(cachedData && { cachedData }),
    },
  );
  const module = { exports: {} };
  (script.runInThisContext() as (...args: unknown[]) => void)(
    module.exports,
    createRequire(file),
    module,
    file,
    folder,
  );
  const isCached = script.cachedDataRejected === false;
  return {
    exports: module.exports,
    isCached,
    saveCache() {
      if (mayCache && !isCached) writeCache(cacheFile, seed, script);
    },
  };
}

function readCache(file: string, seed: number): Buffer | undefined {
  try {
    const bytes = builtIn('node:fs').readFileSync(file);
    const data = bytes.subarray(0, -CHECKSUM_BYTES);
    return bytes.readUInt32LE(data.length) === crc32(data, seed) ? data : undefined;
  } catch {
    return undefined;
  }
}

/** The checksum exposes a partial write, so concurrent commands need no lock. */
function writeCache(file: string, seed: number, script: Script): void {
  const { mkdirSync, statSync, writeFileSync } = builtIn('node:fs');
  const { dirname } = builtIn('node:path');
  try {
    // The package's owner could not delete a folder that root has made.
    if (statSync(dirname(dirname(file))).uid !== (process.getuid?.() ?? 0)) return;
    mkdirSync(dirname(file), { recursive: true, mode: 0o755 });
    const data = script.createCachedData();
    const checksum = Buffer.alloc(CHECKSUM_BYTES);
    checksum.writeUInt32LE(crc32(data, seed));
    writeFileSync(file, Buffer.concat([data, checksum]), { mode: 0o644 });
  } catch {
    // A read-only installation works without a cache.
  }
}
