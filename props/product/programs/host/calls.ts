// The calls that the simulated user can send to a host. `main.ts` receives them and invokes the method with that name.
// Most methods are thin wrappers around the library. They return JSON, which the user reports for the properties to
// check.
import { request, type IncomingMessage } from 'node:http';
import { buffer } from 'node:stream/consumers';
import {
  defineTask,
  ResultNotKept,
  SchedulerUnavailable,
  TaskFailed,
  type LogOptions,
  type Run,
  type RunFilter,
  type Scheduler,
  type SubmitOptions,
  type Task,
} from '../../../../tasks/index.js';
import type { Client } from '../../../../tasks/remote/exports.js';
import { taskOf, type Job, type Probe } from '../../application/application.js';
import { compare, type Effect } from '../../application/observations.js';
import { describe, NOT_KEPT, valueOf } from '../../application/values.js';
import { API_PORT, application, TOKEN } from '../environment.js';
import { inTransaction, throughDriver } from './database.js';
import { collect, probes } from './probes.js';
import { optionsOf, type Tasks } from './tasks.js';
import { inputOf, type Input } from './work.js';
import { setTimeout as sleep } from 'node:timers/promises';
import { itemAt, required } from '../../../required.js';
import type { Exercise } from '../../application/themes.js';

type Accepted = { path: string; runId: string; isDuplicate: boolean };
/** A listed run. `endedMs` is wall-clock time, or 0 while the run is open. */
type Listed = { runId: string; task: string; attempts: number; reason: string; endedMs: number };
/** Consecutive lines that one call of a handler wrote. */
type LineRange = { id: string; from: number; count: number; length: number };
/** A `RunFilter` that can be sent as JSON. */
export type Search = Omit<RunFilter, 'since' | 'until' | 'onGap'> & {
  readonly sinceMs?: number;
  readonly untilMs?: number;
};

export class Calls {
  constructor(
    private readonly scheduler: Scheduler,
    /** Undefined on a member of a cluster, which has no handlers. */
    private readonly registered: Tasks | undefined,
    /** The scheduler itself, or in some seeds the light remote client. */
    private readonly client: Pick<Client, 'task' | 'run'>,
  ) {}

  private get tasks(): Tasks {
    return required(this.registered, "this host's tasks");
  }

  /** Submits one run of the job for each path. */
  async submit(job: Job, paths: readonly string[]): Promise<Accepted[]> {
    const { delayMs, ...undelayed } = job.options;
    const task = job.story.kind === 'shards' ? this.#taskOf(job).sharded(job.story.count) : this.#taskOf(job);
    const inputs = paths.map((path) => inputOf(job.program, path));
    const submit = async (options: SubmitOptions): Promise<readonly Run<unknown>[]> =>
      inputs.length > 1 ? task.submitMany(inputs, options) : [await task.submit(itemAt(inputs, 0), options)];
    // `job.via` chooses the way to submit. `date` passes the delay as `at`. `commit` and `rollback` submit through the
    // outbox, in a database transaction that ends in that way.
    const usesDate = job.via === 'date' && delayMs !== undefined;
    const options = usesDate ? { ...undelayed, at: new Date(Date.now() + delayMs) } : job.options;
    const runs = await (job.via === 'commit' || job.via === 'rollback'
      ? inTransaction((client) => submit({ ...options, transaction: throughDriver(client) }), job.via)
      : submit(options));
    return runs.map(({ id, isDuplicate }, index) => ({ path: itemAt(paths, index), runId: id, isDuplicate }));
  }

  /** Waits for the run to end. The state is `MISSING` if the scheduler does not know the run. */
  async result(runId: string): Promise<{ runId: string; state: string; detail: string }> {
    try {
      return { runId, state: 'SUCCEEDED', detail: describe(await this.client.run(runId).result()) };
    } catch (error) {
      if (error instanceof ResultNotKept) return { runId, state: 'SUCCEEDED', detail: NOT_KEPT };
      if (!(error instanceof TaskFailed)) throw error;
      const isMissing = (await this.client.run(runId).state()) === undefined;
      return { runId, state: isMissing ? 'MISSING' : error.state, detail: error.message };
    }
  }

  async inspect(runId: string): Promise<{ state: string; heldBack: string; progress: string }> {
    const run = this.client.run(runId);
    const [state = 'MISSING', heldBack = '', progress] = await Promise.all([
      run.state(),
      run.heldBack(),
      run.progress(),
    ]);
    return { state, heldBack, progress: describe(progress?.value) };
  }

  /** Succeeds once the scheduler has started. Until then, `main.ts` refuses every call of this class. */
  ping(): void {}

  async state(runId: string): Promise<string> {
    return (await this.client.run(runId).state()) ?? 'MISSING';
  }

  cancel(runId: string, force: boolean): Promise<boolean> {
    return this.client.run(runId).cancel({ force });
  }

  /**
   * Returns the id of the new run. A retry can be refused because the failed run left signals unread, and the error
   * then names them as `unread:…`. No generated wait needs those signals, so a second try lists them in `repeat`.
   * It does the same with `same:values`, because no generated step takes a random value as its key, and with
   * `same:signals`, because a generated `undo` reverses only its own step. A generated `onFailure` task only alerts.
   * The `undo` of a generated call counts as reversing its whole child, so the second try names such calls too.
   */
  async retry(runId: string, fromFailedStep: boolean, repeat: string[] = [], keepOthers = false): Promise<string> {
    const options = { fromFailedStep, repeat, keepOthers };
    try {
      return (await this.client.run(runId).retry(options)).id;
    } catch (error) {
      // An override can move the cut, and so lead to another refusal.
      const named = String(error).match(/(?<=")(unread:[^"]+|same:values|same:signals)/g) ?? [];
      const calls = String(error).match(/(?<=")[^",]+(?="(, "[^"]+")* was compensated, but its child)/g) ?? [];
      const all = [...new Set([...repeat, ...named, ...calls])];
      const doubts = /its onFailure task|has (not read|rejected) a signal|reversed a payment|but a repeated step/;
      const confirms = !keepOthers && doubts.test(String(error));
      if (all.length === repeat.length && !confirms) throw error;
      return this.retry(runId, fromFailedStep, all, keepOthers || confirms);
    }
  }

  /** Retries a run with the input of another path. */
  async repeat(runId: string, { program }: Job, path: string): Promise<string> {
    return (await this.client.run(runId).retry({ input: inputOf(program, path), fresh: true })).id;
  }

  /**
   * Sends the job's signal number `index`, to the run's id or to its key. The signal's own key makes a repeat harmless.
   */
  async signal(runId: string, job: Job, index: number): Promise<{ id: string; name: string }> {
    const { name, payload: spec } = itemAt(job.signals, index);
    const { key, namespace } = job.options;
    const id = `${job.id} ${name} ${index}`;
    const payload = { id, spec, value: valueOf(spec, id) };
    if (key === undefined || job.via === 'task') await this.client.run(runId).signal(name, payload, { key: id });
    else await this.#taskOf(job).signal(key, name, payload, { key: id, ...(namespace && { namespace }) });
    return { id, name };
  }

  async addToCart(item: string): Promise<{ id: string }> {
    await this.tasks.cart.submitWithSignal(null, { name: 'add', payload: item }, { key: 'cart' });
    return { id: item };
  }

  /** Creates a schedule that ticks once a second, `ticks` times. It ends 1 ms before the next tick would be due. */
  async schedule(job: Job, startMs: number): Promise<void> {
    if (job.story.kind !== 'schedule') return;
    const { ticks, options } = job.story;
    const when = {
      cron: '@every 1s',
      start: new Date(startMs),
      end: new Date(startMs + 1_000 * ticks - 1),
      ...options,
    };
    await this.#taskOf(job).schedule(job.id, when, { ...inputOf(job.program, job.id), isScheduled: true });
  }

  async ticks(id: string): Promise<{ dueMs: number; runId: string }[]> {
    const ticks = await this.scheduler.schedules.ticks(id);
    return ticks.flatMap(({ dueAt, outcome, runId }) =>
      outcome === 'ran' ? { dueMs: dueAt.getTime(), runId: required(runId, 'the run of a tick') } : [],
    );
  }

  async pause(name: string): Promise<boolean> {
    await this.client.task(name).pause();
    return this.client.task(name).isPaused();
  }

  resume(name: string): Promise<void> {
    return this.client.task(name).resume();
  }

  probe(probe: Probe, id: string): Promise<void> {
    return probes[probe](this.scheduler, this.tasks, id);
  }

  async exercise(name: Exercise): Promise<void> {
    const { runExercise } = await import('../exercises/index.js');
    await runExercise(name, this.scheduler);
  }

  /**
   * Checks that the store has room for an input of this many characters. The task `days` returns its input as a number,
   * so it returns 1 for a `1` that is padded with spaces.
   */
  async fill(size: number): Promise<void> {
    compare('the result of new work', await (await this.tasks.days.submit('1'.padEnd(size))).result(), 1);
  }

  async list(search: Search): Promise<{ search: Search; runs: Listed[]; hasGap: boolean }> {
    const { sinceMs, untilMs, ...filter } = search;
    let hasGap = false;
    const range = { ...(sinceMs && { since: new Date(sinceMs) }), ...(untilMs && { until: new Date(untilMs) }) };
    const listed = await collect(this.scheduler.runs({ ...filter, ...range, onGap: () => (hasGap = true) }));
    const runs = listed.map(({ id, task, attempts, reason = '', endedAt }) => ({
      runId: id,
      task,
      attempts,
      reason,
      endedMs: endedAt?.getTime() ?? 0,
    }));
    return { search, runs, hasGap };
  }

  /**
   * Reads a run's log, and summarises it. Each attempt writes lines of the form `ID NUMBER я…`, where ID identifies the
   * attempt. Its lines 0, 1 and 2 become the range `{ id, from: 0, count: 3 }`, whose `length` counts their characters.
   * `omitted` counts the lines that the log says it has dropped.
   */
  async logs(
    runId: string,
    options: LogOptions,
  ): Promise<{ options: LogOptions; ranges: LineRange[]; omitted: number; hasGap: boolean }> {
    let hasGap = false;
    const ranges: LineRange[] = [];
    let omitted = 0;
    for await (const { text, stream, omittedBefore } of this.client
      .run(runId)
      .logs({ ...options, onGap: () => (hasGap = true) })) {
      // A thread that logs too fast reports its dropped messages in a line of the log.
      omitted += omittedBefore + Number(/^\[(\d+) messages omitted/.exec(text)?.[1] ?? 0);
      // A long line comes in parts. Only its first part has the id, and the others add to the range's length.
      const [, id, number] = /^(\w{8}) (\d+) я/.exec(text) ?? [];
      const last = ranges.at(-1);
      if (id !== undefined) {
        // Attempts write even lines with `log.info`, and odd ones with `log.warn`.
        compare(`the stream of a line of ${runId}`, stream, Number(number) % 2 === 0 ? 'info' : 'warn');
        if (last?.id === id && last.from + last.count === Number(number)) last.count++;
        else ranges.push({ id, from: Number(number), count: 1, length: 0 });
      }
      const current = ranges.at(-1);
      if (current !== undefined) current.length += text.length;
    }
    return { options, ranges, omitted, hasGap };
  }

  /** Calls this member's HTTP API. A body that is not JSON is returned in base64. */
  async http(method: string, route: string): Promise<{ status: number; body: unknown; lacksHistory: boolean }> {
    const target = {
      host: '127.0.0.1',
      port: API_PORT,
      method,
      path: `/api/v1/${route}`,
      headers: { authorization: `Bearer ${TOKEN}` },
    };
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) =>
        request(target, resolve).on('error', reject).end(),
      );
      const { statusCode: status = 0, headers } = response;
      const bytes = await buffer(response);
      if (status === 503) throw new Error(bytes.toString());
      const body: unknown = headers['content-type']?.includes('json')
        ? JSON.parse(bytes.toString())
        : bytes.toString(status === 200 ? 'base64' : 'utf8');
      return { status, body, lacksHistory: headers['orrery-history'] === 'missing' };
    } catch (error) {
      // The user treats this like any other call with an unknown outcome.
      throw new SchedulerUnavailable(String(error), true);
    }
  }

  record(runId: string): ReturnType<Calls['http']> {
    return this.http('GET', `tasks/${encodeURIComponent(runId)}`);
  }

  steps(runId: string): ReturnType<Calls['http']> {
    return this.http('GET', `tasks/${encodeURIComponent(runId)}/steps?limit=1000`);
  }

  /**
   * Makes PostgreSQL refuse the archive's writes as a full disk would. It fails until a member has created the tables.
   */
  async setArchiveFull(isFull: boolean): Promise<void> {
    const change = (table: string): string =>
      isFull
        ? `CREATE OR REPLACE TRIGGER refuse BEFORE INSERT ON ${table} EXECUTE FUNCTION disk_full()`
        : `DROP TRIGGER IF EXISTS refuse ON ${table}`;
    for (const table of ['orrery_runs', 'orrery_logs']) await inTransaction((client) => client.query(change(table)));
  }

  /** Blocks the archive's writes, as building an index does. */
  lockArchive(forMs: number): Promise<void> {
    return inTransaction(async (client) => {
      await client.query(`SET LOCAL idle_in_transaction_session_timeout = ${forMs + 1_000}`);
      await client.query('LOCK TABLE orrery_logs IN SHARE MODE');
      await sleep(forMs);
    });
  }

  outboxSize(): Promise<number> {
    return inTransaction(async (client) => (await client.query('SELECT id FROM orrery_outbox')).rows.length);
  }

  /** The side effects that the work has written to PostgreSQL. */
  effects(): Promise<Effect[]> {
    return inTransaction(async (client) => (await client.query<Effect>('SELECT * FROM effects')).rows);
  }

  /**
   * The registered task, or with `via: 'definition'` a handle from `defineTask`, as a producer without handlers uses.
   */
  #taskOf({ program, via }: Job): Task<Input, unknown> {
    const task = taskOf(application, program);
    if (via !== 'definition' || task.kind === 'workflow') return this.tasks.named(task.name);
    return this.client.task(defineTask<Input, unknown>(task.name, optionsOf(task)));
  }
}
