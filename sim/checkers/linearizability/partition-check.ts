import { assert } from '../../../runtime/assert.js';
import type { Operation } from '../histories/index.js';
import { CompiledHistory } from './compiled-history.js';
import { counterexampleOf, counterexampleOfArgument, type Counterexample } from './counterexample.js';
import { decideFirst, type Refutation } from './decisions/decision.js';
import { WithFrontier } from './frontier/with-frontier.js';
import { JustInTimeSearch } from './just-in-time-search.js';
import { describeState, ImpureModel, type Model } from './model.js';
import { hasBorrowedHints, withoutNeedless } from './models/shortcuts.js';
import { OrderVerifier } from './order-verifier.js';
import type { Algorithm, Search, SearchStatus } from './search.js';
import { WglSearch } from './wgl-search.js';

/**
 * Checks one partition of a history (usually one key) for linearizability, a few steps at a time. It first tries
 * `model.decide`, a model-specific shortcut. If that gives no verdict, it searches for a linearization and then
 * verifies the one it finds. `status` is `searching` until there is a verdict.
 */
export class PartitionCheck<State> {
  status: SearchStatus = 'searching';
  private history: CompiledHistory<State> | undefined;
  private search: Search | undefined;
  private verifier: OrderVerifier<State> | undefined;
  private refutation: Refutation | undefined;
  private foundOrder: readonly Operation[] | undefined;
  /** The steps of searches that have been discarded. */
  private stepsBefore = 0;
  /** Whether the search uses the model's optional hints, `classOf` and `isRead`. */
  private trustsHints = true;

  constructor(
    private readonly model: Model<State>,
    readonly key: string | null,
    readonly operations: readonly Operation[],
    private readonly algorithm: Algorithm,
  ) {}

  /** The number of state transitions tried so far. */
  get steps(): number {
    return this.stepsBefore + (this.search?.steps ?? 0);
  }

  /** A valid linearization, if a search found one. */
  get order(): readonly Operation[] | undefined {
    return this.status === 'legal' ? this.foundOrder : undefined;
  }

  /** @param goesOn Polled during stages that can take a long time. */
  advance(steps: number, goesOn: () => boolean): SearchStatus {
    if (this.search === undefined) this.start(goesOn);
    else if (this.verifier !== undefined) this.verify(this.verifier, steps);
    else this.continueSearch(this.search, steps);
    return this.status;
  }

  /** Returns the counterexample. Call this only if the status is `illegal`. */
  counterexample(): Counterexample {
    if (this.refutation !== undefined) {
      return counterexampleOfArgument(this.model, this.key, this.operations, this.refutation);
    }
    assert(
      this.history !== undefined && this.search !== undefined,
      'an illegal partition must have a search or a refutation',
    );
    const deadEnd = this.search.deadEnd();
    if (deadEnd.isPrefixShort !== true) return counterexampleOf(this.history, this.key, this.operations, deadEnd);
    return counterexampleOfArgument(this.model, this.key, this.operations, {
      culprit: this.history.operationOf(deadEnd.culprit),
      witnesses: [],
      state: 'unknown',
      reason: 'no order of the operations up to its completion is valid, whichever pending operations took effect',
    });
  }

  private start(goesOn: () => boolean): void {
    const decide = this.model.decide?.bind(this.model);
    const decision = decide && decideFirst(decide, this.operations, goesOn);
    if (typeof decision === 'object') {
      this.refutation = decision;
      this.status = 'illegal';
    } else if (decision === 'legal') this.status = 'legal';
    else this.startSearch(this.model);
  }

  /** Also frees the search's memory, because a history can have 100,000 partitions. */
  private markLegal(): void {
    this.stepsBefore = this.steps;
    this.status = 'legal';
    this.search = this.history = this.verifier = undefined;
  }

  private startSearch(model: Model<State>): void {
    this.stepsBefore = this.steps;
    this.history = new CompiledHistory(model, this.key, withoutNeedless(model, this.operations));
    const first = this.algorithm === 'wgl' ? new WglSearch(this.history) : new JustInTimeSearch(this.history);
    this.search = new WithFrontier(this.history, first);
  }

  private continueSearch(search: Search, steps: number): void {
    const status = search.status === 'searching' ? search.advance(steps) : search.status;
    if (status === 'illegal' && this.trustsHints && hasBorrowedHints(this.model)) return this.searchWithoutHints();
    if (status !== 'legal') {
      this.status = status;
      return;
    }
    const { history } = this;
    assert(history !== undefined, 'a search has a history');
    this.foundOrder = search.order().map((operation) => history.operationOf(operation));
    this.verifier = new OrderVerifier(this.model, this.key, this.operations, this.foundOrder);
  }

  private verify(verifier: OrderVerifier<State>, steps: number): void {
    verifier.advance(steps);
    if (verifier.status === 'right') this.markLegal();
    if (verifier.status !== 'wrong') return;
    // A wrong hint can cause a wrong order, so search again without hints. After that, only `step` can be at fault.
    if (!this.trustsHints) throw new ImpureModel(this.model.name);
    this.searchWithoutHints();
  }

  private searchWithoutHints(): void {
    this.trustsHints = false;
    this.verifier = undefined;
    this.startSearch(withoutHints(this.model));
  }
}

function withoutHints<State>(model: Model<State>): Model<State> {
  return {
    name: model.name,
    initial: (key) => model.initial(key),
    step: (state, operation) => model.step(state, operation),
    stateKey: (state) => model.stateKey(state),
    describeState: (state) => describeState(model, state),
  };
}
