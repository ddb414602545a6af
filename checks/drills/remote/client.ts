// One producer, or one process of workers, of the drill. It reports what it does to the drill over IPC.
import { setTimeout as wait } from 'node:timers/promises';
import { Scheduler, SchedulerUnavailable } from '../../../tasks/index.js';

export interface ClientSettings {
  readonly kind: 'producer' | 'workers';
  readonly name: string;
  readonly url: readonly string[];
  readonly token: string;
  readonly sessions: number;
  readonly leaseMs: number;
  readonly runsPerSecond: number;
}

/** `job` is the run's input. It is unique to one `submit` call, so a duplicated run repeats it. */
export type ClientEvent =
  | { readonly type: 'session-opened' | 'producer-finished' }
  | { readonly type: 'accepted' | 'unknown' | 'started' | 'succeeded'; readonly job: string }
  | { readonly type: 'failed'; readonly job: string; readonly error: string }
  | {
      readonly type: 'effect';
      readonly job: string;
      readonly executionId: string;
      readonly attempt: number;
      readonly fencingToken: number;
    };

const MAX_RUN_MS = 300_000;
const MAX_STARTS = 10;
const MEAN_SESSION_MS = 30_000;
/** Some attempts outlast a failover. */
const LONG_ATTEMPTS = 0.1;
const LONG_ATTEMPT_MS = 3_000;
const OPTIONS = { retry: { maxAttempts: 10 }, timeoutMs: 60_000 };

const { kind, name, url, token, sessions, leaseMs, runsPerSecond } = JSON.parse(process.argv[2]!) as ClientSettings;
const stopping = new AbortController();
process.on('message', () => stopping.abort()).on('disconnect', () => process.exit());
setTimeout(() => process.exit(1), MAX_RUN_MS);

function report(event: ClientEvent): Promise<unknown> {
  return new Promise((resolve) => process.send!(event, resolve));
}

/** An application that cannot reach the cluster at startup tries again. */
async function start(scheduler: Scheduler): Promise<void> {
  for (let tries = 1; ; tries++) {
    try {
      return await scheduler.start();
    } catch (error) {
      if (!(error instanceof SchedulerUnavailable) || tries === MAX_STARTS) throw error;
    }
  }
}

async function produce(): Promise<void> {
  const scheduler = new Scheduler({ url, token });
  const task = scheduler.task<string, string>('job', OPTIONS);
  await start(scheduler);
  const follow = async (job: string): Promise<unknown> => {
    const run = await task.submit(job).catch(() => undefined);
    await report({ type: run === undefined ? 'unknown' : 'accepted', job });
    return run?.result().then(
      (result) =>
        report(result === job ? { type: 'succeeded', job } : { type: 'failed', job, error: `returned ${result}` }),
      (error: unknown) => report({ type: 'failed', job, error: String(error) }),
    );
  };
  const jobs: Promise<unknown>[] = [];
  // The schedule is fixed, so that a busy machine does not lower the offered rate.
  for (const sinceMs = performance.now(); !stopping.signal.aborted;) {
    jobs.push(follow(`${name}-${jobs.length}`));
    await wait(Math.max(0, sinceMs + (1000 * jobs.length) / runsPerSecond - performance.now()));
  }
  await Promise.all(jobs);
  await report({ type: 'producer-finished' });
}

/** Opens a session, and replaces it with a new one after a random time. */
async function work(): Promise<void> {
  for (let closing = Promise.resolve(); !stopping.signal.aborted;) {
    const scheduler = new Scheduler({ url, token, slots: 2, leaseMs });
    scheduler.handle(
      'job',
      async (job: string, { attempt, fencingToken, idempotencyKey }) => {
        await report({ type: 'started', job });
        // The handler ignores its signal, as a careless one would.
        await wait(Math.random() < LONG_ATTEMPTS ? LONG_ATTEMPT_MS : Math.random() * 200);
        await report({ type: 'effect', job, executionId: idempotencyKey, attempt, fencingToken });
        await wait(Math.random() * 100);
        return job;
      },
      OPTIONS,
    );
    await start(scheduler);
    await report({ type: 'session-opened' });
    await Promise.all([closing, wait(Math.random() * 2 * MEAN_SESSION_MS)]);
    closing = scheduler.close({ graceMs: 30_000 });
  }
}

await (kind === 'producer' ? produce() : Promise.all(Array.from({ length: sessions }, work)));
