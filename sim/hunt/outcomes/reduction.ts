import { StateCounts, type Census, type Confidence } from '../../exploration/confidence.js';
import type { Expectations } from '../../usage/expectations.js';
import { FaultTotals } from '../../usage/fault-totals.js';
import { LONG_HUNT_SEEDS, type FindingOptions } from '../../usage/findings.js';
import { findingsOf, type HuntFindings } from '../../usage/hunt-findings.js';
import { Usage } from '../../properties/usage.js';
import { DeadLetterTotals, type DeadLetterTotal } from './dead-letter-totals.js';
import { lasting, type RunSummary, type SeedOutcome } from './seed-outcome.js';
import type { SeedRange } from '../seed-range.js';

/** Totals over all seeds of a scenario. */
export interface Totals {
  readonly seeds: number;
  readonly steps: number;
  readonly simulatedMs: number;
  readonly failed: number;
  readonly nondeterministic: number;
  /** The number of seeds that skipped the liveness checks because too few nodes recovered. */
  readonly notOwed: number;
  /** For a scenario with processes: how many faults hit work in progress. */
  readonly faultHits?: number;
  /** For a replicated service: how often each pattern of faults was aimed at it. */
  readonly patterns?: Readonly<Record<string, number>>;
  /** Undeliverable messages that suggest a bug. Absent if there were none. */
  readonly deadLetters?: readonly DeadLetterTotal[];
  /** The sums of the monitors' `exemptionCounts`, by `property: exemption`. */
  readonly exemptions?: RunSummary['exemptions'];
}

/** How the hunt of one scenario ended. */
export type Ending = 'finished' | 'stopped-at-failure' | 'interrupted' | 'time-budget';

export interface FindingRules extends FindingOptions {
  /**
   * @internal Whether the runs are not expected to reach every check and fault. Default: true for a range of one seed,
   * which is a rerun.
   */
  readonly isPartial?: boolean | undefined;
}

/** Seeds that failed in the same way: the same property, with the involved nodes in the same state. */
export interface FailureGroup {
  readonly name: string;
  readonly firstSeed: number;
  readonly seeds: number;
}

/**
 * Aggregates the outcomes of seeds in seed order, although they arrive in any order. If a hunt stops at its nth
 * distinct failure, failures are counted in seed order too. The result therefore does not depend on the number of
 * workers, or on which seeds were resumed from an interrupted hunt.
 */
export class Reduction {
  readonly reached: Record<string, number> = {};
  readonly faults = new FaultTotals();
  readonly usage = new Usage();
  private readonly waiting = new Map<number, SeedOutcome>();
  /**
   * The lowest failing seed of each failure group. Unlike `failureGroups`, this includes outcomes that are still in
   * `waiting`.
   */
  private readonly lowestSeeds = new Map<string, number>();
  private readonly failureGroups = new Map<string, FailureGroup>();
  private readonly states = new StateCounts();
  private next: number;
  /** True if `flush` counted a seed although an earlier seed had no outcome. */
  private hasGaps = false;
  private stopAfter: number;
  private seeds = 0;
  private steps = 0;
  private simulatedMs = 0;
  private failed = 0;
  private nondeterministic = 0;
  private notOwed = 0;
  private faultHits: number | undefined;
  private readonly patterns = new Map<string, number>();
  private exemptions: Record<string, { checked: number; excused: number }> | undefined;
  private readonly deadLetters = new DeadLetterTotals();

  /** @param failuresWanted The hunt stops after this many distinct failures. Use Infinity to run all seeds. */
  constructor(
    private readonly range: SeedRange,
    private readonly failuresWanted: number,
    private readonly emit: (outcome: SeedOutcome) => void,
  ) {
    this.next = range.first;
    this.stopAfter = range.last;
  }

  /**
   * The highest seed whose outcome is still needed. It starts as the end of the range and drops once enough failures
   * are known. For example, if `failuresWanted` is 1 and seed 40 fails, only the seeds up to 40 still matter.
   */
  get lastWanted(): number {
    return this.stopAfter;
  }

  get isComplete(): boolean {
    return !this.hasGaps && this.next > this.stopAfter;
  }

  get totals(): Totals {
    const { seeds, steps, simulatedMs, failed, nondeterministic, notOwed, faultHits } = this;
    const deadLetters = this.deadLetters.all();
    const lost = deadLetters.length === 0 ? {} : { deadLetters };
    return {
      seeds,
      steps,
      simulatedMs,
      failed,
      nondeterministic,
      notOwed,
      ...lost,
      ...(this.exemptions && { exemptions: { ...this.exemptions } }),
      ...(faultHits !== undefined && { faultHits }),
      ...(this.patterns.size > 0 && { patterns: Object.fromEntries(this.patterns) }),
    };
  }

  /** In order of first occurrence. */
  get groups(): readonly FailureGroup[] {
    return [...this.failureGroups.values()];
  }

  get confidence(): Confidence {
    return this.states.confidence(this.reached);
  }

  get census(): Census {
    return this.states.census;
  }

  /**
   * Whether at least one seed was run and all passed. Warnings about what the runs did not test are only useful in that
   * case.
   */
  get hasPassed(): boolean {
    return this.seeds > 0 && this.failed + this.nondeterministic === 0;
  }

  /** @param missing The `sometimes` properties that should have been reached. */
  findings(
    expected: Expectations | undefined,
    { missing, ending }: { readonly missing: readonly string[]; readonly ending: Ending },
    rules: FindingRules,
  ): HuntFindings {
    const { seeds, usage, range } = this;
    const { isPartial = range.first === range.last } = rules;
    const isOutOfTime = ending === 'time-budget';
    const isWhole = !isPartial && (ending === 'finished' || (isOutOfTime && seeds >= LONG_HUNT_SEEDS));
    const evidence = { seeds, usage, faults: this.faults.byKind(), missing, isWhole, isOutOfTime };
    return findingsOf(this.hasPassed ? expected : undefined, evidence, rules);
  }

  /** Shortens the range so that it ends at this seed. */
  endAt(last: number): void {
    this.stopAfter = Math.min(this.stopAfter, last);
  }

  add(outcome: SeedOutcome): void {
    const { seed, verdict } = outcome.run;
    if (seed > this.stopAfter) return;
    this.waiting.set(seed, outcome);
    if (verdict !== 'passed') this.noteFailure(outcome);
    for (let ready = this.waiting.get(this.next); ready !== undefined; ready = this.waiting.get(this.next)) {
      this.take(ready);
    }
  }

  /** Aggregates the remaining outcomes even though earlier seeds are missing, after an interruption. */
  flush(): void {
    const left = [...this.waiting.values()].sort((a, b) => a.run.seed - b.run.seed);
    for (const outcome of left) this.take(outcome);
  }

  /**
   * Records a failing seed. Once there are `failuresWanted` failure groups, the hunt can stop at the first seed of the
   * last group, so the outcomes of later seeds are discarded. Outcomes that arrive afterwards can only move that
   * stopping point to a lower seed.
   */
  private noteFailure(outcome: SeedOutcome): void {
    const { lowestSeeds, failuresWanted } = this;
    const { seed } = outcome.run;
    const group = groupOf(outcome);
    lowestSeeds.set(group, Math.min(seed, lowestSeeds.get(group) ?? Infinity));
    if (lowestSeeds.size < failuresWanted) return;
    const last = [...lowestSeeds.values()].sort((a, b) => a - b)[failuresWanted - 1];
    if (last === undefined || last >= this.stopAfter) return;
    this.stopAfter = last;
    for (const later of this.waiting.keys()) if (later > last) this.waiting.delete(later);
  }

  private take(outcome: SeedOutcome): void {
    const { run } = outcome;
    this.waiting.delete(run.seed);
    if (run.seed !== this.next) this.hasGaps = true;
    this.next = run.seed + 1;
    this.seeds++;
    this.steps += run.steps;
    this.simulatedMs += run.simulatedMs;
    if (run.verdict === 'nondeterministic') this.nondeterministic++;
    else if (run.verdict !== 'passed') this.failed++;
    if (run.progressNotOwed !== undefined) this.notOwed++;
    if (run.faultHits !== undefined) this.faultHits = (this.faultHits ?? 0) + run.faultHits;
    for (const pattern of run.patterns ?? []) this.patterns.set(pattern, (this.patterns.get(pattern) ?? 0) + 1);
    if (run.deadLetters !== undefined) this.deadLetters.add(run.seed, run.deadLetters);
    if (run.verdict !== 'passed') this.countInGroup(outcome);
    if (run.faults !== undefined) this.faults.add(run.faults);
    if (outcome.usage !== undefined) this.usage.merge(outcome.usage);
    if (outcome.states !== undefined) this.states.add(outcome.states);
    for (const [name, count] of Object.entries(run.reached)) this.reached[name] = (this.reached[name] ?? 0) + count;
    for (const [name, counts] of Object.entries(run.exemptions ?? {})) {
      const { checked = 0, excused = 0 } = this.exemptions?.[name] ?? {};
      (this.exemptions ??= {})[name] = { checked: checked + counts.checked, excused: excused + counts.excused };
    }
    this.emit(lasting(outcome));
  }

  private countInGroup(outcome: SeedOutcome): void {
    const name = groupOf(outcome);
    const { firstSeed, seeds } = this.failureGroups.get(name) ?? { firstSeed: outcome.run.seed, seeds: 0 };
    this.failureGroups.set(name, { name, firstSeed, seeds: seeds + 1 });
  }
}

/** The failure group of a seed that did not pass. */
export function groupOf({ run }: SeedOutcome): string {
  return run.failureGroup ?? run.violations[0]?.property ?? run.verdict;
}
