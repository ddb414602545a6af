// Finds or compiles `native/`: the supervisor, the library that it preloads into a server, and the command runner.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { homeFolder, newWorkFolder } from './folders.js';
import { ServerUnavailable } from './server.js';

export const SUPERVISOR = 'supervisor';
export const LIBRARY = 'preload.so';
export const MARIADB_LIBRARY = 'preload-mariadb.so';
export const COMMAND_RUNNER = 'command-runner';
/** The supervisor comes last, because it shows that a build is complete. */
const FILES = [LIBRARY, MARIADB_LIBRARY, COMMAND_RUNNER, SUPERVISOR];

const ROOT = fileURLToPath(new URL('../../..', import.meta.url)).replace(/dist[\\/]$/, '');
const SOURCES = join(ROOT, 'sim/database/native');
/** Fortified headers define some of the functions that the library replaces. */
const FLAGS = ['-std=gnu23', '-O2', '-s', '-Wall', '-Wextra', '-Wno-unused-parameter', '-U_FORTIFY_SOURCE'];
const CONTAINER = 'docker run --rm -it -v "$PWD":/app -w /app node:26 bash';

let found: string | undefined;

/** Identifies the sources and the processor. */
export function nativeBuildName(): string {
  const hash = createHash('sha256');
  for (const name of readdirSync(SOURCES).sort()) hash.update(readFileSync(join(SOURCES, name)));
  return `${process.arch}-${hash.digest('hex').slice(0, 16)}`;
}

/** Where the package's build puts the programs. */
export function packagedFolder(): string {
  return join(ROOT, 'dist/sim/database/native', nativeBuildName());
}

export function requireSupportedSystem(): void {
  const isLinux = process.platform === 'linux';
  if (isLinux && !readFileSync('/proc/self/maps', 'latin1').includes('/ld-musl-')) return;
  throw new ServerUnavailable(
    `simulated databases need Linux with glibc, and this is ${isLinux ? 'musl' : process.platform}; use WSL or a container: ${CONTAINER}`,
  );
}

/** Returns the folder of a build that runs on this machine. */
export function nativeFolder(): string {
  if (found !== undefined) return found;
  const [packaged, cached] = [packagedFolder(), join(homeFolder(), `native-${nativeBuildName()}`)];
  found = [packaged, cached].find(isUsable);
  if (found !== undefined) return found;
  const draft = newWorkFolder();
  try {
    // An installer may have dropped the packaged files' permissions.
    for (const name of FILES.filter((file) => existsSync(join(packaged, file)))) {
      copyFileSync(join(packaged, name), join(draft, name));
      chmodSync(join(draft, name), 0o755);
    }
    // A warning that only the user's compiler knows must not stop a hunt.
    if (!isUsable(draft)) compileNative(draft, []);
    if (!isUsable(draft))
      throw new ServerUnavailable(`programs cannot run from ${homeFolder()}; set TMPDIR to a folder without noexec`);
    mkdirSync(cached, { recursive: true });
    for (const name of FILES) renameSync(join(draft, name), join(cached, name));
    return (found = cached);
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
}

/** All files need the same version of glibc, so only the supervisor is tried. */
function isUsable(folder: string): boolean {
  const isReadableByAll = ((statSync(join(folder, LIBRARY), { throwIfNoEntry: false })?.mode ?? 0) & 0o004) !== 0;
  return isReadableByAll && spawnSync(join(folder, SUPERVISOR), { stdio: 'ignore' }).status === 0;
}

/** @throws ServerUnavailable if there is no compiler, or it fails. In the second case, `cause` is its output. */
export function compileNative(folder: string, moreFlags: readonly string[]): void {
  const compiler = process.env['CC'] || 'cc';
  const library = (parts: RegExp): string[] => {
    const files = readdirSync(SOURCES).filter((name) => parts.test(name));
    return ['-shared', '-fPIC', ...files.sort(), '-ldl', '-pthread'];
  };
  const inputs = {
    [LIBRARY]: library(/^preload-/),
    [MARIADB_LIBRARY]: ['-DIS_MARIADB', ...library(/^(preload|mariadb)-/)],
    [COMMAND_RUNNER]: ['command-runner.c', 'command-isolation.c', 'request-loop.c', '-pthread'],
    [SUPERVISOR]: ['supervisor.c', 'request-loop.c'],
  };
  for (const [name, files] of Object.entries(inputs)) {
    const args = [...FLAGS, ...moreFlags, '-o', join(folder, name), ...files];
    const { error, status, stderr } = spawnSync(compiler, args, { cwd: SOURCES, encoding: 'utf8' });
    if (status !== 0) {
      const problem = error === undefined ? `failed: ${stderr.trim()}` : 'was not found';
      const message = `a small library must be compiled once for this machine (as C23, which needs GCC 14), and the C compiler ${compiler} ${problem}; run: sudo apt-get install gcc libc6-dev`;
      throw Object.assign(new ServerUnavailable(message), error === undefined && { cause: stderr });
    }
    chmodSync(join(folder, name), 0o755);
  }
}
