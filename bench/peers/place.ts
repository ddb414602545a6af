import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Commands } from './application-process.js';

const APPLICATION = fileURLToPath(new URL('./application-process.js', import.meta.url));
const TIMEOUT_MS = 120_000;
const POLL_MS = 25;
const STOP_MS = 10_000;
const OUTPUT_KEPT = 2000;
const CLOCK_TICK_MS = 10;

/** Executes one command in an application process. Await it before you send the next one. */
export type Application = <Name extends keyof Commands>(
  name: Name,
  ...argument: Parameters<Commands[Name]>
) => Promise<Awaited<ReturnType<Commands[Name]>>>;

/** The temporary folder and the processes of one benchmarked system. If a process exits, every wait rejects. */
export class Place {
  readonly folder = mkdtempSync(join(tmpdir(), 'orrery-peer-'));
  readonly #children: { readonly child: ChildProcess; readonly closed: Promise<unknown> }[] = [];
  readonly #failed = new AbortController();

  run(command: string, args: readonly string[], options: SpawnOptions = {}): ChildProcess {
    const child = spawn(command, args, { cwd: this.folder, stdio: ['ignore', 'pipe', 'pipe'], ...options });
    let output = '';
    const keep = (text: unknown): void => void (output = (output + String(text)).slice(-OUTPUT_KEPT));
    child.on('error', keep);
    for (const stream of [child.stdout, child.stderr]) stream?.on('data', keep);
    const closed = new Promise((resolve) => child.once('close', (code, signal) => resolve(code ?? signal)));
    void closed.then((code) => {
      this.#failed.abort(new Error(`${command} ${args.join(' ')} exited with ${String(code)}:\n${output}`));
    });
    this.#children.push({ child, closed });
    return child;
  }

  startApplication(): Application {
    const child = this.run(process.execPath, [...process.execArgv, APPLICATION], {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    });
    return async (name, ...argument) => {
      const { signal } = this.#failed;
      const timeout = setTimeout(() => this.#failed.abort(timedOut(`the application finished "${name}"`)), TIMEOUT_MS);
      child.send([name, ...argument]);
      const [[result]] = (await once(child, 'message', { signal })
        .catch((error: unknown) => Promise.reject((signal.reason ?? error) as Error))
        .finally(() => clearTimeout(timeout))) as [[never]];
      return result;
    };
  }

  /** The CPU time of the processes so far, with all their threads and their finished children. Linux only. */
  cpuMs(): number {
    const ticks = this.#children.flatMap(({ child }) =>
      readFileSync(`/proc/${child.pid}/stat`, 'utf8').split(') ')[1]!.split(' ').slice(11, 15),
    );
    return CLOCK_TICK_MS * ticks.reduce((sum, field) => sum + Number(field), 0);
  }

  async until(what: string, isTrue: () => Promise<boolean>): Promise<void> {
    const untilMs = performance.now() + TIMEOUT_MS;
    while (!(await isTrue())) {
      this.#failed.signal.throwIfAborted();
      if (performance.now() > untilMs) throw timedOut(what);
      await wait(POLL_MS);
    }
  }

  /** Stops the processes, clients before their servers, and removes the folder. */
  async close(): Promise<void> {
    for (const { child, closed } of this.#children.toReversed()) {
      // On SIGTERM, PostgreSQL would wait for its clients.
      child.kill('SIGINT');
      const tooLong = setTimeout(() => child.kill('SIGKILL'), STOP_MS);
      await closed;
      clearTimeout(tooLong);
    }
    rmSync(this.folder, { recursive: true, force: true });
  }
}

function timedOut(what: string): Error {
  return new Error(`timed out after ${TIMEOUT_MS / 1000} s waiting until ${what}`);
}
