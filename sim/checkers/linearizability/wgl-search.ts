import { mix, ConfigurationCache, type Configuration } from './configuration-cache.js';
import { IMPOSSIBLE, NONE, type CompiledHistory } from './compiled-history.js';
import { STATES_MAX, STATES_SHOWN_MAX, type DeadEnd, type Search, type SearchStatus } from './search.js';

const HEAD = 0;
const ALL_BITS_SET = -1;

/**
 * The linearizability search by Wing and Gong (1993), with Lowe's cache of visited states (2017). It is a backtracking
 * search over a linked list of invocation and completion events in time order. An operation can be linearized next only
 * if it was invoked before the first completion in the list. Linearizing an operation removes its events from the list,
 * and backtracking puts them back.
 *
 * Two optimisations prune the search. A read that matches the current state is linearized immediately, without trying
 * alternatives. Operations with an unknown outcome (*open* ones) are tried last, and only if they change the state.
 *
 * Operations and states are integers. Completed operations have the numbers below `completedCount`, and open ones
 * follow. The event `n` is the invocation of operation n, and `~n`, which is negative, is its completion. An *entry* is
 * an index into `events`. For example, with the events `0 1 ~0 2 ~1 ~2`, the first operation can be 0 or 1, but not 2.
 */
export class WglSearch<State> implements Search {
  status: SearchStatus = 'searching';
  steps = 0;

  private readonly next: Int32Array;
  private readonly previous: Int32Array;
  /**
   * `next` and `previous` hold two circular linked lists. The list that starts at `openHead` has the invocations of
   * operations with an unknown outcome. The list that starts at `HEAD` has the invocations and completions of all other
   * operations.
   */
  private readonly openHead: number;
  /** For each operation, the positions of its invocation and its completion in `events`. */
  private readonly callEntry: Int32Array;
  private readonly returnEntry: Int32Array;
  /** A copy of `history.events` that starts at index 1, because index 0 is the head of the linked list. */
  private readonly events: Int32Array;
  /** A hash for each operation. A set's hash is the XOR of its members', so adding or removing one is cheap. */
  private readonly hashes: Int32Array;
  private readonly cache = new ConfigurationCache();
  /** The model state and the set of linearized operations, which together are the key for `cache`. */
  private readonly configuration: Configuration;
  private completedLeft: number;
  /** The position in `events` of the next candidate to try. */
  private entry: number;
  /**
   * The position in `events` of the first completion whose operation is not linearized yet. Real-time order forbids
   * linearizing any operation that was invoked after this position. It is up to date only while the search is trying
   * operations with an unknown outcome.
   */
  private barrier = HEAD;
  /** True right after an operation was linearized, until the search tries the first candidate for the next position. */
  private isNew = true;

  /**
   * The backtracking stack, as parallel arrays. `lifted` holds the operations linearized so far, in order. The other
   * two arrays hold what is needed to undo each one: the previous model state, and the previous `low`, `high` and
   * `openHigh` of `configuration`.
   */
  private readonly lifted: Int32Array;
  private readonly statesBefore: Int32Array;
  private readonly windowsBefore: Int32Array;
  private depth = 0;

  /** The highest `barrier` of any dead end, and the length of the longest order that reached it. */
  private furthest = HEAD;
  private furthestDepth = 0;
  /** The partial linearization that got furthest through the history. It is reported in the counterexample. */
  private readonly furthestOrder: Int32Array;
  /** The length of the common prefix of `lifted` and `furthestOrder`. */
  private sameOrder = 0;
  private furthestState = 0;
  private readonly furthestStates = new Set<number>();

  constructor(private readonly history: CompiledHistory<State>) {
    const { count, completedCount, events } = history;
    const entries = events.length + 1;
    this.events = new Int32Array(entries);
    this.events.set(events, 1);
    this.openHead = entries;
    this.next = new Int32Array(entries + 1);
    this.previous = new Int32Array(entries + 1);
    // Completions are negative, so they go to the first list.
    this.chain(HEAD, (event) => event < completedCount);
    this.chain(this.openHead, (event) => event >= completedCount);
    this.callEntry = new Int32Array(count);
    this.returnEntry = new Int32Array(count);
    events.forEach((event, index) => {
      if (event >= 0) this.callEntry[event] = index + 1;
      else this.returnEntry[~event] = index + 1;
    });
    this.hashes = Int32Array.from({ length: count }, (_, operation) => mix(operation + 1, 0x5bd1e995));
    this.lifted = new Int32Array(count);
    this.furthestOrder = new Int32Array(count);
    this.statesBefore = new Int32Array(count);
    this.windowsBefore = new Int32Array(count * 3);
    this.configuration = {
      hash: 0,
      state: history.initialState,
      words: new Int32Array((completedCount >> 5) + 1),
      openWords: new Int32Array(((count - completedCount) >> 5) + 1),
      low: 0,
      high: 0,
      openHigh: 0,
    };
    this.completedLeft = completedCount;
    this.entry = this.next[HEAD] ?? HEAD;
    if (completedCount === 0) this.status = 'legal';
  }

  /** Links the matching events into a list, in time order. */
  private chain(head: number, belongs: (event: number) => boolean): void {
    let last = head;
    for (let entry = 1; entry < this.events.length; entry++) {
      if (!belongs(this.events[entry] ?? NONE)) continue;
      this.next[last] = entry;
      this.previous[entry] = last;
      last = entry;
    }
    this.next[last] = head;
    this.previous[head] = last;
  }

  advance(steps: number): SearchStatus {
    const until = this.steps + steps;
    while (this.status === 'searching' && this.steps < until) this.tryEntry();
    return this.status;
  }

  order(): readonly number[] {
    return Array.from(this.lifted.subarray(0, this.depth));
  }

  deadEnd(): DeadEnd {
    return {
      culprit: ~(this.events[this.furthest] ?? 0),
      prefix: Array.from(this.furthestOrder.subarray(0, this.furthestDepth)),
      state: this.furthestState,
      states: [...this.furthestStates],
    };
  }

  /**
   * Tries the candidate at `entry`. The candidates are the completed operations, then the open ones, then it
   * backtracks.
   */
  private tryEntry(): void {
    this.steps++;
    const read = this.isNew ? this.findValidRead() : NONE;
    if (read !== NONE) return this.take(read, this.history.next(this.configuration.state, read));
    this.isNew = false;
    const operation = this.events[this.entry] ?? NONE;
    const isAtCompletion = this.entry !== this.openHead && operation < 0;
    if (isAtCompletion) {
      // Every completed candidate has been tried. Go on with the open ones.
      this.barrier = this.entry;
      this.entry = this.next[this.openHead] ?? HEAD;
      return;
    }
    const isOutOfCandidates =
      this.entry === this.openHead || (this.history.isOpen(operation) && this.entry > this.barrier);
    if (isOutOfCandidates) {
      this.noteDeadEnd();
      this.goBack();
      return;
    }
    const after = this.isWorthTrying(operation) ? this.stateAfter(operation) : IMPOSSIBLE;
    if (after === IMPOSSIBLE) {
      this.entry = this.next[this.entry] ?? HEAD;
      return;
    }
    this.take(operation, after);
  }

  /** Linearizes the operation, and undoes that if another order has already reached the same configuration. */
  private take(operation: number, after: number): void {
    this.lift(operation, after);
    const isUnvisited = this.cache.add(this.configuration);
    if (!isUnvisited) return this.goBack();
    this.entry = this.next[HEAD] ?? HEAD;
    this.isNew = true;
    if (this.completedLeft === 0) this.status = 'legal';
    else if (this.history.stateCount > STATES_MAX) this.status = 'exhausted';
  }

  /** Returns a read that can come next and matches the state, or NONE. Such a read needs no alternatives. */
  private findValidRead(): number {
    const { history, configuration } = this;
    for (let { entry } = this; ; entry = this.next[entry] ?? HEAD) {
      const event = this.events[entry] ?? NONE;
      const isCompletion = event < 0;
      if (isCompletion) return NONE;
      if (history.isRead[event] === 1 && history.next(configuration.state, event) !== IMPOSSIBLE) return event;
    }
  }

  /**
   * Operations with an unknown outcome are interchangeable if they do the same thing, such as two timed-out `write(1)`
   * calls. Returns false for the later one while the earlier one is not linearized, so that the search does not try
   * both orders.
   */
  private isWorthTrying(operation: number): boolean {
    const twin = this.history.twinBefore[operation] ?? NONE;
    if (twin === NONE) return true;
    const bit = twin - this.history.completedCount;
    return hasBit(this.configuration.openWords, bit);
  }

  /**
   * Returns the model state after `operation`, or IMPOSSIBLE if the model rejects it. IMPOSSIBLE is also used to skip
   * pointless orders. An operation with an unknown outcome is pointless if it changes nothing, or makes no difference
   * to the next operation. An example is a timed-out `write(1)` followed by `write(2)`.
   */
  private stateAfter(operation: number): number {
    const { history, depth } = this;
    const { state } = this.configuration;
    const after = history.next(state, operation);
    if (after === IMPOSSIBLE || (after === state && history.isOpen(operation))) return IMPOSSIBLE;
    const last = depth > 0 ? (this.lifted[depth - 1] ?? NONE) : NONE;
    if (last === NONE || !history.isOpen(last)) return after;
    return history.next(this.statesBefore[depth - 1] ?? 0, operation) === after ? IMPOSSIBLE : after;
  }

  /** Linearizes the operation, and takes its events out of their list. `putBack` is the inverse. */
  private lift(operation: number, after: number): void {
    const { configuration, depth, history } = this;
    this.lifted[depth] = operation;
    this.statesBefore[depth] = configuration.state;
    this.windowsBefore[3 * depth] = configuration.low;
    this.windowsBefore[3 * depth + 1] = configuration.high;
    this.windowsBefore[3 * depth + 2] = configuration.openHigh;
    this.depth = depth + 1;
    configuration.state = after;
    configuration.hash ^= this.hashes[operation] ?? 0;
    this.unlink(this.callEntry[operation] ?? HEAD);
    if (history.isOpen(operation)) {
      const bit = operation - history.completedCount;
      flipBit(configuration.openWords, bit);
      configuration.openHigh = Math.max(configuration.openHigh, (bit >> 5) + 1);
    } else {
      this.unlink(this.returnEntry[operation] ?? HEAD);
      flipBit(configuration.words, operation);
      this.completedLeft--;
      this.moveWindow(operation);
    }
  }

  /** Keeps the *window* from `low` to `high` around the words that are neither all ones nor all zeros. */
  private moveWindow(operation: number): void {
    const { configuration } = this;
    let { low } = configuration;
    while (configuration.words[low] === ALL_BITS_SET) low++;
    configuration.low = low;
    configuration.high = Math.max(configuration.high, (operation >> 5) + 1, low);
  }

  /**
   * Undoes the last operation, and moves on to the next candidate. If that operation is a read, which has no
   * alternatives, it also undoes the one before.
   */
  private goBack(): void {
    this.isNew = false;
    for (;;) {
      if (this.depth === 0) {
        this.status = 'illegal';
        return;
      }
      const operation = this.putBack();
      if (this.history.isRead[operation] === 1) continue;
      this.entry = this.next[this.callEntry[operation] ?? HEAD] ?? HEAD;
      if (this.history.isOpen(operation)) this.barrier = this.firstReturn();
      return;
    }
  }

  private firstReturn(): number {
    let entry = this.next[HEAD] ?? HEAD;
    while ((this.events[entry] ?? NONE) >= 0) entry = this.next[entry] ?? HEAD;
    return entry;
  }

  private putBack(): number {
    const { configuration, history } = this;
    const depth = --this.depth;
    this.sameOrder = Math.min(this.sameOrder, depth);
    const operation = this.lifted[depth] ?? NONE;
    configuration.state = this.statesBefore[depth] ?? 0;
    configuration.low = this.windowsBefore[3 * depth] ?? 0;
    configuration.high = this.windowsBefore[3 * depth + 1] ?? 0;
    configuration.openHigh = this.windowsBefore[3 * depth + 2] ?? 0;
    configuration.hash ^= this.hashes[operation] ?? 0;
    if (history.isOpen(operation)) {
      flipBit(configuration.openWords, operation - history.completedCount);
    } else {
      this.relink(this.returnEntry[operation] ?? HEAD);
      flipBit(configuration.words, operation);
      this.completedLeft++;
    }
    this.relink(this.callEntry[operation] ?? HEAD);
    return operation;
  }

  private unlink(entry: number): void {
    const before = this.previous[entry] ?? HEAD;
    const behind = this.next[entry] ?? HEAD;
    this.next[before] = behind;
    this.previous[behind] = before;
  }

  private relink(entry: number): void {
    this.next[this.previous[entry] ?? HEAD] = entry;
    this.previous[this.next[entry] ?? HEAD] = entry;
  }

  /** Saves the current order for the counterexample, if it got further through the history than any earlier one. */
  private noteDeadEnd(): void {
    if (this.barrier < this.furthest) return;
    const isFurther = this.barrier > this.furthest;
    if (isFurther) this.furthestStates.clear();
    this.furthest = this.barrier;
    if (this.furthestStates.size < STATES_SHOWN_MAX) this.furthestStates.add(this.configuration.state);
    if (!isFurther && this.depth <= this.furthestDepth) return;
    this.furthestDepth = this.depth;
    // The first `sameOrder` operations have not changed since the last copy, so copy only the rest.
    this.furthestOrder.set(this.lifted.subarray(this.sameOrder, this.depth), this.sameOrder);
    this.sameOrder = this.depth;
    this.furthestState = this.configuration.state;
  }
}

/** The bit sets have 32 bits per word, so `bit >> 5` is the word and `bit & 31` is the place in it. */
function hasBit(words: Int32Array, bit: number): boolean {
  return ((words[bit >> 5] ?? 0) & (1 << (bit & 31))) !== 0;
}

function flipBit(words: Int32Array, bit: number): void {
  words[bit >> 5] = (words[bit >> 5] ?? 0) ^ (1 << (bit & 31));
}
