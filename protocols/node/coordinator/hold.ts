import { RequestError } from '../../../runtime/node/request-error.js';
import type { RunningNode } from '../../../runtime/node/running-node.js';
import { checkOptions } from '../../../runtime/node/requests/options.js';
import { withoutEffect } from '../../../runtime/node/requests/retry.js';
import { Claim, type Held, type HoldOptions, type Right } from './claim.js';
import { CoordinationError } from './coordination-error.js';
import { interruptionOf } from './requests.js';
import { LinkedController, unlessAborted } from '../../../runtime/node/requests/signals.js';

const DEFAULT_TTL_MS = 10_000;
const TTL_MIN_MS = 100;
const TTL_MAX_MS = 86_400_000;

/** A lock or an election. */
export interface Holdable {
  /** Names it in errors. Callers on one node with the same `what` take turns. */
  readonly what: string;
  acquire(claim: Claim): Promise<Right>;
}

/**
 * Implements `lock` and `lead`. A call waits for its turn among the callers on this node, acquires the right from the
 * coordinator, runs its function, and releases the right.
 */
export class Holders {
  /**
   * For each right, a promise that resolves when its last caller has finished. Only one caller per node talks to the
   * coordinator at a time. The node therefore needs one lease and one watch, regardless of the number of callers.
   */
  readonly #lastTurns = new Map<string, Promise<unknown>>();

  constructor(private readonly node: RunningNode) {}

  /**
   * Runs `work` while it holds the right. The inner `try` covers the waiting: first for this node's earlier callers,
   * then for the coordinator. An error there means that `work` never started.
   */
  async hold<T>(holdable: Holdable, work: (held: Held) => T | PromiseLike<T>, options: HoldOptions): Promise<T> {
    const { what } = holdable;
    checkOptions(what, options, ['ttlMs', 'signal']);
    const { ttlMs = DEFAULT_TTL_MS, signal } = options;
    checkArguments(what, work, ttlMs);
    const wanted = new LinkedController(signal, this.node.signal);
    const turn = this.#join(what);
    let claim: Claim | undefined;
    try {
      let right: Right | undefined;
      try {
        await unlessAborted(turn.started, wanted.signal);
        // A claim that is lost before the work starts has done no harm, so the call goes on waiting with a new one.
        for (;;) {
          claim = new Claim(this.node, what, ttlMs, wanted.signal);
          right = await acquireUnlessLost(holdable, claim);
          claim.loseIfOverdue();
          if (right !== undefined && !claim.signal.aborted) break;
          await unlessAborted(claim.release(), wanted.signal);
        }
      } catch (error) {
        // For the caller, `mayHaveHappened` is about the work, which has not started.
        return withoutEffect(interruptionOf(this.node, what, signal) ?? error);
      }
      return await runWhileHeld(claim, right, work);
    } finally {
      wanted.unlink();
      turn.end(claim);
    }
  }

  /** Adds a caller to the end of this node's queue for the right. */
  #join(what: string): Turn {
    const started = this.#lastTurns.get(what) ?? Promise.resolve();
    const ended = Promise.withResolvers<Claim | undefined>();
    // A caller that aborts while it waits ends before its turn has started, so the next one waits for both.
    const finished = Promise.all([started, ended.promise.then((claim) => claim?.release())]).then(() => undefined);
    this.#lastTurns.set(what, finished);
    void finished.then(() => {
      if (this.#lastTurns.get(what) === finished) this.#lastTurns.delete(what);
    });
    return { started, end: ended.resolve };
  }
}

/** A caller's place among the callers on its node. */
interface Turn {
  /** Resolves when all earlier callers have ended, and have released their claims. */
  readonly started: Promise<unknown>;
  /** Releases the caller's claim, if it has one, and then lets the next caller start. */
  end(claim: Claim | undefined): void;
}

function checkArguments(what: string, work: unknown, ttlMs: number): void {
  if (typeof work !== 'function') throw new RequestError('invalid', `${what} needs a function to run`, false);
  if (Number.isInteger(ttlMs) && ttlMs >= TTL_MIN_MS && ttlMs <= TTL_MAX_MS) return;
  const message = `ttlMs must be an integer from ${TTL_MIN_MS} to ${TTL_MAX_MS}, got ${String(ttlMs)}`;
  throw new RequestError('invalid', message, false);
}

/** Returns undefined, instead of throwing, if acquiring failed after the claim was lost. */
async function acquireUnlessLost(holdable: Holdable, claim: Claim): Promise<Right | undefined> {
  try {
    return await holdable.acquire(claim);
  } catch (error) {
    if (claim.loss === undefined) throw error;
    return undefined;
  }
}

/**
 * Runs the work, and then releases the claim. If the right was lost meanwhile, that error replaces the work's outcome.
 */
async function runWhileHeld<T>(
  claim: Claim,
  { token, guard }: Right,
  work: (held: Held) => T | PromiseLike<T>,
): Promise<T> {
  const { node, what, signal } = claim;
  claim.keepChecking(guard);
  const start = async (): Promise<T> => work({ token, signal, guard: structuredClone(guard) });
  const [outcome] = await Promise.allSettled([start()]);
  claim.loseIfOverdue();
  const cause = outcome.status === 'rejected' ? { cause: outcome.reason as unknown } : {};
  if (node.signal.aborted) {
    throw new RequestError('stopped', `${what} was lost: ${(node.signal.reason as Error).message}`, true, cause);
  }
  // After a loss the store may be unreachable, so the caller does not wait for the release.
  if (claim.loss !== undefined) throw new CoordinationError('lost', claim.loss.message, true, cause);
  await claim.release();
  if (outcome.status === 'rejected') throw outcome.reason;
  return outcome.value;
}
