// Connects a `ChangeLog` to its database node. The test sends the node a `ChangeRequest`, the log's calls go to the server on
// sessions that bypass the simulated network, and the result is observed as a `ChangeReport`.
import { Buffer } from 'node:buffer';
import type { OperatingSystem } from '../../process/process.js';
import type { DatabaseParams } from '../../database/params.js';
import { ServerError } from '../../database/server/server.js';
import { firstOf, getOrInsert } from '../../../runtime/collections/lists.js';
import type { Call, Calls, ChangeLog } from './change-log.js';
import { MysqlLog } from './mysql/mysql-log.js';
import type { WrittenTables } from './mysql/written-tables.js';
import { PostgresLog } from './postgres/postgres-log.js';
import { RedisLog } from './redis/redis-log.js';

/** The value of a `message` for a database node. `changes` names the method of `ChangeLog`, and the rest are its arguments. */
export type ChangeRequest = {
  readonly changes: 'start' | 'read' | 'undo';
  readonly skippedIds?: number;
  readonly isPlain?: boolean;
};

/** Observed when a request is done. `rows` is JSON. */
export type ChangeReport = { readonly type: 'database-changes'; readonly rows?: string; readonly error?: string };

/** Opens a session that bypasses the network, and returns the function that sends on it. */
type Connect = (onOutput: (bytes: string) => void) => (bytes: string) => void;

/** A sample follows each write within this time. */
const SAMPLE_US = 1_000_000;

/** Runs the calls of a `ChangeLog` on a database node, one request at a time. */
export class ChangeTracker {
  private readonly log: ChangeLog;
  private readonly sessions = new Map<string, ReturnType<Connect>>();
  /** The requests in the order of arrival. The first one is running, and waits for the reply to `call`. */
  private readonly queue: Calls<unknown>[] = [];
  private call: Call | undefined;
  /** The latest sample, which is queued like a request but not reported. */
  private sample: Calls | undefined;
  private isSampleDue = false;

  constructor(
    private readonly system: OperatingSystem,
    params: DatabaseParams,
    writtenTables: WrittenTables,
    private readonly connect: Connect,
  ) {
    const wallMs = (): number => Math.floor(system.wallUs / 1000);
    this.log = {
      postgres: () => new PostgresLog(params),
      mysql: () => new MysqlLog(params, writtenTables, wallMs),
      redis: () => new RedisLog(params, wallMs),
    }[params.kind]();
    writtenTables.onWrite = () => this.sampleSoon();
  }

  receive(value: unknown): void {
    const { changes, skippedIds = 0, isPlain = false } = (value ?? {}) as ChangeRequest;
    if (!['start', 'read', 'undo'].includes(changes)) return;
    this.enqueue(changes === 'read' ? this.log.read(isPlain) : this.log[changes](Number(skippedIds)));
  }

  private sampleSoon(): void {
    if (this.isSampleDue) return;
    this.isSampleDue = true;
    this.system.loop.after(SAMPLE_US, 'database', () => {
      this.isSampleDue = false;
      if (this.queue.length > 0) return;
      this.sample = this.log.sample?.();
      if (this.sample !== undefined) this.enqueue(this.sample);
    });
  }

  private enqueue(calls: Calls<unknown>): void {
    this.queue.push(calls);
    if (this.queue.length === 1) this.proceed(undefined);
  }

  /** Passes a reply or its error to the running request, and sends its next call. */
  private proceed(reply: unknown, failure?: ServerError): void {
    let step: IteratorResult<Call, unknown>;
    try {
      step = failure === undefined ? firstOf(this.queue).next(reply) : firstOf(this.queue).throw(failure);
    } catch (error) {
      return this.fail(error);
    }
    const { done, value } = step;
    if (done) return this.finish(value === undefined ? {} : { rows: JSON.stringify(value) });
    this.call = value;
    const send = getOrInsert(this.sessions, value.session, () => this.open(value.session));
    send(value.bytes.toString('latin1'));
  }

  private fail(error: unknown): void {
    if (!(error instanceof ServerError)) throw error;
    this.finish({ error: error.message });
  }

  private finish(result: Omit<ChangeReport, 'type'>): void {
    this.call = undefined;
    if (this.queue.shift() !== this.sample) this.system.observe({ type: 'database-changes', ...result });
    if (this.queue.length > 0) this.proceed(undefined);
  }

  /** A session's output is the reply to the running call, or else a notification. Incomplete output is kept for later. */
  private open(session: string): ReturnType<Connect> {
    let unread = '';
    return this.connect((bytes) => {
      const received = Buffer.from(unread + bytes, 'latin1');
      unread = '';
      try {
        if (this.call?.session !== session) {
          unread = received.toString('latin1', this.log.notify?.(session, received));
          return;
        }
        const reply = this.call.parse(received);
        if (reply === undefined) unread = received.toString('latin1');
        else this.proceed(reply.value);
      } catch (error) {
        if (error instanceof ServerError && this.call?.session === session) this.proceed(undefined, error);
        else this.fail(error);
      }
    });
  }
}
