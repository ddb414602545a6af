import { assert } from '../runtime/assert.js';
import { findDefinitionFault } from '../scheduler/definitions/index.js';
import {
  runIdOfSubmission,
  hasReusableKey,
  inNamespace,
  namespaceOf,
  type TaskDefinition,
} from '../scheduler/model/index.js';
import type { Log } from '../service/log/log.js';
import { driverOf, type DatabaseClient, type Driver } from './outbox/drivers.js';
import { OutboxRelay } from './outbox/relay.js';
import { OutboxTable, type NewRow } from './outbox/table.js';
import type { Clock } from './clock.js';
import { SchedulerUnavailable, TaskRejected } from './errors.js';
import type { SubmittingClient } from './requests.js';
import type { Run } from './runs.js';
import type { Submitter } from './submittable.js';
import { requireKnown } from './task-options.js';

export interface RelayOptions {
  /** How often to look for rows without a notification, and to retry after an error. 10 to 60,000 ms. Default 1,000. */
  readonly pollMs?: number;
  /** Receives the relay's log events. Default: the scheduler's log, or `console.warn` for a `Client`. */
  readonly log?: Log;
}

/** How long a run's handle waits for the relay. A rollback leaves no trace, so only a timeout can end the wait. */
const ARRIVAL_MS = 60_000;
const ARRIVAL_POLL_MIN_MS = 10;
const ARRIVAL_POLL_MAX_MS = 1_000;

const NO_TRANSACTION = 'has no transaction; pass the transaction object, or the client that ran BEGIN';

/**
 * Writes one outbox row per definition in the application's transaction. It sends nothing to the cluster: a relay
 * submits the rows after the commit.
 *
 * A rollback must undo the rows, so a client without a transaction, such as a pool, is refused. If the client's library
 * does not say whether it is in one, this compares the transaction ids of two statements. They are equal only inside a
 * transaction.
 */
export async function submitInTransaction<Result>(
  submitter: Submitter,
  transaction: DatabaseClient,
  tasks: readonly TaskDefinition[],
): Promise<readonly Run<Result>[]> {
  const driver = requireDriver('transaction', transaction);
  if (driver.isTransaction === false) throw new TaskRejected(`transaction: is a pool, which ${NO_TRANSACTION}`);
  const rows = tasks.map((task) => rowOf(submitter.client(), task));
  const table = new OutboxTable(driver);
  const id = driver.isTransaction === true ? undefined : await table.transactionId();
  if (!(await table.insert(rows, id))) throw new TaskRejected(`transaction: this connection ${NO_TRANSACTION}`);
  return rows.map(({ runId }) => relayedRun(submitter, runId));
}

/** Like `submitInTransaction`, for one run. */
export async function submitOneInTransaction<Result>(
  submitter: Submitter,
  transaction: DatabaseClient,
  task: TaskDefinition,
): Promise<Run<Result>> {
  const [run] = await submitInTransaction<Result>(submitter, transaction, [task]);
  assert(run !== undefined, 'each definition gets a run');
  return run;
}

function requireDriver(name: string, client: DatabaseClient): Driver {
  const driver = driverOf(client);
  if (driver !== undefined) return driver;
  throw new TaskRejected(
    `${name}: expected an object of pg, postgres.js, Knex, Kysely, Drizzle or Prisma, or a function (text, values) => rows`,
  );
}

function rowOf(client: SubmittingClient, given: TaskDefinition): NewRow {
  // The cluster would put the task into the token's namespace, which changes the run id.
  const task = namespaceOf(given.id) === '' ? inNamespace(given, client.namespace) : given;
  // Validate now, because the caller is gone by the time the relay submits the row.
  const error = findDefinitionFault(task, null);
  if (error !== undefined) throw new TaskRejected(`${task.id}: ${error}`);
  if (hasReusableKey(task)) {
    throw new TaskRejected(
      `${task.id}: with dedupeForMs, dedupeWhileOpen or debounceMs, the id of a run is unknown until the cluster has ` +
        'seen it; leave out the key, that option or the transaction',
    );
  }
  const id = client.nextSubmissionId();
  return { id, runId: runIdOfSubmission(task, id), task };
}

/**
 * Returns the clock for waits on the application's database. That database runs in real time, so in a test a timer
 * fires on the virtual or the real clock, whichever comes first.
 */
function databaseClockOf({ clock, realClock }: Submitter): Clock {
  if (realClock === undefined) return clock;
  return {
    ...clock,
    after(delayMs, callback) {
      const fire = (): void => {
        cancel();
        callback();
      };
      const cancellers = [clock.after(delayMs, fire), realClock.after(delayMs, fire)];
      const cancel = (): void => cancellers.forEach((cancelTimer) => cancelTimer());
      return cancel;
    },
  };
}

/** A handle whose `result`, `cancel` and `signal` wait until the cluster knows the run. */
function relayedRun<Result>(submitter: Submitter, id: string): Run<Result> {
  const { client, runs } = submitter;
  const clock = databaseClockOf(submitter);
  const run = runs.of<Result>(id);
  const arrival = (): Promise<void> => awaitArrival(id, clock, async () => (await run.state()) !== undefined);
  return {
    ...run,
    result: () => awaitArrival(id, clock, async () => (await client().ended(id)) !== null).then(run.result),
    cancel: (options) => arrival().then(() => run.cancel(options)),
    signal: (...signal) => arrival().then(() => run.signal(...signal)),
  };
}

/**
 * Polls until the cluster knows the run. Only the pauses count towards the timeout, so an outage of the cluster does
 * not use it up.
 */
async function awaitArrival(id: string, clock: Clock, isKnown: () => Promise<boolean>): Promise<void> {
  for (let waitedMs = 0; waitedMs < ARRIVAL_MS;) {
    if (await isKnown()) return;
    const pauseMs = Math.min(waitedMs + ARRIVAL_POLL_MIN_MS, ARRIVAL_POLL_MAX_MS);
    await new Promise<void>((resolve) => clock.after(pauseMs, resolve));
    waitedMs += pauseMs;
  }
  throw new SchedulerUnavailable(
    `${id} has not reached the cluster within ${ARRIVAL_MS / 1_000} s, or has been removed from the history; ` +
      'check that its transaction has committed and that a relay is running, and look for an error in orrery_outbox',
    true,
  );
}

/** See `Scheduler.relay`. */
export function startRelay(
  submitter: Submitter,
  database: DatabaseClient,
  options: RelayOptions,
  defaultLog: Log,
): OutboxRelay {
  const driver = requireDriver('relay', database);
  if (driver.isTransaction === true)
    throw new TaskRejected('relay: got a transaction; pass the pool or the database object');
  requireKnown(options, { pollMs: true, log: true });
  const { pollMs = 1_000, log = defaultLog } = options;
  if (!Number.isInteger(pollMs) || pollMs < 10 || pollMs > 60_000)
    throw new TaskRejected(`pollMs: expected a whole number from 10 to 60,000, got ${pollMs}`);
  return new OutboxRelay(database, driver, {
    ask: async (request) => submitter.client().ask(request),
    clock: databaseClockOf(submitter),
    pollMs,
    log,
  });
}
