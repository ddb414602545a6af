import { Buffer } from 'node:buffer';
import type { OperatingSystem } from '../../process/process.js';
import type { DatabaseParams } from '../../database/params.js';
import { ServerError } from '../../database/server/server.js';
import type { Call, Calls, ChangeLog } from './change-log.js';
import { PostgresLog } from './postgres-log.js';
import { RedisLog } from './redis-log.js';

/** The value of a `message` for a database node. It calls the method of `ChangeLog`. */
export type ChangeRequest = { readonly changes: 'start' | 'read' | 'undo'; readonly skippedIds?: number };

/** Observed when a request is done. `rows` is JSON. */
export type ChangeReport = { readonly type: 'database-changes'; readonly rows?: string; readonly error?: string };

/** Opens a session that bypasses the network, and returns the function that sends on it. */
type Connect = (onOutput: (bytes: string) => void) => (bytes: string) => void;

/** Runs the calls of a `ChangeLog` on a database node, one request at a time. */
export class ChangeTracker {
  private readonly log: ChangeLog;
  private readonly sessions = new Map<string, ReturnType<Connect>>();
  private readonly queue: Calls<unknown>[] = [];
  private call: Call | undefined;

  constructor(
    private readonly system: OperatingSystem,
    params: DatabaseParams,
    private readonly connect: Connect,
  ) {
    const wallMs = (): number => Math.floor(system.wallUs / 1000);
    this.log = params.kind === 'postgres' ? new PostgresLog(params) : new RedisLog(params, wallMs);
  }

  receive(value: unknown): void {
    const { changes, skippedIds = 0 } = (value ?? {}) as ChangeRequest;
    if (!['start', 'read', 'undo'].includes(changes)) return;
    if (this.queue.push(this.log[changes](Number(skippedIds))) === 1) this.proceed(undefined);
  }

  private proceed(reply: unknown): void {
    const { done, value } = this.queue[0]!.next(reply);
    if (done) return this.finish(value === undefined ? {} : { rows: JSON.stringify(value) });
    this.call = value;
    if (!this.sessions.has(value.session)) this.sessions.set(value.session, this.open(value.session));
    this.sessions.get(value.session)!(value.bytes.toString('latin1'));
  }

  private finish(result: Omit<ChangeReport, 'type'>): void {
    this.call = undefined;
    this.queue.shift();
    this.system.observe({ type: 'database-changes', ...result });
    if (this.queue.length > 0) this.proceed(undefined);
  }

  private open(session: string): ReturnType<Connect> {
    let unread = '';
    return this.connect((bytes) => {
      const received = Buffer.from(unread + bytes, 'latin1');
      unread = '';
      try {
        const isAwaited = this.call?.session === session;
        const reply = isAwaited ? this.call!.parse(received) : undefined;
        if (reply !== undefined) this.proceed(reply.value);
        else unread = received.toString('latin1', isAwaited ? 0 : this.log.notify?.(received));
      } catch (error) {
        if (!(error instanceof ServerError)) throw error;
        this.finish({ error: error.message });
      }
    });
  }
}
