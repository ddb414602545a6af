import type { Plain } from '../../../runtime/schema/data.js';
import type { Operation } from '../histories/index.js';
import type { Workload } from './history/transaction.js';

/**
 * The isolation level of the simulated store. `strict-serializable` runs each transaction atomically. `serializable`
 * also lets read-only transactions use an old snapshot. `snapshot-isolation` reads from the start snapshot, and the
 * first committer wins. `read-committed` and `read-uncommitted` read the latest committed or written value, and use
 * write locks.
 */
export type Isolation =
  | 'strict-serializable'
  | 'serializable'
  | 'snapshot-isolation'
  | 'read-committed'
  | 'read-uncommitted';

export interface StoreOptions {
  readonly workload: Workload;
  readonly isolation: Isolation;
  readonly transactions: number;
  readonly processes: number;
  /** The number of keys in use at a time. A key is replaced by a new one after `writesPerKey` writes. */
  readonly keys: number;
  readonly writesPerKey: number;
  readonly stepsMax: number;
  /** One in `unknownEvery` transactions has an unknown outcome, and one in `abortedEvery` aborts. */
  readonly unknownEvery: number;
  readonly abortedEvery: number;
  /** Returns a random integer below `bound`. */
  readonly draw: (bound: number) => number;
}

type Step = readonly [kind: string, key: number, value: Plain];

/** Every value written to a key, in order, with its commit number. */
interface Cell {
  readonly values: number[];
  readonly commits: number[];
  /** The client that holds the write lock. */
  owner?: Client | undefined;
}

/** Runs clients against a store that provides the given isolation level and no more. */
export function simulateTransactions(options: StoreOptions): {
  readonly operations: readonly Operation[];
  readonly failed: readonly Operation[];
} {
  const store = new Store(options);
  const clients = Array.from({ length: options.processes }, (_, process) => new Client(process, store, options));
  const [operations, failed]: [Operation[], Operation[]] = [[], []];
  while (operations.length + failed.length < options.transactions) {
    const done = clients[options.draw(clients.length)]?.move();
    if (done !== undefined) (done.isFailed ? failed : operations).push(done.operation);
  }
  for (const client of clients) operations.push(...client.inFlight());
  return { operations, failed };
}

class Store {
  events = 0;
  commits = 0;
  private nextValue = 1;
  private readonly cells = new Map<number, Cell>();
  private readonly active: number[];
  private nextKey: number;

  constructor(private readonly options: StoreOptions) {
    this.active = Array.from({ length: options.keys }, (_, key) => key);
    this.nextKey = options.keys;
  }

  drawStep(): Step {
    const { draw, workload, writesPerKey } = this.options;
    const place = draw(this.active.length);
    const key = this.active[place] ?? 0;
    if (draw(2) === 0) return ['r', key, null];
    if (this.cellOf(key).values.length >= writesPerKey) this.active[place] = this.nextKey++;
    return [workload === 'list-append' ? 'append' : 'w', key, this.nextValue++];
  }

  /** Tries to take the write lock of a key. */
  own(key: number, client: Client): boolean {
    const cell = this.cellOf(key);
    cell.owner ??= client;
    return cell.owner === client;
  }

  /** Releases the client's locks. With `isUndone`, also rolls back its writes. */
  release(steps: readonly Step[], client: Client, isUndone: boolean): void {
    for (const [kind, key] of steps) {
      const cell = this.cellOf(key);
      if (kind === 'r' || cell.owner !== client) continue;
      if (isUndone) cell.values.length = cell.commits.length = cell.values.length - 1;
    }
    for (const [, key] of steps) if (this.cellOf(key).owner === client) this.cellOf(key).owner = undefined;
  }

  write(key: number, value: number): void {
    const { values, commits } = this.cellOf(key);
    values.push(value);
    commits.push(this.commits);
  }

  /** Reads a key as of a commit, including the reader's own writes. */
  read(key: number, commit: number, own: readonly Step[]): Plain {
    const { values, commits } = this.cellOf(key);
    let count = values.length;
    while (count > 0 && (commits[count - 1] ?? 0) > commit) count--;
    const written = own.filter((step) => step[1] === key).map(([, , value]) => value);
    if (this.options.workload === 'list-append') return [...values.slice(0, count), ...written];
    return written.at(-1) ?? values[count - 1] ?? null;
  }

  hasChangedSince(commit: number, steps: readonly Step[]): boolean {
    return steps.some(([, key]) => (this.cellOf(key).commits.at(-1) ?? 0) > commit);
  }

  private cellOf(key: number): Cell {
    const known = this.cells.get(key);
    if (known !== undefined) return known;
    const cell = { values: [], commits: [] };
    this.cells.set(key, cell);
    return cell;
  }
}

/**
 * A simulated client. It invokes a transaction, runs the transaction's steps, commits and returns. Other clients can
 * run between any two of these actions.
 */
class Client {
  private asked: readonly Step[] = [];
  private results: Step[] = [];
  private written: Step[] = [];
  private calledAt = 0;
  private snapshot = 0;
  private isAborted = false;
  private isBlocked = false;
  private readonly isAtomic: boolean;
  private readonly hasLocks: boolean;

  constructor(
    private process: number,
    private readonly store: Store,
    private readonly options: StoreOptions,
  ) {
    this.isAtomic = ['strict-serializable', 'serializable'].includes(options.isolation);
    this.hasLocks = ['read-committed', 'read-uncommitted'].includes(options.isolation);
  }

  move(): { readonly isFailed: boolean; readonly operation: Operation } | undefined {
    const { store, options } = this;
    const { draw, isolation, stepsMax } = options;
    if (this.asked.length === 0) {
      this.asked = Array.from({ length: 1 + draw(stepsMax) }, () => store.drawStep());
      [this.results, this.written, this.calledAt] = [[], [], ++store.events];
      this.isAborted = draw(options.abortedEvery) === 0;
      this.snapshot = store.commits;
      this.isBlocked = false;
      return undefined;
    }
    if (!this.isBlocked && this.results.length < this.asked.length) {
      if (isolation === 'strict-serializable') this.snapshot = store.commits;
      if (isolation === 'serializable') this.snapshot = this.chooseMoment();
      do this.takeStep();
      while (this.isAtomic && this.results.length < this.asked.length);
      if (this.isAtomic) this.end();
      return undefined;
    }
    if (!this.isAtomic) this.end();
    return this.respond();
  }

  /** Returns the transaction that is still in flight when the history ends, if any. */
  inFlight(): readonly Operation[] {
    return this.asked.length === 0 ? [] : [this.operation(true)];
  }

  /** Chooses the snapshot that the transaction reads from. A read-only transaction may use an older snapshot. */
  private chooseMoment(): number {
    const isRead = this.asked.every(([kind]) => kind === 'r');
    return isRead ? Math.max(0, this.store.commits - this.options.draw(5)) : this.store.commits;
  }

  private takeStep(): void {
    const { store } = this;
    const step = this.asked[this.results.length] as Step;
    const [kind, key, value] = step;
    if (kind === 'r') {
      this.results.push([kind, key, store.read(key, this.hasLocks ? Infinity : this.snapshot, this.written)]);
      return;
    }
    if (this.hasLocks && !store.own(key, this)) {
      this.isAborted = this.isBlocked = true;
      return;
    }
    this.results.push(step);
    if (this.options.isolation === 'read-uncommitted') store.write(key, value as number);
    else this.written.push(step);
  }

  private end(): void {
    const { store, written } = this;
    const { isolation } = this.options;
    if (isolation === 'snapshot-isolation' && store.hasChangedSince(this.snapshot, written)) this.isAborted = true;
    if (!this.isAborted) {
      store.commits++;
      for (const [, key, value] of written) store.write(key, value as number);
    }
    if (this.hasLocks) store.release(this.results, this, this.isAborted && isolation === 'read-uncommitted');
  }

  private respond(): { readonly isFailed: boolean; readonly operation: Operation } {
    const isUnknown = this.options.draw(this.options.unknownEvery) === 0;
    const operation = this.operation(isUnknown);
    this.asked = [];
    // As in Jepsen, a process gets a new id after an unknown outcome.
    if (isUnknown) this.process += this.options.processes;
    return { isFailed: this.isAborted && !isUnknown, operation };
  }

  private operation(isUnknown: boolean): Operation {
    return {
      process: this.process,
      f: 'txn',
      key: null,
      argument: this.asked,
      result: isUnknown ? undefined : this.results,
      calledAt: this.calledAt,
      returnedAt: isUnknown ? Infinity : ++this.store.events,
      line: this.calledAt,
    };
  }
}
