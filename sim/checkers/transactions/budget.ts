/** Thrown when the caller stops the check. */
export class OutOfTime extends Error {}

const ASK_EVERY_STEPS = 16_384;

/** Counts the steps of a check, and periodically calls the `goesOn` callback to ask whether to continue. */
export class Budget {
  steps = 0;
  private askedAt = 0;

  constructor(private readonly goesOn: (steps: number) => boolean) {}

  /** @throws OutOfTime */
  spend(steps: number): void {
    this.steps += steps;
    if (this.steps - this.askedAt < ASK_EVERY_STEPS) return;
    this.askedAt = this.steps;
    if (!this.goesOn(this.steps)) throw new OutOfTime();
  }
}
