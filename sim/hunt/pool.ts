import { Piscina } from 'piscina';
import { ThreadHeapLimit } from '../../runtime/node/heap/heap-limits.js';
import { RunPosition, type Position } from '../placement/run-position.js';
import type { RunResult } from '../run.js';
import type { ScenarioReference } from '../scenario.js';
import type { Job, JobResult, RerunJob } from './job.js';

/** Describes a job that produced no result. */
export interface LostJob {
  readonly reason: string;
  /** The last known seed, node and step of the job's thread. */
  readonly position: Position;
  /** True if the job was aborted because a run timed out. `position.seed` then identifies that run. */
  readonly isHang: boolean;
  readonly isOutOfMemory?: boolean;
}

export interface SentJob {
  readonly job: Job | RerunJob;
  /** The shared memory in which the worker records its current seed, node and step. See `RunPosition`. */
  readonly position: SharedArrayBuffer;
}

const POLL_INTERVAL_MS = 1_000;
/** The time allowed for loading a scenario's modules before its first run. */
const LOADING_MS = 60_000;

/** Worker threads that execute jobs. A worker that crashes or hangs loses only its own job. */
export class HuntPool {
  private readonly pool: Piscina<SentJob, unknown>;
  /** Held until the pool closes, because the pool replaces a thread that dies. */
  private readonly heapLimit: ThreadHeapLimit | undefined;
  private readonly interrupted = new AbortController();

  /**
   * @param placementUsesThreads True if each worker starts further threads and waits for them. Such workers must not
   * block on Atomics.
   * @param memoryMb The heap limit of each worker. Default: Node's own limit.
   */
  constructor(workers: number, placementUsesThreads: boolean, memoryMb?: number) {
    this.heapLimit = memoryMb === undefined ? undefined : new ThreadHeapLimit(memoryMb);
    this.pool = new Piscina<SentJob, unknown>({
      filename: new URL('./worker-entry.cjs', import.meta.url).href,
      minThreads: workers,
      maxThreads: workers,
      atomics: placementUsesThreads ? 'disabled' : 'sync',
      ...(this.heapLimit && { resourceLimits: this.heapLimit.resourceLimits }),
    });
    // The pool replaces a thread that dies between jobs. A thread that dies during a job rejects that job.
    this.pool.on('error', () => undefined);
  }

  /**
   * Runs a job on a worker. Never rejects. If a run exceeds the job's timeout, the worker is terminated and the result
   * is a `LostJob`.
   */
  run(job: Job): Promise<JobResult | LostJob> {
    return this.send<JobResult>(job);
  }

  /** Like `run`, but returns the whole result of one run, except for the steps in its trace. */
  rerun(job: RerunJob): Promise<RunResult | LostJob> {
    return this.send<RunResult>(job);
  }

  /** Gives each worker a job without seeds, so that it loads the scenario. The first real job reports any error. */
  preload(scenario: ScenarioReference): void {
    const job: Job = {
      scenario,
      seeds: [],
      verified: [],
      alone: [],
      explore: 'random',
      placement: { kind: 'inline' },
      isGuarded: true,
      stopsAtFailure: false,
      limits: { timeoutMs: LOADING_MS },
    };
    for (let worker = 0; worker < this.pool.maxThreads; worker++) void this.run(job);
  }

  private async send<Result>(job: Job | RerunJob): Promise<Result | LostJob> {
    const { timeoutMs, memoryMb } = job.limits;
    const position = new RunPosition();
    const hang = new AbortController();
    const stopWatching = watchRuns(position, allowedMs(job), () => hang.abort());
    const lost = (reason: string): LostJob => ({ reason, position: position.read(), isHang: hang.signal.aborted });
    try {
      const signal = AbortSignal.any([hang.signal, this.interrupted.signal]);
      return (await this.pool.run({ job, position: position.memory }, { signal })) as Result;
    } catch (error) {
      if (this.interrupted.signal.aborted) return lost('interrupted');
      if (hang.signal.aborted) return lost(`did not finish within ${timeoutMs / 1000} s`);
      return { ...lost(describe(error, memoryMb)), isOutOfMemory: isOutOfMemory(error) };
    } finally {
      stopWatching();
    }
  }

  interrupt(): void {
    this.interrupted.abort();
  }

  async close(): Promise<void> {
    await this.pool.destroy();
    this.heapLimit?.release();
  }
}

/**
 * How long a run may take. A run whose nodes are spread over threads gets extra time, so that the run's own watchdog
 * fires first. That watchdog knows which thread hung.
 */
function allowedMs({ placement, limits }: Job | RerunJob): number {
  return placement.kind === 'threads' ? 2 * limits.timeoutMs + 10_000 : limits.timeoutMs;
}

/** Calls `hangs` when a run takes longer than `timeoutMs`. Compiling a module starts the timeout again. */
function watchRuns(position: RunPosition, timeoutMs: number, hangs: () => void): () => void {
  let progress = 0;
  let sinceMs = performance.now();
  const poll = (): void => {
    const { runs, compileMs } = position.read();
    if (runs + compileMs !== progress) {
      progress = runs + compileMs;
      sinceMs = performance.now();
    } else if (performance.now() - sinceMs > (runs === 0 ? Math.max(LOADING_MS, timeoutMs) : timeoutMs)) {
      hangs();
    }
  };
  const interval = setInterval(poll, Math.max(10, Math.min(POLL_INTERVAL_MS, timeoutMs / 4)));
  return () => clearInterval(interval);
}

function isOutOfMemory(error: unknown): boolean {
  return error instanceof Error && (error as NodeJS.ErrnoException).code === 'ERR_WORKER_OUT_OF_MEMORY';
}

/** Describes the error that ended a thread, with its source location if known. */
function describe(error: unknown, memoryMb: number | undefined): string {
  if (!(error instanceof Error)) return `its thread crashed: ${String(error)}`;
  if (isOutOfMemory(error)) {
    return `ran out of heap memory${memoryMb === undefined ? '' : ` (more than ${memoryMb} MB)`}`;
  }
  const [, exitCode] = /^worker exited with code: (\d+)$/.exec(error.message) ?? [];
  if (exitCode !== undefined) return `its thread exited, probably through process.exit(${exitCode})`;
  const place = error.stack?.split('\n').find((line) => line.trimStart().startsWith('at ') && !line.includes('node:'));
  return `its thread crashed: ${error.name}: ${error.message}${place === undefined ? '' : ` (${place.trim()})`}`;
}
