import type { IEvent, IKeyValue, IWatchCreateRequest } from 'etcd3';
import type { KeyValue, WatchEvent } from '../../protocols/coordinator/index.js';
import type { StoreAnswer } from '../../protocols/lease/index.js';
import type { WatchSpec } from '../../protocols/lease/messages.js';
import type { Change } from '../../protocols/store/index.js';
import type { EtcdConnection } from './connection.js';
import { failureOf, type EtcdFailure } from './errors.js';
import { rangeOfSpan } from './requests.js';
import { presentRevision } from './reads.js';
import { entryOf } from './results.js';
import type { Watched, WatchStream } from './watch-stream.js';

/** If a lagging subscriber makes no progress for this long, its events are assumed lost and are resent. */
const LOST_AFTER_MS = 1000;

interface Surroundings {
  readonly connection: EtcdConnection;
  readonly stream: WatchStream;
  readonly respond: (message: StoreAnswer) => void;
  readonly fail: (failure: EtcdFailure) => void;
}

/** One watch of a session. Turns etcd's events into batches, each starting where the previous one ended. */
export class SessionWatch implements Watched {
  readonly request: Watched['request'];
  /** The first revision not yet sent to the subscriber. 0 until the watch's starting revision is known. */
  nextRevision = 0;
  private startRevision = 0;
  /** Set while the subscriber lags. It holds the revision at which the subscriber is stuck, and when that started. */
  private behind: { readonly revision: number; readonly sinceMs: number } | undefined;
  private isStarting = false;
  private hasEnded = false;
  private readonly canHaveEvents: boolean;

  constructor(
    private readonly session: string,
    private readonly spec: WatchSpec,
    private readonly around: Surroundings,
  ) {
    const range = rangeOfSpan(spec);
    this.canHaveEvents = range !== undefined;
    this.request = {
      ...range,
      prev_kv: spec.previous === true,
      filters: filtersOf(spec),
    };
  }

  isFor({ prefix, from, end, previous, without }: WatchSpec): boolean {
    const { spec } = this;
    const isSameRange = prefix === spec.prefix && from === spec.from && end === spec.end;
    return isSameRange && previous === spec.previous && without?.join() === spec.without?.join();
  }

  /** The subscriber periodically reports which revision it needs next. This restarts the watch there if necessary. */
  syncWith({ nextRevision, report }: WatchSpec): void {
    if (this.nextRevision === 0) {
      if (nextRevision > 0) this.placeAt(nextRevision);
      else if (!this.isStarting) this.startNow().catch((thrown: unknown) => this.failToStart(failureOf(thrown)));
      return;
    }
    if (nextRevision === this.nextRevision) {
      this.behind = undefined;
      if (report === true) this.sendBatch([], nextRevision);
    } else if (nextRevision > this.nextRevision || this.hasLost(nextRevision)) {
      this.placeAt(nextRevision === 0 ? this.startRevision : nextRevision, nextRevision === 0);
    }
  }

  private hasLost(revision: number): boolean {
    if (this.behind?.revision !== revision) this.behind = { revision, sinceMs: Date.now() };
    return Date.now() - this.behind.sinceMs >= LOST_AFTER_MS;
  }

  /** Restarts the watch at a revision, regardless of what was sent before. */
  placeAt(revision: number, sendsEmptyBatch = false): void {
    this.around.stream.end(this);
    this.behind = undefined;
    this.nextRevision = revision;
    if (sendsEmptyBatch) this.sendBatch([], revision);
    if (this.canHaveEvents) this.around.stream.add(this);
  }

  take(events: readonly IEvent[], nextRevision: number): void {
    this.sendBatch(changesOf(events, this.spec.previous === true), nextRevision);
  }

  fail(failure: EtcdFailure): void {
    this.hasEnded = true;
    this.around.fail(failure);
  }

  end(): void {
    this.hasEnded = true;
    this.around.stream.end(this);
  }

  /** Starts the watch at the next revision. That takes a linearizable read, as the connected etcd member may lag. */
  private async startNow(): Promise<void> {
    this.isStarting = true;
    const revision = await presentRevision(this.around.connection);
    this.isStarting = false;
    if (this.hasEnded || this.nextRevision !== 0) return;
    this.startRevision = revision + 1;
    this.placeAt(this.startRevision, true);
  }

  private failToStart(failure: EtcdFailure): void {
    this.isStarting = false;
    // If etcd is unreachable, do not fail. The subscriber's next periodic request will retry the watch.
    if (!failure.isOutage && !this.hasEnded) this.fail(failure);
  }

  private sendBatch(changes: readonly Change[], nextRevision: number): void {
    const { session, nextRevision: fromRevision } = this;
    const { watchId } = this.spec;
    this.nextRevision = nextRevision;
    // No events are buffered here, so the subscriber now has every change before `nextRevision`.
    const revision = nextRevision - 1;
    this.around.respond({ type: 'store-watch-batch', session, watchId, fromRevision, nextRevision, revision, changes });
  }
}

function filtersOf({ without = [] }: WatchSpec): NonNullable<IWatchCreateRequest['filters']> {
  return without.map((kind) => (kind === 'put' ? 'Noput' : 'Nodelete'));
}

function changesOf(events: readonly IEvent[], isPreviousWanted: boolean): readonly Change[] {
  const changes: { readonly revision: number; readonly events: WatchEvent[] }[] = [];
  for (const event of events) {
    const revision = Number(event.kv.mod_revision);
    const last = changes.at(-1);
    const converted = eventOf(event, isPreviousWanted);
    if (last?.revision === revision) last.events.push(converted);
    else changes.push({ revision, events: [converted] });
  }
  return changes;
}

/** For a deletion, etcd sends only the key and revision. Other fields come from `prev_kv`, if it was requested. */
function eventOf({ type, kv, prev_kv }: IEvent, isPreviousWanted: boolean): WatchEvent {
  const before = (prev_kv as IKeyValue | null) === null ? undefined : entryOf(prev_kv);
  const isPut = (type as unknown) === 'Put';
  const entry: KeyValue = isPut
    ? entryOf(kv)
    : { ...(before ?? entryOf(kv, true)), value: null, modRevision: Number(kv.mod_revision) };
  const kind = isPut ? 'put' : 'delete';
  if (!isPreviousWanted) return { kind, entry };
  const previous = before ?? (isPut && entry.version === 1 ? null : undefined);
  return previous === undefined ? { kind, entry } : { kind, entry, previous };
}
