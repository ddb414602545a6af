import { randomUUID } from 'node:crypto';
import {
  COORDINATOR_ACTOR,
  type KeyValue,
  type Operation,
  type OperationResult,
} from '../../protocols/coordinator/index.js';
import type { LocalClient, RunningNode } from '../../runtime/node/index.js';
import { clearTimeout, setTimeout } from '../../runtime/node/real-time.js';
import type { Message, Plain, PlainObject } from '../../runtime/schema/data.js';
import {
  consumePage,
  foundIn,
  KEYS,
  nextPage,
  prunedRunsIn,
  put,
  startScan,
  withoutPages,
  type PrunedRuns,
} from '../../scheduler/store/index.js';
import { STORE_ID_KEY } from '../client/node-archive.js';
import { FOLLOWER_CLIENT, RELAY_ACTOR, type Taken } from './relay.js';
import { tunableCount, tunableMs } from '../../runtime/node/requests/tunable.js';

const TIMEOUT_MS = tunableMs(10_000);
const PAGE_MAX = tunableCount(1_000);
/** Enough for a journal of 16 steps, each of which has a key for its start and one for its end. */
const SHORT_KEYS = tunableCount(32);

/** The store cannot be read at the moment, for example during an election. The archive itself is not at fault. */
export class StoreUnavailable extends Error {}

/** What the archive reads from the store. Methods reject with `StoreUnavailable`. */
export interface Feed {
  /** Starts a new watch of the finished runs, and calls `changed` whenever `take` has something new. */
  follow(changed: () => void): void;
  unfollow(): void;
  take(): Promise<Omit<Taken, 'type'>>;
  /** Yields the entries under a prefix in pages. */
  scan(prefix: string): AsyncIterable<readonly KeyValue[]>;
  /** Reads several prefixes with one request. A prefix gives undefined if it has to be read with `scan`. */
  scanShort(prefixes: readonly string[]): Promise<readonly (readonly KeyValue[] | undefined)[]>;
  /** Reads the values of some keys at one revision. A missing key gives null. */
  get(keys: readonly string[]): Promise<readonly Plain[]>;
  /** Undefined if retention has not recorded any deletion. */
  pruned(): Promise<PrunedRuns | undefined>;
  revision(): Promise<number>;
  /** The revision at which the newest run in the store ended. 0 if there is none, or the store cannot sort. */
  newestRevision(): Promise<number>;
}

type ReadAnswer = Message & {
  readonly revision?: number;
  readonly results?: readonly OperationResult[];
  readonly error?: string;
};

export class StoreFeed implements Feed {
  readonly #client: LocalClient;
  readonly #waiting = new Map<number, (answer: Message | undefined) => void>();
  #changed: (() => void) | undefined;
  #isClosed = false;

  constructor(node: Pick<RunningNode, 'connect'>) {
    this.#client = node.connect((questionId, message) => {
      if (message.type === 'runs-waiting') this.#changed?.();
      else this.#waiting.get(questionId)?.(message);
    }, FOLLOWER_CLIENT);
  }

  follow(changed: () => void): void {
    this.#changed = changed;
    if (!this.#isClosed) this.#client.ask(RELAY_ACTOR, { type: 'follow' });
  }

  unfollow(): void {
    if (!this.#isClosed) this.#client.ask(RELAY_ACTOR, { type: 'unfollow' });
  }

  async take(): Promise<Taken> {
    const answer = await this.#ask(RELAY_ACTOR, { type: 'take' });
    if (answer?.type === 'taken') return answer as Taken;
    throw new StoreUnavailable('the node did not respond');
  }

  async *scan(prefix: string): AsyncGenerator<readonly KeyValue[]> {
    for (let reading = startScan([prefix]); ;) {
      const { results, error } = await this.#read(nextPage(reading));
      if (results !== undefined) {
        const { entries, rest } = consumePage(reading, results);
        yield entries;
        if (rest === undefined) return;
        reading = { ...rest, size: Math.min(rest.size, PAGE_MAX) };
      } else if (error === 'invalid') reading = withoutPages(reading) ?? fail(error);
      // A page that exceeds the size of a message never arrives.
      else reading = error === 'unknown' && reading.size > 1 ? { ...reading, size: 1 } : fail(error);
    }
  }

  async scanShort(prefixes: readonly string[]): Promise<readonly (readonly KeyValue[] | undefined)[]> {
    if (prefixes.length === 0) return [];
    const { results = [] } = await this.#read(prefixes.map((prefix) => ({ kind: 'range', prefix, limit: SHORT_KEYS })));
    return prefixes.map((_prefix, at) => {
      const result = results[at];
      return result?.kind === 'range' && !result.more ? result.found : undefined;
    });
  }

  async get(keys: readonly string[]): Promise<readonly Plain[]> {
    const { results, error } = await this.#read(keys.map((key) => ({ kind: 'get', key })));
    return (results ?? fail(error)).map((result) => foundIn(result)?.value ?? null);
  }

  async pruned(): Promise<PrunedRuns | undefined> {
    const { results, error } = await this.#read([{ kind: 'get', key: KEYS.pruned }]);
    return prunedRunsIn(foundIn(results?.[0] ?? fail(error)));
  }

  async revision(): Promise<number> {
    const { revision, error } = await this.#read([{ kind: 'get', key: KEYS.pruned }]);
    return revision ?? fail(error);
  }

  async newestRevision(): Promise<number> {
    const sort = { by: 'create', order: 'descending' } as const;
    const newest = { kind: 'range', prefix: KEYS.doneRuns, limit: 1, keysOnly: true, sort } as const;
    const { results: [result] = [], error } = await this.#read([newest]);
    if (result?.kind === 'range') return result.found[0]?.createRevision ?? 0;
    return error === 'invalid' ? 0 : fail(error);
  }

  /** The store's random id, or '' if it has none. */
  async storeId(): Promise<string> {
    const { results, error } = await this.#read([{ kind: 'get', key: STORE_ID_KEY }]);
    const id = foundIn(results?.[0] ?? fail(error))?.value;
    return typeof id === 'string' ? id : '';
  }

  /** Gives the store an id, unless another member does so first. */
  async createStoreId(): Promise<string> {
    const compare = [{ key: STORE_ID_KEY, target: 'create', operator: '=', operand: 0 }];
    const id = randomUUID();
    await this.#ask(COORDINATOR_ACTOR, {
      type: 'txn',
      requestId: id,
      compare,
      then: [put(STORE_ID_KEY, id)],
      else: [],
    });
    return this.storeId();
  }

  close(): void {
    this.#isClosed = true;
    this.#client.close();
    for (const settle of this.#waiting.values()) settle(undefined);
  }

  async #read(operations: readonly Operation[]): Promise<ReadAnswer> {
    return (await this.#ask(COORDINATOR_ACTOR, { type: 'read', operations })) ?? { type: 'failed', error: 'unknown' };
  }

  /** Resolves with undefined after a timeout. */
  #ask(actor: string, request: Message & PlainObject): Promise<Message | undefined> {
    if (this.#isClosed) fail('the node is stopping');
    const questionId = this.#client.ask(actor, request);
    return new Promise((resolve) => {
      const timer = setTimeout(() => settle(undefined), TIMEOUT_MS);
      const settle = (answer: Message | undefined): void => {
        clearTimeout(timer);
        this.#waiting.delete(questionId);
        resolve(answer);
      };
      this.#waiting.set(questionId, settle);
    });
  }
}

function fail(error = 'no response'): never {
  throw new StoreUnavailable(`the cluster's store cannot be read (${error})`);
}
