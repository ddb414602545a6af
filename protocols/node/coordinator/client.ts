import {
  COORDINATOR_ACTOR,
  type Compare,
  type KeyValue,
  type Operation,
  type OperationResult,
  type WatchEvent,
} from '../../coordinator/index.js';
import { estimatedBytes } from '../../../runtime/codec/message-pack-size.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import { RequestError, type RequestOptions } from '../../../runtime/node/request-error.js';
import type { RunningNode } from '../../../runtime/node/running-node.js';
import { toPlain, type Plain, type PlainInput } from '../../../runtime/schema/data.js';
import { checkOptions, REQUEST_OPTIONS } from '../../../runtime/node/requests/options.js';
import { InFlightLimit } from '../../../runtime/node/requests/in-flight-limit.js';
import { writeOnce, type Write } from '../write-once.js';
import type { Claim, Held, HoldOptions, Right } from './claim.js';
import { CoordinationError } from './coordination-error.js';
import { winElection } from './election.js';
import { Holders } from './hold.js';
import { acquireLock } from './lock.js';
import { ask, askOnce, checkString, hasRemoteStore, interruptionOf, readKey, readPrefix } from './requests.js';
import { StorePosition } from './store-position.js';
import { abortingOnClose, LinkedController } from '../../../runtime/node/requests/signals.js';
import { eventsFrom, type WatchOptions } from './watch.js';

/** The options of `put` and `delete`. */
export interface WriteOptions extends RequestOptions {
  /** Comparisons that must all hold, such as a lock's `guard`. Otherwise the write fails with `guard-failed`. */
  readonly guard?: readonly Compare[] | undefined;
}

/** If all comparisons hold, the operations in `then` run, and otherwise those in `else`. Each list is empty by default. */
export interface Transaction {
  readonly compare?: readonly Compare[] | undefined;
  readonly then?: readonly Operation[] | undefined;
  readonly else?: readonly Operation[] | undefined;
}

/** The outcome of `txn`. */
export interface TransactionResult {
  /** Whether all comparisons held. */
  readonly succeeded: boolean;
  /** The store's revision after the transaction. */
  readonly revision: number;
  /** One result for each operation that ran. */
  readonly results: readonly OperationResult[];
}

/** Locks, elections, keys and watches for async code. Its methods reject with `RequestError` or `CoordinationError`. */
export interface CoordinatorClient {
  /**
   * Waits for the lock, runs `work`, releases the lock, and returns or throws what `work` did. If the lock is lost,
   * the signal of `work` aborts, and the call rejects with `lost` once `work` has ended. Locks are not reentrant.
   * The gossip coordinator has no locks.
   */
  lock<T>(name: string, work: (held: Held) => T | PromiseLike<T>, options?: HoldOptions): Promise<T>;
  /**
   * Like `lock`, but runs `work` as the leader of an election, in which actors can `campaign` too. With gossip, each
   * side of a partition may have a leader.
   */
  lead<T>(election: string, work: (held: Held) => T | PromiseLike<T>, options?: HoldOptions): Promise<T>;
  /**
   * Yields each change under the prefix once, in order. It ends on `return()`, as when the loop is left, or when the node stops. The watch sees
   * this client's later writes, and all writes that start after `started` has resolved.
   */
  watch(
    prefix: string,
    options?: WatchOptions,
  ): AsyncIterableIterator<WatchEvent> & { readonly started: Promise<void> };
  /** Returns a key's entry, or undefined if the key does not exist. */
  get(key: string, options?: RequestOptions): Promise<KeyValue | undefined>;
  /** Returns the entries under a prefix, in key order. Watch from `revision + 1` to keep them up to date. */
  list(
    prefix: string,
    options?: RequestOptions,
  ): Promise<{ readonly revision: number; readonly entries: readonly KeyValue[] }>;
  /** Writes plain data to a key, and returns the store's revision after the write. */
  put<T>(key: string, value: PlainInput<T>, options?: WriteOptions): Promise<number>;
  /** Deletes a key if it exists, and returns the store's revision after that. */
  delete(key: string, options?: WriteOptions): Promise<number>;
  /** Runs several operations atomically, at most once. */
  txn(transaction: Transaction, options?: RequestOptions): Promise<TransactionResult>;
}

/** The queues of locks and elections are under this prefix. */
const OWN_PREFIX = 'coordinator-client/';

/** A lease member accepts 256 requests. Some must stay free for locks and for the node's actors. */
const REMOTE_CALLS_IN_FLIGHT_MAX = 192;

const clients = new WeakMap<RunningNode, CoordinatorClient>();

/**
 * Returns the client for the coordinator that runs on `node`. It needs no closing, and ends with the node. Throws
 * RequestError if the node has no coordinator.
 */
export function coordinatorClient(node: RunningNode): CoordinatorClient {
  return getOrInsert(clients, node, () => new Client(node));
}

class Client implements CoordinatorClient {
  readonly #node: RunningNode;
  readonly #holders: Holders;
  readonly #position: StorePosition;
  /** The requests of locks and watches do not wait here, because a late renewal would lose a lock. */
  readonly #limit: InFlightLimit;
  /** The reads that find the first revision of new watches. */
  readonly #watchStarts = new Set<Promise<number>>();
  /** The cached result of `#canLock`. */
  #hasOneOrder: boolean | undefined;

  constructor(node: RunningNode) {
    const hasCoordinator = node.stateOf(COORDINATOR_ACTOR, () => true) ?? false;
    if (!hasCoordinator && !node.signal.aborted) {
      const message = `node ${node.node} has no actor named ${COORDINATOR_ACTOR}; start it with a coordinator's memberActors()`;
      throw new RequestError('invalid', message, false);
    }
    this.#node = node;
    this.#holders = new Holders(node);
    this.#position = new StorePosition(node);
    this.#limit = new InFlightLimit(hasRemoteStore(node) ? REMOTE_CALLS_IN_FLIGHT_MAX : undefined);
  }

  readonly lock: CoordinatorClient['lock'] = async (name, work, options = {}) => {
    checkString('name', name);
    const acquire = async (claim: Claim): Promise<Right> => {
      if (await this.#canLock(claim)) return acquireLock(claim, queueOf('lock', name));
      const message = `${claim.what} was refused: gossip cannot keep a lock exclusive; use lead(), or the raft or lease coordinator`;
      throw new RequestError('invalid', message, false);
    };
    return this.#holders.hold({ what: `lock ${JSON.stringify(name)}`, acquire }, work, options);
  };

  readonly lead: CoordinatorClient['lead'] = async (election, work, options = {}) => {
    checkString('election', election);
    const acquire = async (claim: Claim): Promise<Right> => {
      // Take a lock first, and campaign only while holding it. An election alone is not exclusive: it deposes a leader
      // only after the next one has started, and cannot notify one that is cut off. The lock's deadline ends the
      // leadership in time.
      const lock = (await this.#canLock(claim)) ? await acquireLock(claim, queueOf('lead', election)) : undefined;
      const { token, guard } = await winElection(claim, election);
      return { token, guard: [...guard, ...(lock?.guard ?? [])] };
    };
    return this.#holders.hold({ what: `leadership of ${JSON.stringify(election)}`, acquire }, work, options);
  };

  readonly watch: CoordinatorClient['watch'] = (prefix, options = {}) => {
    checkOptions('watch', options, ['fromRevision', 'signal']);
    const { fromRevision, signal } = options;
    checkString('prefix', prefix);
    if (fromRevision !== undefined && !(Number.isSafeInteger(fromRevision) && fromRevision > 0)) {
      throw new RequestError('invalid', `fromRevision must be a positive integer, got ${String(fromRevision)}`, false);
    }
    const closed = new AbortController();
    const start = Promise.resolve(fromRevision ?? this.#nextRevision(prefix, signal, closed.signal));
    const started = start.then(() => undefined);
    // The loop reports a failure too, so nobody has to await this promise.
    started.catch(() => undefined);
    return Object.assign(abortingOnClose(this.#events(prefix, start, signal, closed.signal), closed), { started });
  };

  readonly get: CoordinatorClient['get'] = async (key, options = {}) => {
    checkString('key', key);
    checkOptions('get', options, REQUEST_OPTIONS);
    const call = { what: `get ${JSON.stringify(key)}`, bytes: 0 };
    return (await this.#limit.run(call, options, (timed) => readKey(this.#node, call.what, key, timed))).entries[0];
  };

  readonly list: CoordinatorClient['list'] = async (prefix, options = {}) => {
    checkString('prefix', prefix);
    checkOptions('list', options, REQUEST_OPTIONS);
    const call = { what: `list ${JSON.stringify(prefix)}`, bytes: 0 };
    return this.#limit.run(call, options, (timed) => readPrefix(this.#node, prefix, timed));
  };

  readonly put: CoordinatorClient['put'] = async (key, value, options = {}) => {
    // A retry must send the value as it was at the call.
    const copy = toPlain(value, 'value');
    if (!copy.ok) throw new RequestError('invalid', `put ${JSON.stringify(key)} was not sent: ${copy.reason}`, false);
    return this.#write({ kind: 'put', key, value: copy.value as Plain, leaseId: '' }, options);
  };

  readonly delete: CoordinatorClient['delete'] = (key, options = {}) => this.#write({ kind: 'delete', key }, options);

  readonly txn: CoordinatorClient['txn'] = async (transaction, options = {}) => {
    checkOptions('txn', transaction, ['compare', 'then', 'else']);
    checkOptions('txn', options, REQUEST_OPTIONS);
    const copy = toPlain(transaction, 'transaction');
    if (!copy.ok) throw new RequestError('invalid', `txn was not sent: ${copy.reason}`, false);
    return this.#transact('txn', copy.value as Transaction, options);
  };

  /** Sends one operation as a transaction whose comparisons are the guard. Returns the revision after the write. */
  async #write(operation: Extract<Operation, { kind: 'put' | 'delete' }>, options: WriteOptions): Promise<number> {
    checkString('key', operation.key);
    const what = `${operation.kind} ${JSON.stringify(operation.key)}`;
    checkOptions(what, options, ['guard', ...REQUEST_OPTIONS]);
    const { succeeded, revision } = await this.#transact(what, { compare: options.guard, then: [operation] }, options);
    if (succeeded) return revision;
    throw new CoordinationError('guard-failed', `${what} was refused, because its guard does not hold`, false);
  }

  #transact(what: string, transaction: Transaction, options: RequestOptions): Promise<TransactionResult> {
    const { compare = [], then = [], else: otherwise = [] } = transaction;
    const txn = { type: 'txn', compare, then, else: otherwise } as const;
    const earlierWatches = new Set(this.#watchStarts);
    const write: Write<string, TransactionResult> = {
      prepare: (attempt) => {
        // A write could overtake the read that starts a watch, and the watch would miss it.
        const isWatchStarting = !earlierWatches.isDisjointFrom(this.#watchStarts);
        if (isWatchStarting && attempt.signal?.aborted !== true) {
          throw new RequestError('unavailable', 'the store has not responded to an earlier watch()', false);
        }
        return this.#position.newRequestId(attempt);
      },
      send: async (requestId, attempt, mayHaveHappened) =>
        askOnce(this.#node, { requestId, ...txn }, mayHaveHappened ? await this.#position.catchUp(attempt) : attempt),
    };
    return this.#limit.run({ what, bytes: estimatedBytes(txn) }, options, async (timed) => {
      const { succeeded, revision, results } = await writeOnce(what, timed, write);
      this.#position.markFresh();
      return { succeeded, revision, results };
    });
  }

  /**
   * Whether the coordinator supports locks, which need one order of revisions for all nodes. Only gossip has none, and
   * only gossip refuses a read with `keysOnly`.
   */
  async #canLock({ what, waiting }: Claim): Promise<boolean> {
    const read = { type: 'read', operations: [{ kind: 'get', key: OWN_PREFIX, keysOnly: true }] } as const;
    this.#hasOneOrder ??= await ask(this.#node, what, read, waiting).then(
      () => true,
      (error: unknown) => {
        if (error instanceof RequestError && error.code === 'invalid') return false;
        throw error;
      },
    );
    return this.#hasOneOrder;
  }

  /** The revision after the store's current one. The read is only for the revision, so any key will do. */
  #nextRevision(prefix: string, signal: AbortSignal | undefined, closed: AbortSignal): Promise<number> {
    const wanted = new LinkedController(signal, closed);
    const waiting = { signal: wanted.signal, timeoutMs: Infinity };
    const start = readKey(this.#node, `the watch of ${JSON.stringify(prefix)}`, OWN_PREFIX, waiting).then(
      ({ revision }) => revision + 1,
    );
    const forget = (): void => {
      this.#watchStarts.delete(start);
      wanted.unlink();
    };
    this.#watchStarts.add(start);
    start.then(forget, forget);
    return start;
  }

  /** The generator behind `watch`. It returns when it is closed or the node stops, and throws when the caller's signal aborts. */
  async *#events(
    prefix: string,
    fromRevision: Promise<number>,
    signal: AbortSignal | undefined,
    closed: AbortSignal,
  ): AsyncGenerator<WatchEvent, void> {
    const node = this.#node;
    const wanted = new LinkedController(signal, node.signal, closed);
    try {
      yield* eventsFrom(node, prefix, await fromRevision, wanted.signal);
    } catch (error) {
      if (!wanted.signal.aborted) throw error;
    } finally {
      wanted.unlink();
    }
    if (signal?.aborted === true) throw interruptionOf(node, `the watch of ${JSON.stringify(prefix)}`, signal);
  }
}

/** The name is escaped, so that one queue never lies under another's prefix. */
function queueOf(kind: 'lock' | 'lead', name: string): string {
  return `${OWN_PREFIX}${kind}/${encodeURIComponent(name)}/`;
}
