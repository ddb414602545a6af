// The change log of Redis. It saves all keys at the start. Redis then reports each written key through `CLIENT TRACKING`, also
// for scripts, and `CommandLog` adds the writes that tracking misses. A trial's changes are the differences in those keys. To
// undo them, the log restores the saved dumps.
import { Buffer } from 'node:buffer';
import { parseReply } from '../../../database/engines/redis-client.js';
import type { DatabaseParams } from '../../../database/params.js';
import { ServerError } from '../../../database/server/server.js';
import { withoutQueueState } from '../../bull-queues.js';
import { uncompared, type Calls, type ChangeLog, type Row } from '../change-log.js';
import { CommandLog, infoOf } from './command-log.js';
import { readEntries, replaceEntries, type Entry } from './entries.js';
import { keyRows } from './key-rows.js';
import { decoded, pairsOf } from './members.js';
import { command, logIn } from './session.js';

/**
 * `undo` renews the keys that expire, so that every trial finds the same lifetimes. If there are more than `keys` of them, it
 * renews only those that expire within `withinMs`.
 */
const RENEWAL = { keys: 100, withinMs: 30_000 };

export class RedisLog implements ChangeLog {
  private readonly commands = new CommandLog();
  /** The keys as of `start`. A key has one entry for each numbered database that has it. */
  private saved: ReadonlyMap<string, readonly Entry[]> = new Map();
  /** When each changed key was last written. */
  private readonly writtenMsByKey = new Map<string, number>();
  /** For each saved key that expires or has a field that does: when it was saved or restored, and its shortest lifetime. */
  private readonly expiring = new Map<string, { readonly savedMs: number; readonly ttlMs: number }>();
  /** Whether this version of Redis lets the fields of a hash expire. */
  private canFieldsExpire = false;
  /** When the data was last saved or restored. */
  private restoredMs = 0;
  /** A command that has run and cannot be undone. */
  private irreversibleCommand: string | undefined;

  constructor(
    private readonly params: DatabaseParams,
    private readonly wallMs: () => number,
  ) {}

  *start(): Calls {
    yield* logIn(this.params);
    const listener = yield* command(['CLIENT', 'ID'], 'events');
    yield* command(['SUBSCRIBE', '__redis__:invalidate'], 'events');
    yield* command(['CLIENT', 'TRACKING', 'ON', 'BCAST', 'REDIRECT', String(listener)]);
    this.canFieldsExpire = (yield* infoOf('hpttl')) !== undefined;
    const entries = yield* readEntries([], this.canFieldsExpire);
    this.saved = Map.groupBy(entries, ({ key }) => key);
    this.noteRestored(this.saved.keys());
    yield* this.commands.start();
  }

  /** Takes the output of two sessions: commands from `monitor`, and the names of written keys from `events`. */
  notify(session: string, received: Buffer): number {
    let used = 0;
    for (;;) {
      const reply = parseReply(received, used, 'latin1');
      if (reply === undefined) return used;
      used = reply.end;
      if (session === 'monitor') this.commands.note(reply.value as string, this.wallMs());
      else {
        // A message is `[kind, channel, keys]`. A flush names no keys.
        const [, , named] = reply.value as (string[] | null)[];
        for (const key of named ?? this.saved.keys()) this.writtenMsByKey.set(key, this.wallMs());
      }
    }
  }

  *read(): Calls<readonly Row[]> {
    const commands = yield* this.commands.take();
    this.irreversibleCommand ??= commands.uncompared[0];
    // Tracking reports neither `SWAPDB` nor a change of a stream's groups.
    for (const key of commands.hasWrittenAllKeys ? this.saved.keys() : commands.written)
      if (this.saved.has(key) && !this.writtenMsByKey.has(key)) this.writtenMsByKey.set(key, this.restoredMs);
    const changed = [...this.writtenMsByKey];
    const current = Map.groupBy(yield* this.readChangedKeys(), ({ key }) => key);
    const readMs = this.wallMs();
    const rows = changed.flatMap(([key, writtenMs]) => {
      const { savedMs } = this.expiring.get(key) ?? { savedMs: 0 };
      const after = current.get(key) ?? [];
      // A key that expired by itself is no change of the trial.
      const hasExpired = ({ ttlMs }: Entry): boolean =>
        after.length === 0 && ttlMs >= 0 && savedMs + ttlMs <= writtenMs;
      const before = (this.saved.get(key) ?? []).filter((entry) => !hasExpired(entry));
      return keyRows({ before, after, savedMs, writtenMs, readMs, startMs: this.restoredMs });
    });
    // The bookkeeping of Bull and BullMQ is not the application's data.
    const compared = withoutQueueState([...rows, ...commands.published], {
      namedKeys: [...commands.named].map(decoded),
      fieldsOf: (name) => this.fieldsOf(name, current),
    });
    return [...compared, ...commands.uncompared.map(uncompared)];
  }

  *undo(): Calls {
    if (this.irreversibleCommand !== undefined) throw new ServerError(`${this.irreversibleCommand} cannot be undone`);
    // To renew a key, count it as written. It is then restored with its saved lifetime.
    const soonMs = this.expiring.size <= RENEWAL.keys ? Infinity : this.wallMs() + RENEWAL.withinMs;
    for (const [key, { savedMs, ttlMs }] of this.expiring)
      if (savedMs + ttlMs < soonMs) this.writtenMsByKey.set(key, savedMs);
    const keys = [...this.writtenMsByKey.keys()];
    const current = yield* this.readChangedKeys();
    this.noteRestored(keys);
    if (keys.length === 0) return;
    yield* replaceEntries(
      current,
      keys.flatMap((key) => this.saved.get(key) ?? []),
    );
    // The restore counts as a write too. Its notifications arrive before this reply, so they are cleared below.
    this.irreversibleCommand = (yield* this.commands.take()).uncompared[0];
    for (const key of keys) this.writtenMsByKey.delete(key);
  }

  private *readChangedKeys(): Calls<readonly Entry[]> {
    return this.writtenMsByKey.size === 0
      ? []
      : yield* readEntries([...this.writtenMsByKey.keys()], this.canFieldsExpire);
  }

  /** The fields that a hash has now, or had at the start. `name` is a row's name, so it may start with the number of a database. */
  private fieldsOf(name: string, current: ReadonlyMap<string, readonly Entry[]>): readonly string[] {
    const keys = [name, name.replace(/^\d+:/, '')].map((key) => Buffer.from(key).toString('latin1'));
    const entries = keys.flatMap((key) => [...(current.get(key) ?? []), ...(this.saved.get(key) ?? [])]);
    return entries.flatMap(({ type, contents }) => (type === 'hash' ? pairsOf(contents).map(([field]) => field) : []));
  }

  /** Notes that these keys have their saved lifetimes as of now. */
  private noteRestored(keys: Iterable<string>): void {
    this.restoredMs = this.wallMs();
    for (const key of keys) {
      const lifetimesMs = (this.saved.get(key) ?? [])
        .flatMap(({ ttlMs, expiringFields }) => [ttlMs, ...expiringFields.map(([, , fieldTtlMs]) => fieldTtlMs)])
        .filter((ttlMs) => ttlMs >= 0);
      const ttlMs = lifetimesMs.reduce((least, each) => Math.min(least, each), Infinity);
      if (ttlMs < Infinity) this.expiring.set(key, { savedMs: this.restoredMs, ttlMs });
    }
  }
}
