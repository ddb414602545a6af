import { isDeepStrictEqual } from 'node:util';
import type { HealingRule, Signal } from '../config/healing-config.js';

export interface HealingStep {
  readonly rule: HealingRule;
  readonly value: number;
  readonly isRelief: boolean;
}

interface Watched {
  readonly rule: HealingRule;
  isAbove: boolean;
  /** For how many seconds the value has stayed above (or below) the threshold. Reset when the rule acts. */
  seconds: number;
  /** How many of the rule's actions have been applied and not yet reverted. */
  steps: number;
}

/**
 * Applies the `healing` rules. Each time a metric stays above its threshold for `forSeconds`, the rule acts once. Each
 * time the metric stays below the threshold for that long, the rule reverts one action.
 */
export class Healer {
  readonly #watched: readonly Watched[];

  /** On a reload, `before` is the previous instance. Unchanged rules take over their state from it. */
  constructor(
    rules: readonly HealingRule[],
    private readonly fullSlots: number,
    before?: Healer,
  ) {
    const known = before === undefined ? [] : before.#watched;
    this.#watched = rules.map((rule) => ({
      rule,
      isAbove: false,
      seconds: 0,
      steps: 0,
      ...known.find((watched) => isDeepStrictEqual(watched.rule, rule)),
    }));
  }

  /** The number of concurrent attempts that the rules allow. */
  get slots(): number {
    return Math.min(this.fullSlots, ...this.#watched.map((watched) => this.#slotsBy(watched)));
  }

  /** Processes one second of measurements. A rule is skipped if its metric is unavailable. */
  update(readings: ReadonlyMap<Signal, number>): readonly HealingStep[] {
    return this.#watched.flatMap((watched) => {
      const { rule } = watched;
      const value = readings.get(rule.when);
      if (value === undefined) return [];
      const isAbove = value > rule.above;
      watched.seconds = (isAbove === watched.isAbove ? watched.seconds : 0) + 1;
      watched.isAbove = isAbove;
      if (watched.seconds < rule.forSeconds || !this.#hasStepLeft(watched)) return [];
      watched.seconds = 0;
      watched.steps += isAbove ? 1 : -1;
      return [{ rule, value, isRelief: !isAbove }];
    });
  }

  #hasStepLeft(watched: Watched): boolean {
    if (!watched.isAbove) return watched.steps > 0;
    return watched.rule.do === 'degrade' ? this.#slotsBy(watched) > 1 : watched.steps === 0;
  }

  #slotsBy({ rule, steps }: Watched): number {
    return rule.do === 'degrade' || steps === 0 ? Math.max(1, this.fullSlots >> steps) : 0;
  }
}
