import { COORDINATOR_ACTOR, type KeyValue, type WatchEvent } from '../../protocols/coordinator/index.js';
import type { Message } from '../../runtime/schema/data.js';
import type { LocalClient, RunningNode } from '../../runtime/node/index.js';
import { clearTimeout, setImmediate, setTimeout } from '../../runtime/node/real-time.js';
import { CHANGE_RELAY_ACTOR, type WatchMessage } from './change-relay.js';
import { tunableMs } from '../../runtime/node/requests/tunable.js';

/** The timeout for requests to the store. It is longer than a leader election takes. */
const TIMEOUT_MS = tunableMs(20_000);
const RETRY_MS = 200;

/** Entries with consecutive keys, all read at one revision. */
export type StorePage = { readonly revision: number; readonly entries: readonly KeyValue[]; readonly more: boolean };

/** Reads a running cluster's store page by page while watching it for changes. Failures reject with an Error. */
export class StoreReader {
  readonly #client: LocalClient;
  readonly #answers = new Map<number, (answer: Message) => void>();
  #awaited: { readonly holds: (event: WatchMessage) => boolean; readonly end: (error?: Error) => void } | undefined;
  #lost: Error | undefined;
  #receivedRevision = 0;
  #hasStarted = false;
  #again: NodeJS.Timeout | undefined;

  /** `changed` receives every change under `prefix`, in order, once `follow` has resolved and until `ended` is called. */
  constructor(
    node: Pick<RunningNode, 'connect'>,
    private readonly changed: (events: readonly WatchEvent[]) => void,
    private readonly prefix = '',
    private readonly ended: () => void = () => undefined,
  ) {
    this.#client = node.connect((questionId, message) => {
      const answered = this.#answers.get(questionId);
      this.#answers.delete(questionId);
      if (answered !== undefined) answered(message);
      else if (questionId === 0) this.#handleWatchMessage(message as WatchMessage);
    });
  }

  /** Resolves when the watch has started. Later page reads include every write that was acknowledged before then. */
  follow(): Promise<void> {
    const started = this.#until(({ type }) => type === 'watch-started');
    this.#requestWatch();
    return started;
  }

  /** Reads up to `limit` entries after `key`. Pass '' for the first page. */
  async readAfter(key: string, limit: number): Promise<StorePage> {
    const range = { kind: 'range', prefix: '', limit, ...(key === '' ? {} : { from: `${key}\0` }) } as const;
    const questionId = this.#client.ask(COORDINATOR_ACTOR, { type: 'read', operations: [range] });
    const answer = await new Promise<Message>((resolve, reject) => {
      const timer = setTimeout(() => reject(unanswered()), TIMEOUT_MS);
      this.#answers.set(questionId, (message) => {
        clearTimeout(timer);
        resolve(message);
      });
    });
    const { revision, results, detail } = answer as Message & {
      readonly revision?: number;
      readonly results?: readonly { readonly found: readonly KeyValue[]; readonly more: boolean }[];
      readonly detail?: string;
    };
    const [page] = results ?? [];
    if (page === undefined || revision === undefined)
      throw new Error(`cannot read the cluster's store: ${detail ?? ''}`);
    return { revision, entries: page.found, more: page.more };
  }

  /** Waits until all changes up to `revision` have been delivered. Returns the latest delivered revision. */
  async waitForRevision(revision: number): Promise<number> {
    if (this.#lost !== undefined) throw this.#lost;
    if (this.#receivedRevision < revision)
      await this.#until((event) => 'revision' in event && event.revision >= revision);
    // One revision may be split across several back-to-back messages. Wait for all of them.
    await new Promise((resolve) => setImmediate(resolve));
    return this.#receivedRevision;
  }

  close(): void {
    clearTimeout(this.#again);
    this.#awaited?.end(new Error('the store reader was closed'));
    this.#client.ask(CHANGE_RELAY_ACTOR, { type: 'unfollow-changes' });
    this.#client.close();
  }

  #requestWatch(): void {
    this.#client.ask(CHANGE_RELAY_ACTOR, { type: 'follow-changes', prefix: this.prefix });
  }

  #until(holds: (event: WatchMessage) => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => end(unanswered()), TIMEOUT_MS);
      const end = (error?: Error): void => {
        clearTimeout(timer);
        this.#awaited = undefined;
        if (error === undefined) resolve();
        else reject(error);
      };
      this.#awaited = { holds, end };
    });
  }

  #handleWatchMessage(event: WatchMessage): void {
    if (event.type === 'watch-ended' && event.error === 'unavailable' && !this.#hasStarted) {
      // The cluster is still starting, or is electing a leader.
      this.#again = setTimeout(() => this.#requestWatch(), RETRY_MS);
      return;
    }
    this.#hasStarted = true;
    if (event.type === 'watch-ended') {
      this.#lost = new Error(`cannot watch the cluster's store (${event.error}); try again`);
      this.#awaited?.end(this.#lost);
      return this.ended();
    }
    // In `watch-started`, `revision` is the first revision still to come, so subtract 1.
    this.#receivedRevision = event.type === 'watch-started' ? event.revision - 1 : event.revision;
    if (event.type === 'watch-events') this.changed(event.events);
    if (this.#awaited?.holds(event) === true) this.#awaited.end();
  }
}

function unanswered(): Error {
  return new Error(`the cluster did not respond within ${TIMEOUT_MS / 1000} s; run "orrery status" to see why`);
}
