export interface ExplainFlags {
  readonly seed?: number;
  readonly property?: string;
  readonly budgetS: number;
  readonly budgetSteps: number;
  readonly brief?: true;
  readonly full?: true;
  readonly out?: string;
  readonly json?: string;
}

/** The default time budget of `orrery explain`. It lets the whole command finish within a minute. */
export const EXPLAIN_BUDGET_S = 45;

/**
 * The default limit on simulation steps. That many steps take about 15 s on one slow core. Unlike a time limit, a step
 * limit gives the same explanation on every machine.
 */
export const EXPLAIN_BUDGET_STEPS = 500_000;
