import { readFileSync } from 'node:fs';
import { clearTimeout, performance, setTimeout } from '../../runtime/node/real-time.js';
import { thrownText } from './user-code.js';
import type { Log } from '../log/log.js';
import { orUndefined } from '../../runtime/assert.js';

/** Node.js reaps the children it spawned quickly, so a zombie process older than this must be an adopted orphan. */
const ORPHAN_AFTER_MS = 5000;
/** `WNOHANG`, which has the same value on every Linux. */
const WNOHANG = 1;

interface DeadChild {
  readonly pid: number;
  readonly session: number;
}

type Collect = (pid: number) => void;

/**
 * Reaps zombie processes, as init does. If this process is PID 1 in a container or a subreaper, it adopts the orphans
 * of shell commands. Node.js does not reap those, because it did not spawn them.
 */
export class OrphanCollector {
  readonly #ownSession = statOf('self')?.session;
  readonly #firstSeenMs = new Map<number, number>();
  #collect: Promise<Collect | undefined> | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(private readonly log: Log) {}

  /** Starts reaping, for the rest of the process's lifetime. */
  start(): void {
    if (process.platform === 'linux') process.on('SIGCHLD', () => this.#check());
  }

  #check(): void {
    const nowMs = performance.now();
    const dead = deadChildren();
    for (const pid of this.#firstSeenMs.keys()) {
      if (!dead.some((child) => child.pid === pid)) this.#firstSeenMs.delete(pid);
    }
    for (const child of dead) {
      const sinceMs = this.#firstSeenMs.get(child.pid) ?? nowMs;
      this.#firstSeenMs.set(child.pid, sinceMs);
      if (this.#isOrphan(child) || nowMs - sinceMs >= ORPHAN_AFTER_MS) void this.#reap(child.pid);
    }
    clearTimeout(this.#timer);
    if (dead.length > 0) this.#timer = setTimeout(() => this.#check(), ORPHAN_AFTER_MS).unref();
  }

  /** A child spawned by Node.js is in this process's session, or leads its own if detached. Any other was adopted. */
  #isOrphan({ pid, session }: DeadChild): boolean {
    return session !== this.#ownSession && session !== pid;
  }

  async #reap(pid: number): Promise<void> {
    this.#collect ??= loadWaitpid().catch((error: unknown) => {
      const remedy = 'start the container with an init, as "docker run --init" does';
      this.log('warn', 'dead-processes-stay', { reason: thrownText(error), remedy });
      return undefined;
    });
    (await this.#collect)?.(pid);
  }
}

/** Loads `waitpid` on demand, because most nodes never have an orphan to reap. */
async function loadWaitpid(): Promise<Collect> {
  const { default: koffi } = await import('koffi');
  const waitpid = koffi.load(null).func('int waitpid(int pid, void *status, int options)');
  return (pid) => void waitpid(pid, null, WNOHANG);
}

function deadChildren(): readonly DeadChild[] {
  const listed = orUndefined(() => readFileSync(`/proc/self/task/${process.pid}/children`, 'utf8')) ?? '';
  const pids = listed.split(' ').filter((pid) => pid !== '');
  return pids.flatMap((pid) => {
    const found = statOf(pid);
    return found?.state === 'Z' ? [{ pid: Number(pid), session: found.session }] : [];
  });
}

function statOf(process: string): { readonly state: string; readonly session: number } | undefined {
  const stat = orUndefined(() => readFileSync(`/proc/${process}/stat`, 'utf8'));
  // The name of the program, in parentheses, may contain spaces.
  const [state, , , session] = stat?.slice(stat.lastIndexOf(')') + 2).split(' ') ?? [];
  return state === undefined ? undefined : { state, session: Number(session) };
}
