import { COORDINATOR_ACTOR, type CoordinatorAnswer, type WatchEvent } from '../../coordinator/index.js';
import { estimatedBytes } from '../../../runtime/codec/message-pack-size.js';
import type { LocalClient } from '../../../runtime/node/local-clients.js';
import { RequestError } from '../../../runtime/node/request-error.js';
import type { RunningNode } from '../../../runtime/node/running-node.js';
import { CoordinationError } from './coordination-error.js';
import { LinkedController, repeat } from '../../../runtime/node/requests/signals.js';

/** The options of `watch`. */
export interface WatchOptions {
  /** The first revision whose events are wanted. Default: the one after the store's current revision. */
  readonly fromRevision?: number | undefined;
  /** Ends the watch when it aborts. The loop then throws a `RequestError` with the code `aborted`. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * The watch pauses when this many events or bytes are waiting for the consumer. It later resumes from the store's
 * history.
 */
const BUFFERED_EVENTS_MAX = 10_000;
const BUFFERED_BYTES_MAX = 16 * 1024 * 1024;
/** The request is repeated this often, in case a custom coordinator's actor has restarted and forgotten the watch. */
const REQUEST_EVERY_MS = 1000;
/** Each subscription has its own connection, so one id is enough. */
const WATCH_ID = 'watch';

/** Yields each event under the prefix once and in order, until the signal aborts. */
export async function* eventsFrom(
  node: RunningNode,
  prefix: string,
  fromRevision: number,
  signal: AbortSignal,
): AsyncGenerator<WatchEvent, void> {
  let nextRevision = fromRevision;
  // A subscription closes when the consumer falls behind. The next one continues where it stopped.
  while (!signal.aborted) {
    const subscription = new Subscription(node, prefix, nextRevision, signal);
    try {
      for (let events = await subscription.take(); events.length > 0; events = await subscription.take()) {
        for (const event of events) {
          if (signal.aborted) return;
          yield event;
        }
      }
    } finally {
      subscription.close();
    }
    nextRevision = subscription.nextRevision;
  }
}

/** One watch at the coordinator. It closes itself when its buffer is full. */
class Subscription {
  readonly #connection: LocalClient;
  readonly #open: LinkedController;
  #buffer: WatchEvent[] = [];
  #bufferedBytes = 0;
  #error: Error | undefined;
  #wake = (): void => undefined;

  constructor(
    node: RunningNode,
    private readonly prefix: string,
    /** The first revision that has not been received. */
    public nextRevision: number,
    signal: AbortSignal,
  ) {
    this.#connection = node.connect((_, message) => this.#receive(message as CoordinatorAnswer));
    this.#open = new LinkedController(signal);
    this.#open.signal.addEventListener('abort', () => {
      if (!node.signal.aborted) this.#connection.ask(COORDINATOR_ACTOR, { type: 'unwatch', watchId: WATCH_ID });
      this.#connection.close();
      this.#open.unlink();
      this.#wake();
    });
    repeat(REQUEST_EVERY_MS, this.#open.signal, () => this.#request());
    this.#request();
  }

  /** Returns the buffered events as soon as there are any. Returns none once the subscription has closed. */
  async take(): Promise<readonly WatchEvent[]> {
    while (this.#buffer.length === 0 && !this.#open.signal.aborted) {
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    const events = this.#buffer;
    if (events.length === 0 && this.#error !== undefined) throw this.#error;
    this.#buffer = [];
    this.#bufferedBytes = 0;
    return events;
  }

  close(error?: Error): void {
    this.#error ??= error;
    this.#open.abort();
  }

  #request(): void {
    const { prefix, nextRevision: fromRevision } = this;
    const watch = { type: 'watch', watchId: WATCH_ID, prefix, fromRevision, ifMissing: true } as const;
    this.#connection.ask(COORDINATOR_ACTOR, watch);
  }

  #receive(message: CoordinatorAnswer): void {
    if (message.type === 'watch-events') return this.#add(message.revision, message.events);
    if (message.type !== 'watch-ended' && message.type !== 'failed') return;
    const what = `the watch of ${JSON.stringify(this.prefix)}`;
    // After any other error, the next request starts the watch again.
    if (message.error === 'compacted') {
      const text = `${what} needs revision ${this.nextRevision}, which the store has compacted; list() the prefix, and watch from the revision after that`;
      this.close(new CoordinationError('compacted', text, false));
    } else if (message.error === 'invalid') {
      const detail = message.type === 'failed' ? message.detail : 'the node has too many watches';
      this.close(new RequestError('invalid', `${what} was refused: ${detail}`, false));
    }
  }

  #add(revision: number, events: readonly WatchEvent[]): void {
    // A watch that was started again repeats the events that were on their way when the request was sent.
    if (revision < this.nextRevision) return;
    this.nextRevision = revision + 1;
    for (const event of events) {
      this.#buffer.push(event);
      this.#bufferedBytes += event.entry.key.length + estimatedBytes(event.entry.value);
    }
    if (this.#buffer.length >= BUFFERED_EVENTS_MAX || this.#bufferedBytes >= BUFFERED_BYTES_MAX) this.close();
    this.#wake();
  }
}
