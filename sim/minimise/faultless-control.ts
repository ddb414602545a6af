import { nodeOf } from '../../runtime/actor/address.js';
import type { Violation } from '../properties/property.js';
import type { RunResult } from '../run.js';
import type { Setup } from '../setup.js';
import { findTarget, withFaults, type RunCase, type TargetViolation } from './run-case.js';

/** Executes a run on behalf of the minimiser. */
type Execute<Asked, Result> = (runCase: RunCase) => Generator<Asked, RunResult | undefined, Result>;

/** The minimiser looks for a seed with which the original cluster passes without faults. It adds these to the original seed. */
const CONTROL_OFFSETS = [0, 1, 2, 3] as const;

/** How the original cluster and workload behave without faults. */
interface Whole {
  /** A seed for which the target property holds. Undefined if it failed for every seed tried. */
  readonly passingSeed: number | undefined;
  /** Properties that fail even without faults. */
  readonly failing: ReadonlySet<string>;
}

/**
 * Stops the minimiser from shrinking a run into a different, trivial failure. For example, "every request is answered"
 * fails in any cluster from which the client was removed. To rule that out, each smaller cluster or workload is also
 * run without faults as a control, and is only accepted if the control passes.
 */
export class FaultlessControl<Asked, Result> {
  private whole: Whole | undefined;
  /** True once the original cluster and workload have been seen to fail without faults, for at least one seed. */
  private needsNoFault: boolean;
  /** Whether the fault-free control run passed, for each setup. The inner key is the seed and `cutAtMs`. */
  private readonly known = new WeakMap<Setup, Map<string, boolean>>();

  /** @param original The failing run with its full cluster and workload. */
  constructor(
    private readonly original: RunCase,
    private readonly target: TargetViolation,
    private readonly execute: Execute<Asked, Result>,
  ) {
    this.needsNoFault = !hasFaults(original);
  }

  /**
   * Whether a failing candidate run can be accepted. A candidate with the original cluster and workload is always
   * accepted.
   * @param isCostly Whether the budget allows only a few runs of the original.
   */
  *accepts(
    candidate: RunCase,
    result: RunResult,
    violation: Violation,
    isCostly: boolean,
  ): Generator<Asked, boolean, Result> {
    if (this.isWhole(candidate.setup)) {
      if (!hasFaults(candidate)) this.needsNoFault = true;
      return true;
    }
    const isSeen = this.isSeenToHappen(result, violation);
    // A costly workload gets one control run if the violation happened mid-run, because removals rarely fake those. That run
    // takes another seed: the original seed would repeat a race, which would then look like a failure on every seed.
    this.whole ??= yield* this.tryWhole(isCostly && isSeen ? [1] : CONTROL_OFFSETS);
    const { passingSeed } = this.whole;
    if (passingSeed === undefined) return isSeen || this.hasAllThatAsk(candidate.setup);
    if (hasFaults(candidate)) return yield* this.passes(candidate, candidate.seed);
    return (yield* this.failsWhole(candidate.seed)) && (yield* this.passes(candidate, passingSeed));
  }

  /**
   * Predicts that `accepts` would reject this candidate, so that the minimiser can skip running it. The prediction
   * assumes that the candidate would fail like `result`, the smallest failing run so far.
   */
  wouldRefuse({ setup }: RunCase, result: RunResult, violation: Violation): boolean {
    const failsWithoutFaults = this.whole !== undefined && this.whole.passingSeed === undefined;
    return failsWithoutFaults && !this.isSeenToHappen(result, violation) && !this.hasAllThatAsk(setup);
  }

  private isWhole({ nodes, workload }: Setup): boolean {
    const { setup } = this.original;
    if (nodes.length !== setup.nodes.length || workload.length !== setup.workload.length) return false;
    return workload.every((item, index) => item === setup.workload[index]);
  }

  private *tryWhole(offsets: readonly number[]): Generator<Asked, Whole, Result> {
    const { seed } = this.original;
    for (const n of offsets) {
      const violations = yield* this.violationsOf(this.original, seed + n);
      if (violations === undefined) continue;
      if (findTarget(violations, this.target) === undefined) {
        return { passingSeed: seed + n, failing: new Set(violations.map(({ property }) => property)) };
      }
      this.needsNoFault = true;
    }
    return { passingSeed: undefined, failing: new Set() };
  }

  private *failsWhole(seed: number): Generator<Asked, boolean, Result> {
    if (this.needsNoFault) return true;
    const violations = yield* this.violationsOf(this.original, seed);
    this.needsNoFault = findTarget(violations ?? [], this.target) !== undefined;
    return this.needsNoFault;
  }

  private *passes(candidate: RunCase, seed: number): Generator<Asked, boolean, Result> {
    const key = `${seed} ${candidate.cutAtMs}`;
    const tried = this.known.get(candidate.setup) ?? new Map<string, boolean>();
    this.known.set(candidate.setup, tried);
    const before = tried.get(key);
    if (before !== undefined) return before;
    const violations = yield* this.violationsOf(candidate, seed);
    const isPassing = violations?.every(({ property }) => this.whole?.failing.has(property) === true) ?? false;
    tried.set(key, isPassing);
    return isPassing;
  }

  /** Runs without faults. Returns undefined if the run could not start or the budget is exhausted. */
  private *violationsOf(
    { arrivals: _lost, ...runCase }: RunCase,
    seed: number,
  ): Generator<Asked, readonly Violation[] | undefined, Result> {
    const result = yield* this.execute(withFaults({ ...runCase, seed }, []));
    return result?.violations;
  }

  /**
   * Whether the property reported a bad event in the middle of the run. Removing nodes or requests is unlikely to fake
   * such a violation. It can easily fake the other kinds: an end-of-run check misses a request that was removed, or a
   * property throws because a node is gone.
   */
  private isSeenToHappen({ simulatedMs }: RunResult, violation: Violation): boolean {
    return violation.atMs < simulatedMs && violation.propertyError === undefined;
  }

  /**
   * Whether this smaller setup lacks only servers and their requests. It must keep every non-server node of the
   * original, such as the clients. It must also keep every request to a remaining node.
   */
  private hasAllThatAsk({ nodes, workload }: Setup): boolean {
    const whole = this.original.setup;
    const ids = new Set(nodes.map(({ id }) => id));
    const asked = whole.workload.filter(({ to }) => ids.has(nodeOf(to)));
    return whole.nodes.every(({ id, role }) => role === 'server' || ids.has(id)) && workload.length === asked.length;
  }
}

function hasFaults({ plan, arrivals }: RunCase): boolean {
  return plan.faults.length > 0 || arrivals !== undefined;
}
