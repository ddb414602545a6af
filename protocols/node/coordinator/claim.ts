import { entryMeets, type Compare } from '../../coordinator/index.js';
import type { RequestOptions } from '../../../runtime/node/request-error.js';
import type { RunningNode } from '../../../runtime/node/running-node.js';
import { CoordinationError } from './coordination-error.js';
import { askOnce } from './requests.js';
import { LinkedController, repeat } from '../../../runtime/node/requests/signals.js';

/** The argument of the function that runs while it holds a *right*: a lock, or the leadership of an election. */
export interface Held {
  /** The fencing token. It is greater than the token of every earlier holder of this name, except with gossip. */
  readonly token: number;
  /** Aborts when the right is lost, the node stops or the caller's `signal` aborts. The function should then return. */
  readonly signal: AbortSignal;
  /** Pass this to `put` or `delete`, or use it as a transaction's `compare`. The write fails once the right is lost. */
  readonly guard: readonly Compare[];
}

/** The options of `lock` and `lead`. */
export interface HoldOptions {
  /** How long others wait for a holder that has crashed or is cut off. From 100 ms to one day. Default 10,000. */
  readonly ttlMs?: number | undefined;
  /** Stops waiting when it aborts. If the function is already running, its `signal` aborts. */
  readonly signal?: AbortSignal | undefined;
}

/** A lock or a leadership that the coordinator has granted. */
export type Right = Omit<Held, 'signal'>;

/**
 * One attempt to get a right and keep it. The code that acquires the right calls `onRelease` for each thing that it
 * takes, such as a lease, and `lose` when one of them is gone. A claim that is lost cannot be used again.
 */
export class Claim {
  /** Aborts when the right is lost, the node stops, or the caller aborts. */
  readonly signal: AbortSignal;
  /** Aborts once the claim is released or the node stops. Timers and connections end with it. */
  readonly ended: AbortSignal;
  /** The options for requests that wait as long as the claim is wanted. */
  readonly waiting: RequestOptions;
  /** Set once the right is lost. */
  loss: CoordinationError | undefined;
  /**
   * The time, by `performance.now()`, at which the claim is lost unless its lease is renewed. Undefined without a
   * lease.
   */
  deadlineMs: number | undefined;
  readonly #wanted: LinkedController;
  readonly #ended: LinkedController;
  readonly #releases: (() => Promise<unknown>)[] = [];
  #released: Promise<void> | undefined;

  constructor(
    readonly node: RunningNode,
    /** Names the lock or election in errors. */
    readonly what: string,
    readonly ttlMs: number,
    signal: AbortSignal,
  ) {
    this.#wanted = new LinkedController(signal);
    this.#ended = new LinkedController(node.signal);
    this.signal = this.#wanted.signal;
    this.ended = this.#ended.signal;
    this.waiting = { signal: this.signal, timeoutMs: Infinity };
  }

  get isOverdue(): boolean {
    return this.deadlineMs !== undefined && performance.now() >= this.deadlineMs;
  }

  lose(reason: string): void {
    if (this.#released !== undefined) return;
    this.loss ??= new CoordinationError('lost', `${this.what} was lost: ${reason}`, true);
    this.#wanted.abort(this.loss);
  }

  /** Call this before relying on the right, because a blocked event loop delays the deadline's timer. */
  loseIfOverdue(): void {
    if (!this.isOverdue) return;
    this.lose(
      `its lease was not renewed in time (ttlMs is ${this.ttlMs}); the store was unreachable or the event loop was blocked`,
    );
  }

  /**
   * Checks the guard periodically, to notice losses that no message reports: the key was deleted, or a custom coordinator's
   * actor has restarted and forgotten the claim.
   */
  keepChecking(guard: readonly Compare[]): void {
    // A transaction could evaluate the guard, but would be written to every member's disk.
    const operations = guard.map(({ key }) => ({ kind: 'get', key }) as const);
    repeat(this.ttlMs / 4, this.ended, () => {
      if (this.loss !== undefined) return;
      askOnce(this.node, { type: 'read', operations }, { timeoutMs: this.ttlMs }).then(
        ({ results }) => {
          const entries = results.map((result) => (result.kind === 'get' ? (result.found ?? undefined) : undefined));
          if (!guard.every((compare, place) => entryMeets(entries[place], compare)))
            this.lose('its key in the store was deleted or replaced');
        },
        () => undefined,
      );
    });
  }

  onRelease(release: () => Promise<unknown>): void {
    this.#releases.push(release);
  }

  /**
   * Undoes everything that `onRelease` has registered, newest first. It never rejects, because whatever remains expires
   * with its lease.
   */
  release(): Promise<void> {
    this.#released ??= this.#release();
    return this.#released;
  }

  async #release(): Promise<void> {
    this.#wanted.unlink();
    for (const release of this.#releases.toReversed()) await release().catch(() => undefined);
    this.#ended.abort();
    this.#ended.unlink();
  }
}
