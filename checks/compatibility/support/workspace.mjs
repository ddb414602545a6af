// A copy of the kit in which the name `orrery` resolves to the build under test.
import { execFile } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { inKit, readJson, writeJson } from './files.mjs';

const PROGRAM_TIMEOUT_MS = 600_000;
/** Variables of the caller that would lead a command to another node, database or proxy, or change its output. */
const FOREIGN_VARIABLE = /^(ORRERY_|OTEL_|PG|ETCD|FORCE_COLOR$|NODE_EXTRA_CA_CERTS$|(HTTPS?|NO|ALL)_PROXY$)/i;

/** Thrown when a check needs something that this machine lacks. */
export class Skipped extends Error {}

export class Workspace {
  // The path is short, because nodes create sockets below it.
  folder = mkdtempSync('/tmp/orrery-kit.');

  /** @param build A built clone, or the folder of an installed package. */
  constructor(build) {
    if (!existsSync(join(build, 'dist/cli/main.js'))) throw new Error(`${build} is not a build of Orrery`);
    const real = realpathSync(build);
    cpSync(inKit('.'), this.folder, { recursive: true });
    writeJson(this.path('package.json'), { private: true, type: 'module' });
    mkdirSync(this.path('node_modules/@types'), { recursive: true });
    mkdirSync(this.path('node_modules/@grpc'));
    symlinkSync(real, this.path('node_modules/orrery'));
    for (const name of readJson(inKit('packages.json'))) {
      const found = [join(real, 'node_modules', name), join(dirname(real), name)].find(existsSync);
      if (found !== undefined) symlinkSync(found, this.path('node_modules', name));
    }
  }

  path(...parts) {
    return join(this.folder, ...parts);
  }

  /** Returns an empty folder for one check. */
  emptyFolder(name) {
    const folder = this.path('runs', name);
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder, { recursive: true });
    return folder;
  }

  /** Runs a program of the kit. `status` is its exit code, or the signal that ended it. */
  run([program, ...args], cwd, variables = {}) {
    const inherited = Object.entries(process.env).filter(([name]) => !FOREIGN_VARIABLE.test(name));
    const env = { ...Object.fromEntries(inherited), NO_COLOR: '1', ...variables };
    const options = { cwd, env, timeout: PROGRAM_TIMEOUT_MS, maxBuffer: 1 << 26 };
    return new Promise((done) =>
      execFile(process.execPath, [this.path(program), ...args], options, (error, stdout, stderr) =>
        done({ status: error === null ? 0 : (error.code ?? error.signal), stdout, stderr }),
      ),
    );
  }

  remove() {
    rmSync(this.folder, { recursive: true, force: true });
  }
}
