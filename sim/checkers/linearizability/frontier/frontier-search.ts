import type { CompiledHistory } from '../compiled-history.js';
import { STATES_MAX, type DeadEnd, type Search, type SearchStatus } from '../search.js';
import { Effects } from './effects.js';
import { GuidedSearch } from './guided-search.js';
import { Moves } from './moves.js';
import { Pending } from './pending.js';
import { RelaxedSearch } from './relaxed-search.js';
import { Timeline } from './timeline.js';

const TURN_STEPS = 1024;
/** After a violation is proved, the guided search gets this many steps to find an order that leads up to it. */
const EXPLAINING_STEPS = 200_000;

/**
 * The search for histories with many slow or pending operations. A `GuidedSearch` looks for an order. Whenever it
 * makes no progress, a `RelaxedSearch` takes a turn at proving that there is none.
 *
 * Both pass through the history one completion at a time, and each completion is a *level* (timeline.ts). They extend
 * partial orders, called *positions* (position.ts), by the *moves* of moves.ts. Those rely on guesses about what each
 * operation does (effects.ts), so both searches start again when a guess turns out to be wrong.
 */
export class FrontierSearch<State> implements Search {
  status: SearchStatus = 'searching';
  private readonly timeline: Timeline<State>;
  private readonly pending: Pending<State>;
  private readonly effects: Effects<State>;
  private effectsRevision = 0;
  private guided: GuidedSearch<State>;
  private relaxed: RelaxedSearch<State>;
  /** The value of `steps` when the guided search last reached a new level. */
  private progressedAt = 0;
  /** The value of `steps` when the relaxed search got stuck, which proves a violation. */
  private provedAt: number | undefined;

  constructor(private readonly history: CompiledHistory<State>) {
    this.timeline = new Timeline(history);
    this.pending = new Pending(history);
    this.effects = new Effects(history);
    [this.guided, this.relaxed] = this.newSearches();
  }

  get steps(): number {
    return this.effects.steps;
  }

  /** The number of steps since the search last got further through the history. */
  get stuckFor(): number {
    return this.steps - this.progressedAt;
  }

  advance(steps: number): SearchStatus {
    const until = this.steps + steps;
    while (this.status === 'searching' && this.steps < until) {
      const before = this.steps;
      this.step();
      // Count work that tried no transition too, so that this loop ends.
      if (this.steps === before) this.effects.steps++;
    }
    return this.status;
  }

  order(): readonly number[] {
    return this.guided.replay();
  }

  deadEnd(): DeadEnd {
    const found = this.guided.deadEnd();
    if (this.isExplained()) return found;
    return { ...found, culprit: this.timeline.at(this.relaxed.level).returning, isPrefixShort: true };
  }

  private step(): void {
    const { guided, relaxed, effects } = this;
    const { level } = guided.furthest;
    // While the guided search is stuck, the two alternate every TURN_STEPS steps.
    const isTurnOfRelaxed = guided.status !== 'searching' || Math.floor(this.stuckFor / TURN_STEPS) % 2 === 1;
    if (isTurnOfRelaxed && relaxed.status === 'searching') relaxed.step();
    else if (guided.status === 'searching') guided.step();
    if (guided.furthest.level > level) this.progressedAt = this.steps;
    if (relaxed.status === 'stuck') this.provedAt ??= this.steps;
    const status = this.statusOfSearches();
    // A verdict counts only if replaying its order contradicts no guess about the effects.
    if (status === 'legal' || status === 'illegal') guided.replay();
    if (effects.revision === this.effectsRevision) this.status = status;
    else [this.guided, this.relaxed] = this.newSearches();
  }

  private statusOfSearches(): SearchStatus {
    const { guided, relaxed } = this;
    if (guided.status === 'legal') return 'legal';
    if (this.isExplained()) return 'illegal';
    const hasTooManyStates = this.history.stateCount > STATES_MAX;
    const isGuidedOver = guided.status === 'exhausted' || hasTooManyStates;
    if (this.provedAt !== undefined) {
      const isStillExplaining = !isGuidedOver && this.steps <= this.provedAt + EXPLAINING_STEPS;
      return isStillExplaining ? 'searching' : 'illegal';
    }
    const isRelaxedOver = relaxed.status === 'inconclusive' || hasTooManyStates;
    return isGuidedOver && isRelaxedOver ? 'exhausted' : 'searching';
  }

  /** Whether no order can get further than the one that the guided search has found. */
  private isExplained(): boolean {
    const { guided, relaxed } = this;
    return guided.status === 'illegal' || (relaxed.status === 'stuck' && relaxed.level === guided.furthest.level);
  }

  private newSearches(): [GuidedSearch<State>, RelaxedSearch<State>] {
    this.effectsRevision = this.effects.revision;
    this.progressedAt = this.steps;
    this.provedAt = undefined;
    const moves = new Moves(this.history, this.timeline, this.pending, this.effects);
    return [new GuidedSearch(moves), new RelaxedSearch(moves)];
  }
}
