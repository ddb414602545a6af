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
 * Lists the ways to continue an order. As in Lowe's just-in-time search, an operation is linearized only when a
 * completion needs it.
 *
 * That search still tries every subset of the concurrent writes, because any of them may have come first and been
 * overwritten. Here that choice is made late instead. An overwrite and the operations that depend on it can be
 * *hidden*: inserted just before the last overwrite of the order, where no later operation can notice them. So no order
 * needs two overwrites at one level. For example, `write(1)` and `write(2)` are in flight, and a read returns 2. The
 * order takes only `write(2)`. When `write(1)` completes, it either goes last or is hidden before `write(2)`.
 *
 * An instance is valid for one revision of `effects`.
 */
export class Moves<State> {
  /** For each state, the first pending update that changes it, or Infinity. */
  private readonly firstUpdates = new Map<number, number>();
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
      stateBeforeHiding: NONE,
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

  /** Continues with each completed operation that is in flight. */
  byCompleted(from: Position, reach: Reach): void {
    const { timeline } = this;
    const { inFlight, returning } = timeline.at(from.level);
    const done = from.early | from.reads;
    const isHiding = from.stateBeforeHiding !== NONE;
    if (this.includesReturning(from) && !from.isProbe) {
      // The completion needs nothing more. Stop hiding, or else go on to the next level.
      const others = ~timeline.bitOf(returning);
      const next = isHiding
        ? { state: from.stateBeforeHiding, stateBeforeHiding: NONE }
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
      if (canHide && this.startsHiding(from, operation)) reach(this.extended(taken, operation, after, true), true);
    }
  }

  choicesAt({ level }: Position): readonly Twins[] {
    return this.pending.choicesBelow(this.timeline.at(level).pendingEnd);
  }

  /** Continues with one of these pending operations. Returns false if they are reads, or are all in the order already. */
  byPending(from: Position, { first, members }: Twins, reach: Reach): boolean {
    const { timeline, history } = this;
    if (this.effects.of(first) === 'read') return false;
    const unused = members & ~from.used;
    if (unused === 0n || from.usedCount >= timeline.at(from.level).pendingEnd - history.completedCount) return false;
    const after = this.stateAfter(from, first);
    const isUpdate = this.effects.of(first) === 'update';
    if (after === IMPOSSIBLE || (isUpdate && after === from.state)) return true;
    const invoked = unused & timeline.pendingAt(from.level);
    const hideable = unused & timeline.pendingAt(from.horizon);
    const take = (among: bigint, startsHiding: boolean): void => {
      if (among === 0n) return;
      // The lowest bit stands for the twin that was invoked first.
      const bit = among & -among;
      const operation = history.completedCount + bit.toString(2).length - 1;
      const taken = { ...from, used: from.used | bit, usedCount: from.usedCount + 1, isProbe: this.startsProbe(from) };
      reach(this.extended(taken, operation, after, startsHiding), true);
    };
    if (from.stateBeforeHiding !== NONE) take(hideable, false);
    // An update leaves the horizon where it is, so the twins from before the horizon are kept for hiding.
    else take(isUpdate && invoked !== hideable ? invoked ^ hideable : invoked, false);
    if (this.startsHiding(from, first)) take(hideable, true);
    return true;
  }

  /** Applies each pending operation to the state, as `Effects` requires. Returns the state's entry in `firstUpdates`. */
  checkPending(state: number): number {
    const known = this.firstUpdates.get(state);
    if (known !== undefined) return known;
    let firstUpdate = Infinity;
    for (const { first } of this.pending.all) {
      if (this.effects.isAssumed(first)) this.effects.apply(state, first);
      else if (firstUpdate === Infinity && ![state, IMPOSSIBLE].includes(this.effects.apply(state, first))) {
        firstUpdate = first;
      }
    }
    this.firstUpdates.set(state, firstUpdate);
    return firstUpdate;
  }

  /** The state after the operation, or IMPOSSIBLE if it is impossible or pointless. `settled` takes the reads. */
  private stateAfter({ level, state, mayOverwrite }: Position, operation: number): number {
    const effect = this.effects.of(operation);
    if (effect === 'read' || (effect === 'overwrite' && !mayOverwrite)) return IMPOSSIBLE;
    const after = this.effects.apply(state, operation);
    if (after === IMPOSSIBLE || effect === 'update' || operation === this.returningAt(level)) return after;
    return this.isUseful(level, after) ? after : IMPOSSIBLE;
  }

  /** Whether an overwrite that leads to this state can help the operation that completes next. */
  private isUseful(level: number, state: number): boolean {
    const key = state * this.history.completedCount + level;
    const known = this.useful.get(key);
    if (known !== undefined) return known;
    const { inFlight, returning, pendingEnd } = this.timeline.at(level);
    let isUseful = this.checkPending(state) < pendingEnd;
    for (const operation of inFlight) {
      const effect = this.effects.of(operation);
      const helps = effect === 'update' || (effect === 'read' && operation === returning);
      if (!helps && !this.effects.isAssumed(operation)) continue;
      if (this.effects.apply(state, operation) !== IMPOSSIBLE && helps) isUseful = true;
    }
    if (this.useful.size >= REMEMBERED_MAX) this.useful.clear();
    this.useful.set(key, isUseful);
    return isUseful;
  }

  private isBeforeHorizon({ horizon }: Position, completed: number): boolean {
    return horizon !== NONE && completed < this.timeline.at(horizon).completedEnd;
  }

  private includesReturning({ level, early, reads }: Position): boolean {
    return ((early | reads) & this.timeline.bitOf(this.returningAt(level))) !== 0n;
  }

  /** The order could already pass the next completion, so a further operation only serves to test `Effects`. */
  private startsProbe(from: Position): boolean {
    return from.stateBeforeHiding === NONE && this.includesReturning(from);
  }

  private startsHiding(from: Position, operation: number): boolean {
    return (
      !this.startsProbe(from) &&
      this.effects.of(operation) === 'overwrite' &&
      this.isBeforeHorizon(from, this.returningAt(from.level))
    );
  }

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
    return this.settled({ ...from, state, chosen: choice(from.stateBeforeHiding === NONE ? 'last' : 'hidden') });
  }

  /** Adds the reads that match the state, and passes the completions of operations that the order includes. */
  private settled(position: Position): Position {
    const { timeline, effects } = this;
    const { state } = position;
    const isHiding = position.stateBeforeHiding !== NONE;
    let { level, reads, early, chosen, mayOverwrite } = position;
    for (let checkedEnd = 0; level < this.history.completedCount; level++) {
      const { inFlight, returning, completedEnd } = timeline.at(level);
      for (const operation of inFlight) {
        const isRead = effects.of(operation) === 'read';
        if (operation < checkedEnd || !(isRead || effects.isAssumed(operation))) continue;
        if (effects.apply(state, operation) === IMPOSSIBLE || !isRead) continue;
        const bit = timeline.bitOf(operation);
        if ((reads & bit) !== 0n || (isHiding && !this.isBeforeHorizon(position, operation))) continue;
        reads |= bit;
        chosen = { operation, placed: isHiding ? 'hidden' : 'last', before: chosen };
      }
      checkedEnd = completedEnd;
      const bit = timeline.bitOf(returning);
      if (isHiding || ((reads | early) & bit) === 0n) break;
      // An operation that only seems to be a read may change a state that the search would otherwise reach after the
      // operation's completion. Stopping here lets probes reach those states now.
      if (effects.of(returning) === 'read' && effects.isAssumed(returning)) break;
      reads &= ~bit;
      early &= ~bit;
      mayOverwrite = true;
    }
    return { ...position, level, reads, early, chosen, mayOverwrite };
  }
}
