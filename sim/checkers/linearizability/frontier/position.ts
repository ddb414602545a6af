/** An operation in a partial order, with the operations that were chosen before it. */
export interface Choice {
  readonly operation: number;
  /** `hidden` operations go just before the last `overwrite`. */
  readonly placed: 'last' | 'overwrite' | 'hidden';
  readonly before: Choice | undefined;
}

/** A valid order of at least the operations that completed before `level`. Its sets use the bits of `Timeline`. */
export interface Position {
  readonly level: number;
  readonly state: number;
  /** The reads in flight that the order already includes. */
  readonly reads: bigint;
  /** The other completed operations in flight that the order already includes. */
  readonly early: bigint;
  /** The pending operations that the order includes, and their number. */
  readonly used: bigint;
  readonly usedCount: number;
  /**
   * The level of the last overwrite. Only operations invoked by then can be hidden (see `Moves`). Without an overwrite
   * it is NONE, which is lower than every level.
   */
  readonly horizon: number;
  /** False after an overwrite at this level, because a second one would only hide the first. */
  readonly mayOverwrite: boolean;
  /** While operations are being hidden, the state at the end of the order. */
  readonly stateBeforeHiding: number | undefined;
  /** True if the position is explored only to test the assumptions of `Effects`. It never leaves its level. */
  readonly isProbe: boolean;
  readonly chosen: Choice | undefined;
}

/** Whether `better` can be continued in every way that `worse` can. Both must have the same `keyOf`. */
export function dominates(better: Position, worse: Position): boolean {
  return (
    better.horizon >= worse.horizon &&
    better.usedCount <= worse.usedCount &&
    (better.reads & worse.reads) === worse.reads &&
    (better.used & worse.used) === better.used
  );
}

/** A key for the parts of a position that `dominates` does not compare, apart from the level. */
export function keyOf({ state, early, mayOverwrite, stateBeforeHiding, isProbe }: Position): string {
  return `${state} ${early.toString(32)} ${mayOverwrite ? '' : stateBeforeHiding}${isProbe ? '?' : ''}`;
}

/** The operations of a position, in the order in which they take effect. */
export function orderOf({ chosen }: Position): readonly number[] {
  const choices: Choice[] = [];
  for (let choice = chosen; choice !== undefined; choice = choice.before) choices.push(choice);
  const order: number[] = [];
  let sinceOverwrite: number[] = [];
  for (const { operation, placed } of choices.reverse()) {
    if (placed === 'overwrite') {
      for (const earlier of sinceOverwrite) order.push(earlier);
      sinceOverwrite = [];
    }
    (placed === 'hidden' ? order : sinceOverwrite).push(operation);
  }
  return [...order, ...sinceOverwrite];
}
