// Plays a job's story as a user: submits its runs, and then awaits, signals, cancels or retries them.
import { setTimeout as sleep } from 'node:timers/promises';
import { reusesKeys, taskOf, type Job } from '../../application/application.js';
import type { Failure } from '../../application/observations.js';
import { application } from '../environment.js';
import { Customer, waitUntil, type ValueOf } from './hosts.js';
import { copyOf } from '../../application/path.js';

/**
 * The library promises that these failures had no effect, so the user repeats the call. If the promise is false, an
 * effect happens twice, and a property fails.
 */
const WITHOUT_EFFECT: readonly Failure[] = ['unavailable', 'rejected'];
/** The failures after which the user repeats an idempotent call. */
export const TRANSIENT: readonly Failure[] = ['unavailable', 'unknown'];

/** Maps run ids to paths, for each run that the user has seen finish. */
export const endedRuns = new Map<string, string>();

export async function runJob(job: Job): Promise<void> {
  const { id, story } = job;
  if (story.kind === 'schedule') return schedule(job, story.ticks);
  const paths =
    story.kind === 'burst' || story.kind === 'duplicates'
      ? Array.from({ length: story.count }, (_, index) => copyOf(id, index))
      : [id];
  // A burst is one `submitMany`. Duplicates are separate submissions, up to 600 ms apart.
  const accepted: ValueOf<'submit'> = [];
  if (story.kind !== 'duplicates') accepted.push(...(await submit(job, id, paths)));
  else
    for (const path of paths) {
      await sleep(Math.random() * 600);
      accepted.push(...(await submit(job, path, [path])));
    }
  if (job.via !== 'rollback')
    await Promise.all(accepted.map(({ path, runId }) => follow(job, new Customer(path), runId)));
}

/** Repeats a failed submission only if that is safe: with a lasting key, or after a failure that had no effect. */
async function submit(job: Job, path: string, paths: readonly string[]): Promise<ValueOf<'submit'>> {
  const user = new Customer(path);
  if (job.options.key !== undefined && !reusesKeys(taskOf(application, job.program)))
    return user.insist('submit', job, paths);
  // A `submitMany` that fails may have submitted some of its inputs. So it waits for the scheduler, and is sent once.
  if (paths.length > 1) await user.untilServing();
  return (await user.retrying(paths.length > 1 ? [] : WITHOUT_EFFECT, 'submit', job, paths)) ?? [];
}

/**
 * Waits for the run to end, notes it for the audit, and returns its final state. That is `REFUSED` for a durable run
 * that has failed because a plain handler had started it, which no repair can change.
 */
export async function awaitResult(user: Customer, runId: string): Promise<string> {
  const { state, detail } = await user.insist('result', runId);
  endedRuns.set(runId, user.path);
  return detail.includes('was not durable') ? 'REFUSED' : state;
}

/** Plays the job's story for one of its runs. */
async function follow(job: Job, user: Customer, runId: string): Promise<void> {
  const { story } = job;
  if (job.via === 'commit')
    await waitUntil(async () =>
      (await user.insist('inspect', runId)).state === 'MISSING' ? `the relay of ${runId}` : undefined,
    );
  const [state] = await Promise.all([
    awaitResult(user, runId),
    sendSignals(job, user, runId),
    job.followsLog && story.kind !== 'burst' && user.retrying(TRANSIENT, 'logs', runId, { follow: true }),
    story.kind === 'cancel' &&
      untilCancellation(user, runId, story.afterMs).then(() => cancel(user, runId, story.force)),
  ]);
  if (story.kind === 'repeat') {
    const again = new Customer(copyOf(job.id, 1));
    const nextId = await again.retrying(['unavailable'], 'repeat', runId, job, again.path);
    if (nextId !== undefined) await awaitResult(again, nextId);
  } else if (state === 'FAILED') await repair(job, user, runId, 1);
}

/** Waits `afterMs`. Without it, waits until one request for the result ends, by a response or a failure. */
function untilCancellation(user: Customer, runId: string, afterMs: number | undefined): Promise<unknown> {
  return afterMs === undefined ? user.once('result', runId) : sleep(afterMs);
}

/** Cancels a run. If that is refused, it reads the run's state for the check `onlyEndedRunsRefuse`. */
async function cancel(user: Customer, runId: string, force: boolean): Promise<void> {
  if (!(await user.insist('cancel', runId, force))) await user.insist('state', runId);
}

/** Repairs the job and retries its run, until the program has had all the repairs that it needs. */
async function repair(job: Job, user: Customer, runId: string, count: number): Promise<void> {
  const { id, story, program } = job;
  if (count > program.repairs) return;
  await Promise.all(application.apps.map((host) => new Customer(id, host).insist('repair', id, count)));
  const fromFailedStep = story.kind === 'repair' && program.statements.length > 0;
  const nextId = await user.retrying(fromFailedStep ? TRANSIENT : ['unavailable'], 'retry', runId, fromFailedStep);
  if (nextId !== undefined && (await awaitResult(user, nextId)) === 'FAILED')
    await repair(job, user, nextId, count + 1);
}

async function sendSignals(job: Job, user: Customer, runId: string): Promise<void> {
  for (const [index, { afterMs }] of job.signals.entries()) {
    await sleep(afterMs);
    await user.insist('inspect', runId);
    // A signal with an odd delay is delivered twice, as a webhook may be. A run that has ended rejects the signal.
    const deliveries = 1 + (afterMs % 2);
    for (let count = 0; count < deliveries; count++) {
      const accepted = await user.retrying([...TRANSIENT, 'not-durable'], 'signal', runId, job, index);
      if (accepted === undefined) await user.insist('state', runId);
    }
  }
}

/** Creates a schedule that starts at a full second, waits for its ticks, and then for the result of each. */
async function schedule(job: Job, ticks: number): Promise<void> {
  const user = new Customer(job.id);
  await user.untilServing();
  const startMs = 1_000 * Math.ceil(Date.now() / 1_000 + 0.5);
  if ((await user.retrying(TRANSIENT, 'schedule', job, startMs)) === undefined) return;
  await sleep(1_000 * ticks + 1_000);
  for (const { dueMs, runId } of await user.insist('ticks', job.id))
    await awaitResult(new Customer(copyOf(job.id, dueMs)), runId);
}
