import type { CompiledHistory } from '../compiled-history.js';
import type { DeadEnd, Search, SearchStatus } from '../search.js';
import { FrontierSearch } from './frontier-search.js';

/** The steps of the first search are much cheaper, so it runs alone for as long as an ordinary history needs. */
const ALONE_STEPS = 100_000;
const ALONE_STEPS_PER_OPERATION = 50;
const TURN_STEPS = 16_384;

/** Runs a search, and adds a `FrontierSearch` if it takes long. The first of the two to reach a verdict decides. */
export class WithFrontier<State> implements Search {
  status: SearchStatus;
  private frontier: FrontierSearch<State> | undefined;
  private latest: Search;

  constructor(
    private readonly history: CompiledHistory<State>,
    private readonly first: Search,
  ) {
    this.latest = first;
    this.status = first.status;
  }

  get steps(): number {
    return this.first.steps + (this.frontier?.steps ?? 0);
  }

  advance(steps: number): SearchStatus {
    this.latest = this.nextSearch();
    const status = this.latest.advance(steps);
    const isOtherSearching = this.first.status === 'searching' || this.frontier?.status !== 'exhausted';
    this.status = status === 'exhausted' && isOtherSearching ? 'searching' : status;
    return this.status;
  }

  order(): readonly number[] {
    return this.latest.order();
  }

  deadEnd(): DeadEnd {
    return this.latest.deadEnd();
  }

  private nextSearch(): Search {
    const { first, history } = this;
    const aloneSteps = ALONE_STEPS + ALONE_STEPS_PER_OPERATION * history.count;
    if (first.status === 'searching' && first.steps < aloneSteps) return first;
    const frontier = (this.frontier ??= new FrontierSearch(history));
    if (first.status !== 'searching') return frontier;
    if (frontier.status === 'exhausted') return first;
    // From here on, the frontier search gets two steps for each step of the first.
    const firstStepsSince = first.steps - aloneSteps;
    return firstStepsSince + TURN_STEPS < frontier.steps / 2 ? first : frontier;
  }
}
