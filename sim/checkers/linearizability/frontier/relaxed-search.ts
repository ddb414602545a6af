import { getOrInsert } from '../../../../runtime/collections/lists.js';
import type { Moves } from './moves.js';
import { dominates, keyOf, type Position } from './position.js';

/** A position, and how far the search has got with its moves. */
interface Visit {
  readonly position: Position;
  hasTriedCompleted: boolean;
  /** The next index into the pending choices. */
  choice: number;
  isDominated: boolean;
}

interface LevelVisits {
  readonly queue: Visit[];
  readonly known: Map<string, readonly Visit[]>;
}

const VISITS_MAX = 500_000;

/**
 * Proves that a history is illegal without trying every subset of its pending operations. It goes level by level, and
 * merges positions that differ only in the pending operations that they have used. The merged position counts an
 * operation as used only if both did. That allows more orders than the history does, so getting stuck proves a
 * violation, and reaching the end proves nothing.
 */
export class RelaxedSearch<State> {
  status: 'searching' | 'stuck' | 'inconclusive' = 'searching';
  /** If the search is stuck, no order gets past this level. */
  level: number;
  private readonly levels = new Map<number, LevelVisits>();
  /** The index of the current visit in its level's queue. */
  private next = 0;

  constructor(private readonly moves: Moves<State>) {
    const start = moves.start();
    this.level = start.level;
    this.add(start);
  }

  /** Does a small amount of work. */
  step(): void {
    const visit = this.levels.get(this.level)?.queue[this.next];
    if (visit === undefined) return this.leaveLevel();
    const { moves } = this;
    const { position } = visit;
    const twins = moves.choicesAt(position)[visit.choice];
    if (visit.isDominated) this.next++;
    else if (!visit.hasTriedCompleted) {
      visit.hasTriedCompleted = true;
      moves.byCompleted(position, (next) => this.add(next));
    } else if (twins !== undefined) {
      visit.choice++;
      moves.byPending(position, twins, (next) => this.add(next));
    } else {
      moves.checkPending(position.state);
      this.next++;
    }
  }

  private leaveLevel(): void {
    this.levels.delete(this.level);
    this.next = 0;
    if (this.levels.size === 0) this.status = 'stuck';
    else this.level = Math.min(...this.levels.keys());
  }

  private add(reached: Position): void {
    const level = getOrInsert(this.levels, reached.level, () => ({ queue: [], known: new Map() }));
    if (reached.level === this.moves.history.completedCount || level.queue.length > VISITS_MAX) {
      this.status = 'inconclusive';
      return;
    }
    const key = keyOf(reached);
    const similar = level.known.get(key) ?? [];
    this.moves.chargeComparisons(similar.length);
    if (similar.some((other) => dominates(other.position, reached))) return;
    const mergeable = similar.find(
      ({ position }) => position.reads === reached.reads && position.horizon === reached.horizon,
    );
    const { used, usedCount } = mergeable?.position ?? reached;
    const position: Position = {
      ...reached,
      used: used & reached.used,
      usedCount: Math.min(usedCount, reached.usedCount),
      chosen: undefined,
    };
    for (const other of similar) other.isDominated = dominates(position, other.position);
    const visit: Visit = { position, hasTriedCompleted: false, choice: 0, isDominated: false };
    level.known.set(key, [...similar.filter(({ isDominated }) => !isDominated), visit]);
    level.queue.push(visit);
  }
}
