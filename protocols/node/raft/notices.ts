import type { RaftAnswer } from '../../raft/messages.js';
import { decode, type Encoded } from '../../raft/state-machine/requests.js';
import { estimatedBytes } from '../../../runtime/codec/message-pack-size.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import { RequestError } from '../../../runtime/node/request-error.js';
import type { RunningNode } from '../../../runtime/node/running-node.js';
import { copyPlain } from '../../../runtime/schema/data.js';

/** A stream ends with an error if more than this is waiting for its consumer. */
const BUFFERED_BYTES_MAX = 64 * 1024 * 1024;
/** The memory that a buffered notice needs in addition to its contents. */
const BYTES_PER_NOTICE = 100;

/** Each member's open streams. They share one subscription, because Raft never forgets a subscriber. */
const subscriptions = new WeakMap<RunningNode, Map<string, Set<NoticeStream>>>();

/**
 * Implements `notices()`. A notice is a value that a command passes to `notify` when the member applies it. The stream
 * starts immediately, not at the first `next`.
 */
export function streamNotices(node: RunningNode, actor: string, signal: AbortSignal | undefined): NoticeStream {
  const byActor = getOrInsert(subscriptions, node, () => new Map());
  const streams = getOrInsert(byActor, actor, () => subscribe(node, actor));
  const stop = (): void => stream.end();
  const abort = (): void =>
    stream.end(new RequestError('aborted', 'notices() was aborted', false, { cause: signal?.reason }));
  const stream: NoticeStream = new NoticeStream(() => {
    streams.delete(stream);
    node.signal.removeEventListener('abort', stop);
    signal?.removeEventListener('abort', abort);
  });
  streams.add(stream);
  node.signal.addEventListener('abort', stop);
  signal?.addEventListener('abort', abort);
  if (signal?.aborted === true) abort();
  if (node.signal.aborted) stop();
  return stream;
}

function subscribe(node: RunningNode, actor: string): Set<NoticeStream> {
  const streams = new Set<NoticeStream>();
  let isSubscribed = false;
  const receive = (message: RaftAnswer): void => {
    if (message.type === 'raft-applied') {
      const notices = message.notices.flat() as readonly Encoded[];
      for (const stream of streams) stream.add(notices);
      isSubscribed = true;
    } else if (message.type === 'raft-restored') {
      // The first message only says where the subscription starts. A later one means that log entries were skipped.
      if (isSubscribed) for (const stream of streams) stream.end(missed('this member caught up from a snapshot'));
      isSubscribed = true;
    }
  };
  node.connect((_id, message) => receive(message as RaftAnswer)).ask(actor, { type: 'subscribe' });
  return streams;
}

function missed(why: string): RequestError {
  return new RequestError(
    'unavailable',
    `notices were missed: ${why}; call notices() again and query the state`,
    false,
  );
}

/** Buffers notices for one `for await` loop. */
class NoticeStream implements AsyncIterableIterator<unknown> {
  /** A queue made of two stacks: new notices go into `#incoming`, and `#outgoing` holds the older ones in reverse. */
  #incoming: Encoded[] = [];
  #outgoing: Encoded[] = [];
  #bytes = 0;
  /** Set once no more notices will be added. `error` is cleared when it has been thrown. */
  #ended: { error: Error | undefined } | undefined;
  #waiting: (() => void)[] = [];

  constructor(private readonly release: () => void) {}

  add(notices: readonly Encoded[]): void {
    if (notices.length === 0) return;
    if (this.#bytes > BUFFERED_BYTES_MAX) return this.end(missed('more than 64 MiB of them were waiting for the loop'));
    for (const notice of notices) {
      this.#incoming.push(notice);
      this.#bytes += sizeOf(notice);
    }
    this.#wake();
  }

  /** Accepts no more notices. The consumer gets the buffered ones, and then the error. */
  end(error?: Error): void {
    this.#ended ??= { error };
    this.release();
    this.#wake();
  }

  async next(): Promise<IteratorResult<unknown>> {
    for (;;) {
      if (this.#outgoing.length === 0) this.#outgoing = this.#incoming.splice(0).reverse();
      const notice = this.#outgoing.pop();
      if (notice !== undefined) {
        this.#bytes -= sizeOf(notice);
        return { done: false, value: decode(copyPlain(notice)) };
      }
      if (this.#ended !== undefined) break;
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
    const { error } = this.#ended;
    this.#ended.error = undefined;
    if (error !== undefined) throw error;
    return { done: true, value: undefined };
  }

  return(): Promise<IteratorResult<unknown>> {
    this.#incoming = [];
    this.#outgoing = [];
    this.#ended = { error: undefined };
    this.end();
    return this.next();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}

function sizeOf(notice: Encoded): number {
  return BYTES_PER_NOTICE + estimatedBytes(notice);
}
