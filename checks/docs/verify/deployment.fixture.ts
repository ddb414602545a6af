import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { onTestFailed, onTestFinished } from 'vitest';

export type Started = { readonly child: ChildProcess; readonly exited: Promise<unknown>; output: string };
export type Variables = Readonly<Record<string, string>>;

/** A folder with Orrery installed. The processes that it starts end with the test. */
export class Deployment {
  readonly folder = mkdtempSync(join(tmpdir(), 'orrery-'));
  readonly #path = `${this.folder}/node_modules/.bin:${dirname(process.execPath)}:${process.env['PATH']}`;
  readonly #started: Started[] = [];

  constructor() {
    this.write('node_modules/.bin/orrery', `#!/bin/sh\nexec node '${resolve('dist/cli/main.js')}' "$@"\n`, 0o700);
    symlinkSync(resolve('.'), join(this.folder, 'node_modules/orrery'));
    onTestFailed(() => console.error(this.#started.map(({ output }) => output.slice(-1_500)).join('\n')));
    onTestFinished(async () => {
      await Promise.all(this.#started.map((one) => this.kill(one)));
      rmSync(this.folder, { recursive: true, maxRetries: 10 });
    });
  }

  write(path: string, contents: string, mode = 0o600): void {
    const file = resolve(this.folder, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, contents, { mode });
  }

  read(path: string): string {
    return readFileSync(resolve(this.folder, path), 'utf8');
  }

  /** Returns the script's output, or throws if a command fails. */
  shell(script: string, env: Variables = {}): string {
    const options = { cwd: this.folder, env: { ...env, PATH: this.#path }, timeout: 120_000 };
    return execFileSync('bash', ['-ec', script], { ...options, stdio: ['ignore', 'pipe', 'pipe'], encoding: 'utf8' });
  }

  start([program, ...args]: readonly string[], env: Variables = {}, cwd = this.folder): Started {
    mkdirSync(cwd, { recursive: true });
    const child = spawn(program!, args, { cwd, env: { ...env, PATH: this.#path }, stdio: ['ignore', 'pipe', 'pipe'] });
    const started = { child, exited: once(child, 'exit').then(([code]) => code), output: '' };
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (started.output += data));
    this.#started.push(started);
    return started;
  }

  /** Resolves with the exit code. */
  kill({ child, exited }: Started, signal: NodeJS.Signals = 'SIGKILL'): Promise<unknown> {
    child.kill(signal);
    return exited;
  }
}
