import type { StandardSchemaV1 } from '@standard-schema/spec';
import type { Plain } from '../../runtime/schema/data.js';
import type { AnySignals } from '../replay/signal-types.js';
import type { Stored } from '../../service/values/stored.js';
import { WEB_CLOCK } from '../clock.js';
import type { Connection } from '../connection.js';
import type { SchemaOption } from '../input.js';
import { listRuns, type ListedRun, type RunFilter } from '../listed-runs.js';
import { Runs, type Run } from '../runs.js';
import { Schedules } from '../schedules.js';
import type { Submitter } from '../submittable.js';
import type { TaskOptions } from '../task-options.js';
import { readTask, type AnySpec, type TaskSpec } from '../task-spec.js';
import { Task } from '../task.js';
import { fetchTransport } from './fetch-transport.js';
import { RemoteConnection } from './remote-connection.js';
import { RequestQueue } from './request-queue.js';
import { clusterOf, type ConnectionSettings } from './settings.js';
import type { OutboxRelay } from '../outbox/relay.js';
import type { DatabaseClient } from '../outbox/drivers.js';
import { startRelay, type RelayOptions } from '../transactions.js';
import { validateOptionNames } from '../../runtime/parsing/did-you-mean.js';

export interface ClientSettings extends ConnectionSettings {
  /** Replaces the global `fetch`, for example to trust a private certificate authority or to use a proxy. */
  readonly fetch?: typeof fetch;
}

const SETTINGS: readonly string[] = ['url', 'token', 'allowPlaintext', 'requestTimeoutMs', 'fetch'];

/**
 * Submits and follows runs, on any platform that has `fetch`. It needs no `start`, and keeps the process alive only
 * while a call is pending.
 *
 * @example
 * ```ts
 * const client = new Client({ url: 'https://orrery.example.org:7200', token });
 * const run = await client.task<string, string>('greet').submit('Ada');
 * console.log(await run.result());
 * ```
 */
export class Client {
  /** See `Scheduler.schedules`. */
  readonly schedules: Omit<Schedules, 'diff'>;
  readonly #queue: RequestQueue;
  readonly #submitter: Submitter;
  readonly #relays: OutboxRelay[] = [];

  /** @throws TypeError if a setting is invalid, or if the token would be sent to another machine unencrypted. */
  constructor(settings: ClientSettings) {
    const unknown = validateOptionNames(settings, SETTINGS);
    if (unknown !== undefined) throw new TypeError(unknown);
    const transport = fetchTransport(settings.fetch ?? ((...request) => fetch(...request)));
    this.#queue = new RequestQueue(clusterOf(settings), transport, WEB_CLOCK);
    const connection = new RemoteConnection(this.#queue);
    const client = (): Connection => connection;
    const runs = new Runs(client, WEB_CLOCK);
    this.#submitter = { client, runs, clock: WEB_CLOCK };
    this.schedules = new Schedules(client, runs, () =>
      Promise.reject(new TypeError('diff: a Client cannot read files; use a Scheduler from orrery/tasks')),
    );
  }

  /** Returns a task from `defineTask`, for submitting and scheduling. */
  task<Input, Result, Signals = AnySignals>(
    spec: TaskSpec<Input, Result, unknown, Signals>,
  ): Task<Input, Stored<Result>, Signals>;
  /** Returns a task for submitting and scheduling. `schema` validates its input. */
  task<Schema extends StandardSchemaV1, Result = unknown>(
    name: string,
    options: TaskOptions & SchemaOption<Schema>,
  ): Task<StandardSchemaV1.InferInput<Schema>, Stored<Result>>;
  /** Returns a task for submitting and scheduling. Its runs wait until a worker has its handler. */
  task<Input = unknown, Result = unknown>(name: string, options?: TaskOptions): Task<Input, Stored<Result>>;
  task(task: string | AnySpec, given?: TaskOptions): Task<unknown, unknown> {
    const { name, options, schema } = readTask(task, given);
    return new Task(name, options, this.#submitter, schema);
  }

  /** Returns a handle to the run with this id. Does not check that the run exists. */
  run<Result, Signals = AnySignals>(id: string): Run<Stored<Result>, Signals> {
    return this.#submitter.runs.byId(id);
  }

  /** See `Scheduler.runs`. */
  runs<Input = Plain>(filter: RunFilter = {}): AsyncGenerator<ListedRun<Input>, void> {
    return listRuns(this.#submitter.client, this.#submitter.runs, filter) as AsyncGenerator<ListedRun<Input>, void>;
  }

  /** See `Scheduler.relay`. A relay keeps the process alive until it or the client is closed. */
  relay(database: DatabaseClient, options: RelayOptions = {}): OutboxRelay {
    const relay = startRelay(this.#submitter, database, options, (level, event, fields) => {
      if (level !== 'info') globalThis.console.warn(event, fields);
    });
    this.#relays.push(relay);
    return relay;
  }

  /** Stops the relays, and rejects all pending and future calls with `SchedulerUnavailable`. */
  close(): void {
    for (const relay of this.#relays) void relay.close();
    this.#queue.close();
  }
}
