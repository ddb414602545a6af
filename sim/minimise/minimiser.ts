import { nodeOf } from '../../runtime/actor/address.js';
import { assert, required } from '../../runtime/assert.js';
import { drawSetup, redrawWorkload } from '../draw-setup.js';
import type { PlannedFault } from '../faults/plan.js';
import type { Violation } from '../properties/property.js';
import type { RunResult } from '../run.js';
import type { Scenario } from '../scenario.js';
import type { Setup } from '../setup.js';
import { timingOf } from '../timing.js';
import { randomSeedOf } from '../world/inputs/prepared-run.js';
import { faultStartsUs, causalPastOf, isInPast } from './causal-past.js';
import { minimalItems, shortPrefix } from './delta-debugging.js';
import { FaultlessControl } from './faultless-control.js';
import { tryNamedRequests } from './named-requests.js';
import { otherMoment } from './other-moment.js';
import { findTarget, withFaults, withSetup, withWorkload, type RunCase, type TargetViolation } from './run-case.js';
import { listsOf, simplifications, strongerFault } from './simpler-fault.js';
import { SimplerValues } from './simpler-values.js';
import { placeOfFailure } from '../trace/failure-group.js';

/** A candidate run that the minimiser asks its caller to execute. */
export interface Trial {
  readonly runCase: RunCase;
  readonly keepTrace: boolean;
  /**
   * Abort the run after this many steps. The limit is about four times the length of the smallest failing run so far,
   * because a longer run would be no improvement.
   */
  readonly maxSteps: number;
}

/**
 * The result of a candidate run. Undefined if the run could not start, for example because the scenario rejects the
 * cluster.
 */
export type TrialResult = RunResult | undefined;

/** A generator that yields candidate runs and receives their results. */
export type Search<Result> = Generator<Trial, Result, TrialResult>;

export type Phase =
  | 'reproducing'
  | 'cutting'
  | 'faults'
  | 'workload'
  | 'nodes'
  | 'simplifying'
  | 'values'
  | 'moments'
  | 'done';

export interface MinimiserOptions {
  readonly runsMax: number;
  /**
   * Runs with more steps than this count as expensive. Until the failing run has been shrunk below this size, the
   * minimiser skips its optional passes, such as retrying with other seeds.
   */
  readonly costlySteps?: number;
}

const ROUNDS_MAX = 4;
/**
 * A large removal changes the timing of a run, so the bug may be missed by chance. A removal is large if it drops at
 * least a fifth of the faults, requests or nodes. If such a candidate passes, it is retried with `OTHER_SEEDS` more
 * seeds.
 */
const BOLD_PARTS = 5;
const OTHER_SEEDS = 4;
/**
 * Used instead of `OTHER_SEEDS` when a candidate has no faults left, or no requests. The extra runs are worth it,
 * because one failure proves that the whole list is unnecessary.
 */
const SEEDS_FOR_NOTHING = 12;
/**
 * The minimiser can try each fault alone, and each pair of faults. It only does so if the plan has at least this many
 * faults.
 */
const MANY_FAULTS = 3;
const ONE_FAULT_SEEDS = 2;
const STRONG_FAULT_SEEDS = 8;
const PAIR_SEEDS = 2;
const OTHER_CLUSTERS = 8;
/** `keepLatestRequests` starts with this many requests, and takes this many times more in each further run. */
const LATEST_FACTOR = 16;
const STEPS_SLACK = 10_000;
/** The number of other seeds used to decide whether a fault should start at a fixed time or on an event. */
const STABILITY_SEEDS = 4;

/**
 * Shrinks a failing run while keeping the same violation. It first removes the faults and requests after the violation,
 * then those outside the violation's causal past. It then removes faults, requests and nodes by delta debugging, and
 * simplifies the remaining faults. If the workload came from an arbitrary, it also shrinks the requests' values.
 *
 * The class executes no runs itself: `search` yields candidate runs for the caller to execute. The search is
 * deterministic, so a given run budget always gives the same result.
 */
export class Minimiser {
  /** The smallest run known to fail. Initially this is the original run. */
  best: RunCase;
  /** The result of `best`, once it has been executed. */
  bestResult: RunResult | undefined;
  phase: Phase = 'reproducing';
  runs = 0;
  /** True if the budget of candidate runs was used up before the failing run was minimal. */
  isExhausted = false;
  private control: FaultlessControl<Trial, TrialResult>;
  /** The seed that generated the workload of `best`. The run itself may use another seed by now. */
  private workloadSeed: number;

  constructor(
    private readonly scenario: Scenario,
    original: RunCase,
    private target: TargetViolation,
    private readonly options: MinimiserOptions,
  ) {
    this.best = original;
    this.workloadSeed = randomSeedOf(original);
    this.control = this.controlOf(original);
  }

  /** Returns whether the original reproduced the failure. If it did not, nothing else was tried. */
  *search(): Search<boolean> {
    const original = this.best;
    if (!(yield* this.stillFails(original, true))) return false;
    // Use the actual violation as the target from now on. It distinguishes a real violation from an exception
    // in the property. The search therefore cannot drift from one to the other.
    this.target = this.violation;
    this.control = this.controlOf(original);
    this.phase = 'cutting';
    if (this.isCostly) yield* this.keepLatestRequests();
    yield* this.useOwnLatencies();
    yield* this.useUsualLogs();
    yield* this.cutAfterViolation();
    const startsUs = faultStartsUs(this.bestResult?.trace ?? []);
    yield* this.leaveOutWhatHadNoPart();
    yield* tryNamedRequests(this.best, this.violation, {
      trace: (runCase) => this.run(runCase, true),
      stillFails: (runCase) => this.stillFails(runCase),
    });
    if (this.isCostly) yield* this.cutAfterCause(startsUs);
    const cut = this.best;
    yield* this.tryOneFaultOf(cut);
    yield* this.reduceFully();
    const triesOtherSeeds = !this.keepsSeed;
    if (triesOtherSeeds) yield* this.tryOtherRuns(original, cut);
    yield* this.shrinkValues();
    this.phase = 'moments';
    if (triesOtherSeeds) for (const { name } of this.best.plan.faults) yield* this.chooseMoment(name);
    this.phase = 'done';
    return true;
  }

  /** A plan in which requests take turns was derived from one observed run, and does not fit other seeds. */
  private get keepsSeed(): boolean {
    return this.isCostly || this.best.plan.processes?.order !== undefined;
  }

  private get isCostly(): boolean {
    return (this.bestResult?.steps ?? 0) > (this.options.costlySteps ?? Infinity);
  }

  private *tryOtherRuns(original: RunCase, cut: RunCase): Search<void> {
    if (yield* this.tryFewFaultsOf(cut)) yield* this.reduceFully();
    if (yield* this.tryOtherClusters(original)) yield* this.reduceFully();
  }

  /** This comes late, because each remaining request costs many runs. Simpler values may then need fewer faults. */
  private *shrinkValues(): Search<void> {
    const { setup, params } = this.best;
    const drawn = setup.workload.length === 0 ? undefined : redrawWorkload(this.scenario, this.workloadSeed, params);
    if (drawn === undefined) return;
    const values = new SimplerValues(drawn, setup.workload);
    for (let round = 0; round < ROUNDS_MAX; round++) {
      const before = this.best;
      this.phase = 'values';
      yield* values.shrink(before.setup.workload, (items) => this.stillFails(withWorkload(this.best, items)));
      const shrunk = this.best;
      if (shrunk !== before) yield* this.reduceFully();
      if (this.best === shrunk) return;
    }
  }

  /** Repeats until nothing more can be removed or simplified. */
  private *reduceFully(): Search<void> {
    let before: RunCase | undefined;
    for (let round = 0; round < ROUNDS_MAX && before !== this.best; round++) {
      before = this.best;
      yield* this.reduce();
      yield* this.simplify();
      yield* this.useUsualDurations();
    }
  }

  /** Most failures need at most one fault, so trying that first saves most of the candidate runs. */
  private *tryOneFaultOf(cut: RunCase): Search<void> {
    const { faults } = cut.plan;
    if (faults.length < MANY_FAULTS || this.keepsSeed) return;
    this.phase = 'faults';
    yield* this.tryEach(cut, [[], ...singles(faults)], ONE_FAULT_SEEDS);
  }

  /**
   * A second attempt for when delta debugging leaves three or more faults. Often those faults only serve to produce the
   * right timing, so that removing any one hides the bug. This pass goes back to `cut`, the run before delta debugging.
   * It tries each fault alone in a longer and more severe form, and then every pair of faults, with several seeds.
   */
  private *tryFewFaultsOf(cut: RunCase): Search<boolean> {
    const { faults } = cut.plan;
    if (this.best.plan.faults.length < MANY_FAULTS) return false;
    this.phase = 'faults';
    const stronger = faults.map(strongerFault);
    if (yield* this.tryEach(cut, singles(stronger), STRONG_FAULT_SEEDS)) return true;
    return yield* this.tryEach(cut, [...pairs(faults), ...pairs(stronger)], PAIR_SEEDS);
  }

  /**
   * A fault-free run is easier to understand than any run with a fault. If faults remain, this tries the next few seeds
   * without faults, each with its own cluster and workload.
   */
  private *tryOtherClusters({ arrivals: _own, ...original }: RunCase): Search<boolean> {
    if (this.best.plan.faults.length === 0) return false;
    this.phase = 'faults';
    for (let seed = original.seed + 1; seed <= original.seed + OTHER_CLUSTERS; seed++) {
      const setup = drawSetup(this.scenario, seed, original.params);
      const other = withFaults({ ...original, seed, setup }, []);
      const known = this.control;
      // Later candidate runs are compared with this cluster instead of the original one.
      this.control = this.controlOf(other);
      if (yield* this.stillFails(other)) {
        this.workloadSeed = seed;
        return true;
      }
      this.control = known;
    }
    return false;
  }

  private controlOf(whole: RunCase): FaultlessControl<Trial, TrialResult> {
    return new FaultlessControl(whole, this.target, (runCase) => this.run(runCase, false, Infinity));
  }

  /** Tries each plan with a few seeds, until one fails. */
  private *tryEach(cut: RunCase, plans: readonly (readonly PlannedFault[])[], seeds: number): Search<boolean> {
    for (let n = 0; n < seeds; n++) {
      for (const plan of plans) {
        if (yield* this.stillFails(withFaults({ ...cut, seed: cut.seed + n }, plan))) return true;
      }
    }
    return false;
  }

  /** The violation that is being minimised, as it occurs in the smallest failing run so far. */
  get violation(): Violation {
    return required(findTarget(this.bestResult?.violations ?? [], this.target), 'the violation of the best case');
  }

  private *reduce(): Search<void> {
    this.phase = 'faults';
    yield* minimalItems(this.best.plan.faults, (faults) =>
      this.stillFailsWith(withFaults(this.best, faults), faults.length, this.best.plan.faults.length),
    );
    this.phase = 'workload';
    yield* minimalItems(this.best.setup.workload, (items) =>
      this.stillFailsWith(withWorkload(this.best, items), items.length, this.best.setup.workload.length),
    );
    this.phase = 'nodes';
    yield* this.leaveOutNodes();
  }

  /** Executes a candidate run. If it violates the property, it becomes the new `best`. */
  private *stillFails(candidate: RunCase, keepTrace = false): Search<boolean> {
    if (this.isCostly && this.control.wouldRefuse(candidate, this.bestResult!, this.violation)) return false;
    const result = yield* this.run(candidate, keepTrace);
    const violation = findTarget(result?.violations ?? [], this.target);
    if (result === undefined || violation === undefined) return false;
    // All uncaught errors of processes violate the same property, so only the line tells them apart.
    const placeIn = ({ failures = [] }: RunResult): string | undefined => placeOfFailure(failures, violation.property);
    if (this.bestResult !== undefined && placeIn(result) !== placeIn(this.bestResult)) return false;
    const cut = this.withCut(candidate, violation);
    if (!(yield* this.control.accepts(cut, result, violation, this.isCostly))) return false;
    this.best = cut;
    this.bestResult = result;
    return true;
  }

  /**
   * Like `stillFails`, for a candidate with fewer items. Removing many items shifts the timing, so a tight race can
   * disappear by chance. In that case other seeds are tried too, with the same cluster, requests and faults.
   */
  private *stillFailsWith(candidate: RunCase, kept: number, of: number): Search<boolean> {
    if (yield* this.stillFails(candidate)) return true;
    if ((of - kept) * BOLD_PARTS < of || this.keepsSeed) return false;
    const others = kept === 0 ? SEEDS_FOR_NOTHING : OTHER_SEEDS;
    for (let n = 1; n <= others; n++) {
      if (yield* this.stillFails({ ...candidate, seed: candidate.seed + n })) return true;
    }
    return false;
  }

  private *run(runCase: RunCase, keepTrace: boolean, maxSteps = this.stepsMax()): Search<TrialResult> {
    if (this.runs >= this.options.runsMax) {
      this.isExhausted = true;
      return undefined;
    }
    this.runs++;
    return yield { runCase, keepTrace, maxSteps };
  }

  private stepsMax(): number {
    return this.bestResult === undefined ? Infinity : 4 * this.bestResult.steps + STEPS_SLACK;
  }

  /**
   * Sets `cutAtMs` so that the run stops soon after the violation: 25% later, plus 500 ms. The margin lets a smaller
   * run, or changed code, fail slightly later. A violation found by the end-of-run checks needs the whole run, so that
   * run is not shortened.
   */
  private withCut(runCase: RunCase, { atMs, foundAtEnd }: Violation): RunCase {
    const endMs = timingOf(this.scenario).endUs / 1000;
    const cutAtMs = Math.ceil((atMs * 1.25 + 500) / 100) * 100;
    if (foundAtEnd !== undefined || cutAtMs >= Math.min(endMs, runCase.cutAtMs ?? Infinity)) return runCase;
    return { ...runCase, cutAtMs };
  }

  /**
   * If a search strategy dictated the message delays (`arrivals`), tests whether the run also fails with the scenario's
   * normal latencies.
   */
  private *useOwnLatencies(): Search<void> {
    const { arrivals, ...plain } = this.best;
    if (arrivals !== undefined) yield* this.stillFails(plain, true);
  }

  /**
   * If the run uses small write-ahead log files (`setup.storage`), tests whether it also fails with the production
   * sizes.
   */
  private *useUsualLogs(): Search<void> {
    const { storage, ...setup } = this.best.setup;
    if (storage !== undefined) yield* this.stillFails({ ...this.best, setup }, true);
  }

  /** Keeps only the kinds of slow work in processes that the failure needs. */
  private *useUsualDurations(): Search<void> {
    yield* minimalItems(this.best.plan.processes?.slow ?? [], (slow) => {
      const { plan } = this.best;
      return this.stillFails({ ...this.best, plan: { ...plan, processes: { ...plan.processes, slow } } });
    });
  }

  /**
   * A violation often needs only the requests just before it. This comes first, because the step budget may allow only a
   * few runs with the whole workload.
   */
  private *keepLatestRequests(): Search<void> {
    const { best, violation } = this;
    const sent = best.setup.workload.filter(({ atMs }) => atMs <= violation.atMs).toSorted((a, b) => a.atMs - b.atMs);
    for (let count = LATEST_FACTOR; count * LATEST_FACTOR <= sent.length; count *= LATEST_FACTOR)
      if (yield* this.stillFails(withWorkload(best, sent.slice(-count)), true)) return;
  }

  /** Removes the faults and requests that had not started by the time of the violation. */
  private *cutAfterViolation(): Search<void> {
    const { best, bestResult, violation } = this;
    const started = faultStartsUs(bestResult?.trace ?? []);
    const faults = best.plan.faults.filter(({ name }) => started.has(name));
    const workload = best.setup.workload.filter(({ atMs }) => atMs <= violation.atMs);
    const isSmaller = faults.length < best.plan.faults.length || workload.length < best.setup.workload.length;
    if (isSmaller) yield* this.stillFails(withFaults(withWorkload(best, workload), faults), true);
  }

  /** A violation can come long after its cause. This removes the faults and requests in between, in a few runs. */
  private *cutAfterCause(startsUs: ReadonlyMap<string, number>): Search<void> {
    const { faults } = this.best.plan;
    const startUs = ({ name }: PlannedFault): number => startsUs.get(name) ?? 0;
    this.phase = 'faults';
    if (faults.length > MANY_FAULTS)
      yield* shortPrefix(
        faults.toSorted((a, b) => startUs(a) - startUs(b)),
        (kept) =>
          this.stillFails(
            withFaults(
              this.best,
              faults.filter((fault) => kept.includes(fault)),
            ),
          ),
      );
    const { workload } = this.best.setup;
    this.phase = 'workload';
    yield* shortPrefix(
      workload.toSorted((a, b) => a.atMs - b.atMs),
      (kept) =>
        this.stillFails(
          withWorkload(
            this.best,
            workload.filter((item) => kept.includes(item)),
          ),
        ),
    );
  }

  /**
   * Removes the faults and requests that cannot have influenced the violation. No chain of messages leads from them to
   * the violating step. A rerun still confirms the result, because a property can compare nodes that never
   * communicated.
   */
  private *leaveOutWhatHadNoPart(): Search<void> {
    const { best, bestResult, violation } = this;
    const trace = bestResult?.trace ?? [];
    const past = causalPastOf(trace, violation);
    const started = faultStartsUs(trace);
    const faults = best.plan.faults.filter((fault) => isInPast(past, fault, started.get(fault.name) ?? Infinity));
    const workload = best.setup.workload.filter(
      ({ to, atMs }) => (past.get(nodeOf(to))?.atUs ?? -1) >= Math.round(atMs * 1000),
    );
    const hasFaults = faults.length < best.plan.faults.length;
    const hasWork = workload.length < best.setup.workload.length;
    if (hasFaults && hasWork && (yield* this.stillFails(withFaults(withWorkload(best, workload), faults)))) return;
    if (hasFaults) yield* this.stillFails(withFaults(this.best, faults));
    if (hasWork) yield* this.stillFails(withWorkload(this.best, workload));
  }

  private *leaveOutNodes(): Search<void> {
    const clients = this.best.setup.nodes.filter(({ role }) => role === 'client');
    yield* minimalItems(clients, (kept) => {
      const ids = new Set(kept.map(({ id }) => id));
      const nodes = this.best.setup.nodes.filter(({ id, role }) => role !== 'client' || ids.has(id));
      return this.stillFailsIn({ ...this.best.setup, nodes });
    });
    for (let isSmaller = true; isSmaller;) {
      isSmaller = false;
      for (const setup of this.scenario.shrinkSetup?.(this.best.setup) ?? []) {
        if (setup.nodes.length >= this.best.setup.nodes.length) continue;
        isSmaller = yield* this.stillFailsIn(setup);
        if (isSmaller) break;
      }
    }
  }

  private stillFailsIn(setup: Setup): Search<boolean> {
    if (setup.nodes.length === 0) return never();
    const smaller = withSetup(this.scenario, this.best, setup);
    return this.stillFailsWith(smaller, setup.nodes.length, this.best.setup.nodes.length);
  }

  private *simplify(): Search<void> {
    this.phase = 'simplifying';
    for (const { name } of this.best.plan.faults) {
      for (const simpler of simplifications) {
        for (const fault of simpler(this.faultNamed(name), this.best.setup)) {
          if (yield* this.stillFails(this.withFault(fault))) break;
        }
      }
      for (const { items, replace } of listsOf(this.faultNamed(name))) {
        yield* minimalItems(items, (kept) =>
          kept.length === 0 ? never() : this.stillFails(this.withFault(replace(kept)(this.faultNamed(name)))),
        );
      }
    }
  }

  /**
   * Decides whether a fault should start at a fixed time or on an event. It keeps the variant that fails with more
   * seeds, because that variant is more likely to still fail after code changes.
   */
  private *chooseMoment(name: string): Search<void> {
    const { faults } = this.scenario;
    const traced = yield* this.run(this.best, true);
    const other = otherMoment(
      this.faultNamed(name),
      traced?.trace ?? [],
      faults === 'none' ? [] : (faults.reactTo ?? []),
    );
    if (other === undefined) return;
    const [presentCase, presentResult] = [this.best, this.bestResult];
    const otherCase = this.withFault(other);
    if (!(yield* this.stillFails(otherCase))) return;
    const isStabler = (yield* this.countFailing(otherCase)) > (yield* this.countFailing(presentCase));
    if (!isStabler) [this.best, this.bestResult] = [presentCase, presentResult];
  }

  private *countFailing(runCase: RunCase): Search<number> {
    let failing = 0;
    for (let n = 1; n <= STABILITY_SEEDS; n++) {
      const result = yield* this.run({ ...runCase, seed: runCase.seed + n }, false);
      if (findTarget(result?.violations ?? [], this.target) !== undefined) failing++;
    }
    return failing;
  }

  private faultNamed(name: string): PlannedFault {
    const fault = this.best.plan.faults.find((planned) => planned.name === name);
    assert(fault !== undefined, 'simplifying must not remove a fault from the plan');
    return fault;
  }

  private withFault(fault: PlannedFault): RunCase {
    return withFaults(
      this.best,
      this.best.plan.faults.map((other) => (other.name === fault.name ? fault : other)),
    );
  }
}

function singles(faults: readonly PlannedFault[]): readonly (readonly PlannedFault[])[] {
  return faults.map((fault) => [fault]);
}

function pairs(faults: readonly PlannedFault[]): readonly (readonly PlannedFault[])[] {
  return faults.flatMap((fault, at) => faults.slice(at + 1).map((other) => [fault, other]));
}

/** Rejects a candidate without running it. */
function* never(): Search<boolean> {
  return false;
}
