import type { Etcd3, IEvent, IWatchCreateRequest, IWatchResponse } from 'etcd3';
import { clearTimeout, setTimeout } from '../../runtime/node/real-time.js';
import type { EtcdClient } from './client.js';
import type { EtcdConnection } from './connection.js';
import { EtcdFailure, failureOf } from './errors.js';

export interface Watched {
  readonly request: Pick<IWatchCreateRequest, 'key' | 'range_end' | 'filters' | 'prev_kv'>;
  /** The first revision whose events have not been delivered. `take` advances it. */
  readonly nextRevision: number;
  /** Receives, in order, all events from the current position up to but excluding `nextRevision`. */
  take(events: readonly IEvent[], nextRevision: number): void;
  fail(failure: EtcdFailure): void;
}

type Stream = Awaited<ReturnType<Etcd3['watchClient']['watch']>>;

interface Placed {
  readonly watched: Watched;
  /** The `start_revision` sent to etcd. At first it is 0 ("from now on"). `handleCreated` may retry with a past one. */
  readonly startRevision: number;
  /** The events received so far, while etcd sends one revision in several fragments. */
  held: readonly IEvent[];
}

const RETRY_MIN_MS = 50;
const RETRY_MAX_MS = 1000;
/**
 * A watch may start at most this many revisions in the past. To catch a watch up, etcd reads every change since its
 * start and blocks writes meanwhile. If that took seconds, leases would expire, and the watch would time out and be
 * retried, blocking etcd again.
 */
export const WATCHED_BACK_REVISIONS_MAX = 2_000;

/** Runs all watches on one etcd stream. If it breaks, they resume on a new stream without gaps or duplicates. */
export class WatchStream {
  private stream: Promise<Stream> | undefined;
  private client: EtcdClient | undefined;
  private readonly watched = new Set<Watched>();
  /** The watches, by their id on the current stream. */
  private readonly placed = new Map<number, Placed>();
  /** The watch ids that etcd has not confirmed yet, in the order in which they were requested. */
  private readonly creating: { readonly id: number; readonly onCreated: () => void }[] = [];
  /** Watches that were rejected once, possibly because of an expired auth token. */
  private readonly refused = new WeakSet<Watched>();
  private lastId = 0;
  private failures = 0;
  private retry: NodeJS.Timeout | undefined;

  constructor(private readonly connection: EtcdConnection) {}

  add(watched: Watched): void {
    this.watched.add(watched);
    if (this.stream !== undefined) this.place(this.stream, watched);
    else if (this.retry === undefined) this.open();
  }

  end(watched: Watched): void {
    this.watched.delete(watched);
    for (const [id, placed] of this.placed) if (placed.watched === watched) this.remove(id);
  }

  /** Closes the stream, and schedules the opening of a new one. */
  leave(): void {
    const { stream } = this;
    this.stream = undefined;
    this.client = undefined;
    this.placed.clear();
    for (const { onCreated } of this.creating.splice(0)) onCreated();
    stream?.then(
      (opened) => opened.cancel(),
      () => undefined,
    );
    if (this.watched.size === 0 || this.retry !== undefined) return;
    const delayMs = Math.min(RETRY_MIN_MS * 2 ** this.failures, RETRY_MAX_MS);
    this.retry = setTimeout(() => this.open(), delayMs * (0.5 + Math.random() / 2));
  }

  close(): void {
    this.watched.clear();
    this.leave();
    clearTimeout(this.retry);
  }

  private open(): void {
    this.retry = undefined;
    if (this.watched.size === 0) return;
    const client = this.connection.present();
    const stream: Promise<Stream> = client
      .ask(({ watchClient }) => watchClient.watch())
      .then((opened) =>
        opened
          .on('data', (response) => {
            if (this.stream === stream) this.handleResponse(response);
          })
          .on('error', (thrown) => this.break(stream, thrown))
          .on('end', () => this.break(stream, new Error('the watch stream was closed'))),
      );
    stream.catch((thrown: unknown) => this.break(stream, thrown));
    this.stream = stream;
    this.client = client;
    for (const watched of this.watched) this.place(stream, watched);
  }

  private place(stream: Promise<Stream>, watched: Watched, startRevision = 0): void {
    this.lastId += 1;
    const id = this.lastId;
    this.placed.set(id, { watched, startRevision, held: [] });
    this.creating.push({ id, onCreated: this.connection.awaitResponse(this.client as EtcdClient) });
    this.write(stream, {
      create_request: {
        ...watched.request,
        watch_id: id,
        start_revision: startRevision,
        fragment: true,
        progress_notify: true,
      },
    });
  }

  private write(stream: Promise<Stream> | undefined, request: Parameters<Stream['write']>[0]): void {
    stream?.then(
      (opened) => {
        if (this.stream === stream) opened.write(request);
      },
      () => undefined,
    );
  }

  private break(stream: Promise<Stream>, thrown: unknown): void {
    if (this.stream !== stream) return;
    const failure = failureOf(thrown);
    const client = this.client as EtcdClient;
    this.leave();
    this.failures += 1;
    if (failure.scope === 'member') this.connection.leave(client);
    // It is not an outage until every endpoint has been tried.
    if (this.failures > this.connection.endpointCount) this.connection.noteOutage(failure);
  }

  private handleResponse(response: IWatchResponse): void {
    this.connection.noteResponse();
    const confirmed = response.created ? this.creating.shift() : undefined;
    confirmed?.onCreated();
    // Some etcd versions omit the id of a watch that they reject.
    const id = confirmed?.id ?? Number(response.watch_id);
    const placed = this.placed.get(id);
    if (placed === undefined) return;
    if (response.canceled) this.handleCancelled(id, placed.watched, response);
    else if (response.created) this.handleCreated(id, placed, Number(response.header.revision));
    else handleEvents(placed, response);
  }

  /**
   * Every watch is first created at the current revision. If it needs past events, this recreates it one revision
   * before the first missing event. The extra revision avoids a bug in etcd before 3.5.16: a watch that starts exactly
   * at the compaction revision can miss a deletion. Starting earlier makes such a watch fail with `compacted`.
   */
  private handleCreated(id: number, { watched, startRevision }: Placed, presentRevision: number): void {
    this.failures = 0;
    const { nextRevision } = watched;
    if (startRevision > 0 || nextRevision > presentRevision) return;
    this.remove(id);
    const oldestRevision = presentRevision + 1 - WATCHED_BACK_REVISIONS_MAX;
    if (nextRevision >= oldestRevision)
      this.place(this.stream as Promise<Stream>, watched, Math.max(1, nextRevision - 1));
    else this.fail(watched, outOfReach(oldestRevision));
  }

  private fail(watched: Watched, failure: EtcdFailure): void {
    this.watched.delete(watched);
    watched.fail(failure);
  }

  private remove(id: number): void {
    this.placed.delete(id);
    this.write(this.stream, { cancel_request: { watch_id: id } });
  }

  private handleCancelled(id: number, watched: Watched, response: IWatchResponse): void {
    const compactedRevision = Number(response.compact_revision);
    if (response.created && compactedRevision === 0 && !this.refused.has(watched)) {
      this.refused.add(watched);
      this.connection.renew();
      return;
    }
    this.placed.delete(id);
    this.fail(
      watched,
      compactedRevision > 0 ? outOfReach(compactedRevision) : failureOf(new Error(response.cancel_reason)),
    );
  }
}

function outOfReach(oldestRevision: number): EtcdFailure {
  return new EtcdFailure(
    'compacted',
    `events before revision ${oldestRevision} are no longer available; read the current state, then watch from there`,
  );
}

function handleEvents(placed: Placed, response: IWatchResponse): void {
  const { watched } = placed;
  if (response.events.length === 0) {
    // An empty response is etcd's progress notification: all events up to its revision have been sent.
    if (!response.fragment && placed.held.length === 0) deliverUpTo(watched, [], Number(response.header.revision));
    return;
  }
  const events = [...placed.held, ...response.events];
  const lastRevision = events.at(-1)?.kv.mod_revision as string;
  placed.held = response.fragment ? events.filter(({ kv }) => kv.mod_revision === lastRevision) : [];
  const whole = events.slice(0, events.length - placed.held.length);
  const last = whole.at(-1);
  if (last !== undefined) deliverUpTo(watched, whole, Number(last.kv.mod_revision));
}

function deliverUpTo(watched: Watched, events: readonly IEvent[], revision: number): void {
  const { nextRevision } = watched;
  if (revision < nextRevision) return;
  const fresh = events.filter(({ kv }) => Number(kv.mod_revision) >= nextRevision);
  watched.take(fresh, revision + 1);
}
