import { required } from '../../../../runtime/assert.js';
import { itemAt } from '../../../../runtime/collections/lists.js';
import { IMPOSSIBLE } from '../compiled-history.js';
import { STATES_SHOWN_MAX, type DeadEnd, type SearchStatus } from '../search.js';
import type { Moves } from './moves.js';
import { dominates, keyOf, orderOf, type Position } from './position.js';

/** A position (a valid partial order), and how far the search has got with its *moves*, the ways to extend it. */
interface Visit {
  readonly position: Position;
  /** How unlikely the order is. It grows with each unusual choice, and while the visit works through its own choices. */
  cost: number;
  hasTriedCompleted: boolean;
  /** The next index into the pending choices. */
  choice: number;
  /** How many pending choices to try next time. It doubles each time. */
  batch: number;
  /** Whether another position can be extended in every way that this one can, which makes this one pointless. */
  isDominated: boolean;
}

interface LevelVisits {
  /** The visits that have moves left, indexed by their cost minus `base`. */
  readonly waiting: (Visit[] | undefined)[];
  /** The cost at index 0 of `waiting`. */
  readonly base: number;
  /** No index of `waiting` below this one has a visit. */
  lowest: number;
  /** The visits that are not dominated, by `keyOf` their position. */
  readonly known: Map<string, readonly Visit[]>;
}

/**
 * What adds to the cost of a visit. The values are heuristics: they affect the speed of the search, not its verdict.
 * - `detour`: the move takes an operation other than the one that completes next.
 * - `pending`, `batch`: the visit goes on to the pending operations, and to each further batch of them.
 * - `similar`: the level already has a position with the same state and the same early writes.
 * - `checking`: the visit has no moves left, and only has to test the guessed effects.
 */
const COST = Object.freeze({ detour: 1, pending: 2, batch: 1, similar: 6, checking: 8 });
/** A level's `base` is this far below the cost of its first visit. Any visits that are cheaper still share index 0. */
const CHEAPER_MAX = 32;
const BATCH_MAX = 64;
const TRIES_PER_LEVEL = 16;
const VISITS_MAX = 1_000_000;

/**
 * A best-first search, which finds an order quickly if most pending operations took effect soon or never. It sweeps
 * forward through the levels, and continues the most likely order of each. When it is stuck, it sweeps again from 1, 2,
 * 1, 4, 1, 2, 1, 8… levels back. So unlike a depth-first search, it corrects an early mistake without first trying
 * every combination of the later choices.
 */
export class GuidedSearch<State> {
  status: SearchStatus = 'searching';
  /** The first position that reached the highest level. */
  furthest: Position;
  private readonly furthestStates = new Set<number>();
  private readonly levels: (LevelVisits | undefined)[] = [];
  private visits = 0;
  /** The number of queued visits in all levels. At 0, every order has been ruled out. */
  private waiting = 0;
  /** The level that the current sweep has reached, and how many visits it has tried there. */
  private level = 0;
  private tries = 0;
  private sweeps = 0;

  constructor(private readonly moves: Moves<State>) {
    this.furthest = moves.start();
    this.add(this.furthest, 0);
  }

  /** Does a small amount of work. */
  step(): void {
    if (this.level > this.furthest.level) {
      this.sweeps++;
      // The lowest set bit of 1, 2, 3, 4… gives the sequence 1, 2, 1, 4…
      const levelsBack = this.sweeps & -this.sweeps;
      this.level = Math.max(0, this.furthest.level + 1 - levelsBack);
    }
    const visit = this.takeCheapest(this.levels[this.level]);
    let hasAdvanced = false;
    if (visit !== undefined && !visit.isDominated) hasAdvanced = this.tryMoves(visit);
    this.tries++;
    if (visit === undefined || hasAdvanced || this.tries >= TRIES_PER_LEVEL) {
      this.level++;
      this.tries = 0;
    }
    if (this.status !== 'searching') return;
    if (this.waiting === 0) this.status = 'illegal';
    else if (this.visits > VISITS_MAX) this.status = 'exhausted';
  }

  /** Returns the furthest order. It also replays it, so that `Effects` notices if the order relies on a wrong guess. */
  replay(): readonly number[] {
    const order = orderOf(this.furthest);
    let state = this.moves.history.initialState;
    for (const operation of order) if (state !== IMPOSSIBLE) state = this.moves.effects.apply(state, operation);
    return order;
  }

  deadEnd(): DeadEnd {
    const { level, state } = this.furthest;
    const culprit = this.moves.returningAt(level);
    return { culprit, prefix: orderOf(this.furthest), state, states: [...this.furthestStates] };
  }

  /** Tries the next few moves of a visit. Returns true if one of them reached a new position at a higher level. */
  private tryMoves(visit: Visit): boolean {
    const { moves } = this;
    const { position } = visit;
    let hasAdvanced = false;
    const reach = (next: Position, isDetour: boolean): void => {
      const isNew = this.add(next, visit.cost + (isDetour ? COST.detour : 0));
      hasAdvanced ||= isNew && next.level > position.level;
    };
    const choices = moves.choicesAt(position);
    // A visit has three stages: the completed operations, the pending ones in batches, and `checkPending`. That last
    // stage finds no position. It tests the guesses about what each operation does, on which an `illegal` verdict
    // relies.
    if (visit.hasTriedCompleted && visit.choice >= choices.length) {
      moves.checkPending(position.state);
      return false;
    }
    if (!visit.hasTriedCompleted) {
      moves.byCompleted(position, reach);
      visit.hasTriedCompleted = true;
      visit.cost += COST.pending;
    } else {
      for (let left = visit.batch; left > 0 && visit.choice < choices.length; visit.choice++) {
        const wasTried = moves.byPending(position, itemAt(choices, visit.choice), reach);
        if (wasTried) left--;
      }
      visit.batch = Math.min(BATCH_MAX, 2 * visit.batch);
      visit.cost += COST.batch;
    }
    if (visit.choice >= choices.length) visit.cost += COST.checking;
    this.enqueue(visit);
    return hasAdvanced;
  }

  /** Queues a visit to the position. Returns false if a known position dominates it. */
  private add(position: Position, pathCost: number): boolean {
    this.noteProgress(position);
    if (this.status === 'legal') return true;
    const { known } = (this.levels[position.level] ??= {
      waiting: [],
      base: pathCost - CHEAPER_MAX,
      lowest: 0,
      known: new Map<string, readonly Visit[]>(),
    });
    const key = keyOf(position);
    const similar = known.get(key) ?? [];
    this.moves.chargeComparisons(similar.length);
    if (similar.some((other) => dominates(other.position, position))) return false;
    for (const other of similar) other.isDominated = dominates(position, other.position);
    const kept = similar.filter(({ isDominated }) => !isDominated);
    // A position that differs from a known one only in its pending operations rarely gets further.
    const isSimilar = kept.length === similar.length && kept.length > 0;
    const cost = isSimilar ? pathCost + COST.similar : pathCost;
    const visit: Visit = { position, cost, hasTriedCompleted: false, choice: 0, batch: 1, isDominated: false };
    known.set(key, [...kept, visit]);
    this.visits++;
    this.enqueue(visit);
    return true;
  }

  private noteProgress(position: Position): void {
    if (position.level > this.furthest.level) {
      this.furthest = position;
      this.furthestStates.clear();
    }
    if (position.level === this.moves.history.completedCount) this.status = 'legal';
    const isShown = position.level === this.furthest.level && position.stateBeforeHiding === undefined;
    if (isShown && this.furthestStates.size < STATES_SHOWN_MAX) this.furthestStates.add(position.state);
  }

  private enqueue(visit: Visit): void {
    const level = required(this.levels[visit.position.level], 'the level of a visit');
    const index = Math.max(0, visit.cost - level.base);
    (level.waiting[index] ??= []).push(visit);
    level.lowest = Math.min(level.lowest, index);
    this.waiting++;
  }

  private takeCheapest(level: LevelVisits | undefined): Visit | undefined {
    for (; level !== undefined && level.lowest < level.waiting.length; level.lowest++) {
      const visit = level.waiting[level.lowest]?.pop();
      if (visit === undefined) continue;
      this.waiting--;
      return visit;
    }
    return undefined;
  }
}
