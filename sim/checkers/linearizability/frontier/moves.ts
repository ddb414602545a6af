import { IMPOSSIBLE, NONE, type CompiledHistory } from '../compiled-history.js';
import type { Effects } from './effects.js';
import type { Pending, Twins } from './pending.js';
import type { Choice, Position } from './position.js';
import type { Timeline } from './timeline.js';

/** Receives a next position. `isDetour` is false if the only new operation is the one that completes next. */
export type Reach = (position: Position, isDetour: boolean) => void;

const REMEMBERED_MAX = 1_000_000;
const COMPARISONS_PER_STEP = 8;

/**
 * Lists the ways to extend a *position*, which is a valid partial order of the operations. A position's `level` counts
 * the completions that it has passed, and `returning` is the operation that completes next. As in Lowe's just-in-time
 * search, an operation joins the order only when a completion needs it. The sets `reads` and `early` hold the reads and
 * the other operations that have joined before their own completion. `used` holds the pending ones that have joined.
 *
 * The moves depend on each operation's *effect*. A `read` keeps the state, an `overwrite` leads to the same state from
 * everywhere, and an `update` may do anything. Two mechanisms build on that:
 *
 * **Hiding** avoids trying every subset of the concurrent writes. Suppose that `write(1)` and `write(2)` are in flight,
 * and a read returns 2. The order takes only `write(2)`. When `write(1)` completes, it either goes last or is *hidden*:
 * inserted just before the order's last overwrite, `write(2)`, where no later operation can notice it. Reads of 1 can
 * be hidden with it. The `horizon` is the level of that last overwrite, and only operations invoked by then can be
 * hidden.
 *
 * **Testing the guesses.** `Effects` guesses each effect from the transitions that it has seen, and `isAssumed` is true
 * while a guess could still be wrong. A wrong guess could rule out a valid order. So this class also calls
 * `effects.apply` where it does not need the result, to let `Effects` notice a contradiction. A *probe* is a position
 * that exists only for such tests. After a contradiction, the search starts again with a new `Moves`.
 */
export class Moves<State> {
  /** Caches the results of `checkPending`, by state. */
  private readonly firstUpdates = new Map<number, number | undefined>();
  /** Caches the results of `isUseful`, by state and level. */
  private readonly useful = new Map<number, boolean>();

  constructor(
    readonly history: CompiledHistory<State>,
    private readonly timeline: Timeline<State>,
    private readonly pending: Pending<State>,
    readonly effects: Effects<State>,
  ) {}

  start(): Position {
    return this.settled({
      level: 0,
      state: this.history.initialState,
      reads: 0n,
      early: 0n,
      used: 0n,
      usedCount: 0,
      horizon: NONE,
      mayOverwrite: true,
      stateBeforeHiding: undefined,
      isProbe: false,
      chosen: undefined,
    });
  }

  returningAt(level: number): number {
    return this.timeline.at(level).returning;
  }

  /** Counts comparisons of positions as steps, so that a limit on steps also limits the time. */
  chargeComparisons(count: number): void {
    this.effects.steps += Math.floor(count / COMPARISONS_PER_STEP);
  }

  /** Extends the order with each operation that is in flight at its level and has a known outcome. */
  byCompleted(from: Position, reach: Reach): void {
    const { timeline } = this;
    const { inFlight, returning } = timeline.at(from.level);
    const done = from.early | from.reads;
    const isHiding = from.stateBeforeHiding !== undefined;
    if (this.includesReturning(from) && !from.isProbe) {
      // The order already has the operation that completes next. If that was hidden, return to the state at the end of
      // the order. Otherwise go on to the next level.
      const others = ~timeline.bitOf(returning);
      const next = isHiding
        ? { state: from.stateBeforeHiding, stateBeforeHiding: undefined }
        : { level: from.level + 1, reads: from.reads & others, early: from.early & others };
      reach(this.settled({ ...from, ...next, mayOverwrite: true }), false);
    }
    for (const operation of inFlight) {
      const bit = timeline.bitOf(operation);
      const canHide = this.isBeforeHorizon(from, operation);
      if ((done & bit) !== 0n || (isHiding && !canHide)) continue;
      const after = this.stateAfter(from, operation);
      if (after === IMPOSSIBLE) continue;
      const taken = { ...from, early: from.early | bit, isProbe: this.startsProbe(from) };
      reach(this.extended(taken, operation, after, false), operation !== returning);
      // An overwrite has a second possible place: hidden before the last overwrite.
      if (canHide && this.startsHiding(from, operation)) reach(this.extended(taken, operation, after, true), true);
    }
  }

  /** The pending operations that have been invoked by this level, in groups of interchangeable *twins*. */
  choicesAt({ level }: Position): readonly Twins[] {
    return this.pending.choicesBelow(this.timeline.at(level).pendingEnd);
  }

  /**
   * Extends the order with one of these twins. Returns false if there was nothing to try, because they are reads or
   * none of them is left.
   */
  byPending(from: Position, { first, members }: Twins, reach: Reach): boolean {
    const { timeline, history } = this;
    if (this.effects.of(first) === 'read') return false;
    const unused = members & ~from.used;
    // Pending operations are numbered from `completedCount` on. The count needs its own check, because the relaxed
    // search drops bits from `used` when it merges positions.
    const invokedCount = timeline.at(from.level).pendingEnd - history.completedCount;
    if (unused === 0n || from.usedCount >= invokedCount) return false;
    const after = this.stateAfter(from, first);
    const isUpdate = this.effects.of(first) === 'update';
    // A pending operation may never take effect, so an update that changes nothing can be left out.
    if (after === IMPOSSIBLE || (isUpdate && after === from.state)) return true;
    const invoked = unused & timeline.pendingAt(from.level);
    const hideable = unused & timeline.pendingAt(from.horizon);
    const take = (among: bigint, startsHiding: boolean): void => {
      if (among === 0n) return;
      // Take the twin that was invoked first, which is the lowest set bit. For `0b1100` that is `0b100`, which stands
      // for operation `completedCount + 2`.
      const bit = among & -among;
      const operation = history.completedCount + bit.toString(2).length - 1;
      const taken = { ...from, used: from.used | bit, usedCount: from.usedCount + 1, isProbe: this.startsProbe(from) };
      reach(this.extended(taken, operation, after, startsHiding), true);
    };
    // For an update, prefer a twin that was invoked after the horizon. That saves the earlier twins, which are the only
    // ones that can be hidden later. An overwrite moves the horizon past all of them, so any twin will do.
    const afterHorizon = invoked ^ hideable;
    const preferred = isUpdate && afterHorizon !== 0n ? afterHorizon : invoked;
    take(from.stateBeforeHiding === undefined ? preferred : hideable, false);
    if (this.startsHiding(from, first)) take(hideable, true);
    return true;
  }

  /**
   * Tests the guessed effects of the pending operations in this state. Returns the first pending update that changes
   * the state, if there is one.
   */
  checkPending(state: number): number | undefined {
    if (this.firstUpdates.has(state)) return this.firstUpdates.get(state);
    let firstUpdate: number | undefined;
    for (const { first } of this.pending.all) {
      if (this.effects.isAssumed(first)) this.effects.apply(state, first);
      else if (firstUpdate === undefined) {
        const after = this.effects.apply(state, first);
        if (after !== state && after !== IMPOSSIBLE) firstUpdate = first;
      }
    }
    this.firstUpdates.set(state, firstUpdate);
    return firstUpdate;
  }

  /**
   * The state after the operation, or IMPOSSIBLE if the model rejects it or the search need not try it. Reads need no
   * try, because `settled` adds them. Nor does a second overwrite at one level, because the first can be hidden later.
   */
  private stateAfter({ level, state, mayOverwrite }: Position, operation: number): number {
    const effect = this.effects.of(operation);
    if (effect === 'read' || (effect === 'overwrite' && !mayOverwrite)) return IMPOSSIBLE;
    const after = this.effects.apply(state, operation);
    if (after === IMPOSSIBLE || effect === 'update' || operation === this.returningAt(level)) return after;
    return this.isUseful(level, after) ? after : IMPOSSIBLE;
  }

  /**
   * Whether it is worth taking an overwrite before its completion. It is if the next completion is a read that matches
   * the new `state`, or if an update in flight can build on that state.
   */
  private isUseful(level: number, state: number): boolean {
    const key = state * this.history.completedCount + level;
    const known = this.useful.get(key);
    if (known !== undefined) return known;
    const { inFlight, returning, pendingEnd } = this.timeline.at(level);
    const pendingUpdate = this.checkPending(state);
    let isUseful = pendingUpdate !== undefined && pendingUpdate < pendingEnd;
    for (const operation of inFlight) {
      const effect = this.effects.of(operation);
      const helps = effect === 'update' || (effect === 'read' && operation === returning);
      // An operation that cannot help is still applied if its effect is a guess, to test that guess.
      if (!helps && !this.effects.isAssumed(operation)) continue;
      const after = this.effects.apply(state, operation);
      if (helps && after !== IMPOSSIBLE) isUseful = true;
    }
    if (this.useful.size >= REMEMBERED_MAX) this.useful.clear();
    this.useful.set(key, isUseful);
    return isUseful;
  }

  /** Whether the operation was invoked before the last overwrite was placed, so that it can be hidden. */
  private isBeforeHorizon({ horizon }: Position, completed: number): boolean {
    return horizon !== NONE && completed < this.timeline.at(horizon).completedEnd;
  }

  private includesReturning({ level, early, reads }: Position): boolean {
    return ((early | reads) & this.timeline.bitOf(this.returningAt(level))) !== 0n;
  }

  /**
   * Whether an extension of this position is a probe. It is if the order already has the operation that completes next:
   * no completion needs the extension, so it only leads to another state in which to test the guesses.
   */
  private startsProbe(from: Position): boolean {
    return from.stateBeforeHiding === undefined && this.includesReturning(from);
  }

  /**
   * Whether hiding can start with this operation. A hidden sequence starts with an overwrite, so that it does not
   * depend on the state before it. It helps only if the operation that completes next can be hidden too.
   */
  private startsHiding(from: Position, operation: number): boolean {
    return (
      !this.startsProbe(from) &&
      this.effects.of(operation) === 'overwrite' &&
      this.isBeforeHorizon(from, this.returningAt(from.level))
    );
  }

  /**
   * Records the operation as hidden, as the new last overwrite, or as an ordinary step. `state` is the state after it.
   */
  private extended(from: Position, operation: number, state: number, startsHiding: boolean): Position {
    const choice = (placed: Choice['placed']): Choice => ({ operation, placed, before: from.chosen });
    if (startsHiding) {
      return this.settled({
        ...from,
        state,
        chosen: choice('hidden'),
        mayOverwrite: false,
        stateBeforeHiding: from.state,
      });
    }
    if (this.effects.of(operation) === 'overwrite') {
      return this.settled({ ...from, state, chosen: choice('overwrite'), mayOverwrite: false, horizon: from.level });
    }
    return this.settled({ ...from, state, chosen: choice(from.stateBeforeHiding === undefined ? 'last' : 'hidden') });
  }

  /**
   * Makes the moves that need no choice. It adds every read in flight that matches the state, and goes on to the next
   * level for as long as the order already has the operation that completes next.
   */
  private settled(position: Position): Position {
    const { timeline, effects } = this;
    const { state } = position;
    const isHiding = position.stateBeforeHiding !== undefined;
    let { level, reads, early, chosen, mayOverwrite } = position;
    // The state is the same throughout, so the operations below `checkedEnd` need no second check at a later level.
    for (let checkedEnd = 0; level < this.history.completedCount; level++) {
      const { inFlight, returning, completedEnd } = timeline.at(level);
      for (const operation of inFlight) {
        const isRead = effects.of(operation) === 'read';
        if (operation < checkedEnd || !(isRead || effects.isAssumed(operation))) continue;
        const after = effects.apply(state, operation);
        // A guessed overwrite was applied only to test the guess.
        if (!isRead || after === IMPOSSIBLE) continue;
        const bit = timeline.bitOf(operation);
        if ((reads & bit) !== 0n || (isHiding && !this.isBeforeHorizon(position, operation))) continue;
        reads |= bit;
        chosen = { operation, placed: isHiding ? 'hidden' : 'last', before: chosen };
      }
      checkedEnd = completedEnd;
      const bit = timeline.bitOf(returning);
      if (isHiding || ((reads | early) & bit) === 0n) break;
      // Stop at an operation that is only guessed to be a read. It might change a state that the other operations in
      // flight lead to, so probes must test it in those states before the search passes its completion.
      if (effects.of(returning) === 'read' && effects.isAssumed(returning)) break;
      reads &= ~bit;
      early &= ~bit;
      mayOverwrite = true;
    }
    return { ...position, level, reads, early, chosen, mayOverwrite };
  }
}
