import { REAL_TIMERS } from '../../runtime/node/real-time.js';
import { inCleanContextOn } from '../../service/process/async-context.js';
import type { HandlerScope } from './handler-scope.js';

const HANDLER_POLL_MS = 1;

/** One caller's request to move the clock. It ends at a time, or after a number of steps. */
interface Goal {
  /** The monotonic time at which the goal ends. */
  readonly untilMs: number;
  /** How many more times the clock may move for this goal. */
  stepsLeft: number;
  end(): void;
}

/**
 * Moves a virtual clock from timer to timer while any caller is waiting. The clock stops at each caller's goal,
 * earliest first.
 */
export class TimeDriver {
  readonly #goals = new Set<Goal>();
  #isRunning = false;

  constructor(private readonly scope: HandlerScope) {}

  /** Resolves when `durationMs` have passed and everything that was due has run. */
  advance(durationMs: number): Promise<void> {
    return new Promise((end) =>
      this.#add({ untilMs: this.scope.clock.monotonicMs() + durationMs, stepsLeft: Infinity, end }),
    );
  }

  /** Moves the clock until `promise` settles. Resolves with false if a limit is reached first, or no timer is left. */
  advanceUntil(promise: Promise<unknown>, maxMs: number, maxSteps = Infinity): Promise<boolean> {
    return new Promise((resolve) => {
      const goal = { untilMs: this.scope.clock.monotonicMs() + maxMs, stepsLeft: maxSteps, end: () => resolve(false) };
      const settled = (): void => {
        this.#goals.delete(goal);
        resolve(true);
      };
      promise.then(settled, settled);
      this.#add(goal);
    });
  }

  #add(goal: Goal): void {
    this.scope.reclaimGlobals();
    this.#goals.add(goal);
    if (this.#isRunning) return;
    this.#isRunning = true;
    void inCleanContextOn(undefined, () => this.#run());
  }

  /**
   * The loop that moves the clock. Each pass lets pending callbacks run, and then does the first of these that applies:
   * fire a due timer, wait for a handler that holds the clock, end the goals that were reached, or take a step.
   */
  async #run(): Promise<void> {
    const { clock, handlers } = this.scope;
    for (await clock.settle(); this.#goals.size > 0; await clock.settle()) {
      if (clock.fireDueTimer()) continue;
      if (handlers.holdClock()) await new Promise((resolve) => REAL_TIMERS.setTimeout(resolve, HANDLER_POLL_MS));
      // After a goal ends, its caller runs before the clock moves again.
      else if (!this.#endReachedGoals()) this.#step();
    }
    this.#isRunning = false;
  }

  #endReachedGoals(): boolean {
    const count = this.#goals.size;
    for (const goal of this.#goals) {
      if (goal.untilMs > this.scope.clock.monotonicMs() && goal.stepsLeft > 0) continue;
      this.#goals.delete(goal);
      goal.end();
    }
    return this.#goals.size < count;
  }

  /** Moves the clock to the next timer or the earliest goal. If there is neither, all goals end in a later pass. */
  #step(): void {
    let limitMs = Infinity;
    for (const goal of this.#goals) {
      goal.stepsLeft--;
      limitMs = Math.min(limitMs, goal.untilMs);
    }
    if (this.scope.clock.moveToNextTimer(limitMs)) this.scope.clock.fireDueTimer();
    else for (const goal of this.#goals) goal.stepsLeft = 0;
  }
}
