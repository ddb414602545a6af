import { performance } from 'node:perf_hooks';
import { queueMicrotask, nextTick } from '../../runtime/node/real-time.js';
import { DURABLE } from '../../service/executors/function/context-keys.js';
import type { TaskFunction } from '../../service/executors/function/function-executor.js';
import { ownerOfRunningCode, type CodeOwner } from '../../service/process/user-code.js';

/** How long the virtual clock stands still for one handler, in real milliseconds. */
export interface WaitLimits {
  readonly ioWaitMs: number;
  readonly stuckAfterMs: number;
}

/** Taken before `performance.now` is redirected to virtual clocks. */
const realNowMs = (Object.getPrototypeOf(performance) as typeof performance).now.bind(performance);

/** Something that only virtual time can end, such as a timer or another run. */
export interface VirtualWait {
  isPending(): boolean;
}

/**
 * Decides whether the virtual clock must stand still for one call of a handler. It must while the handler waits for
 * real I/O, and must not while the handler waits for a virtual timer.
 *
 * A promise does not reveal what it waits for, so the handler's latest action decides. A timer that was set before or
 * together with real I/O counts as the timeout of that I/O, and does not release the clock.
 */
export class RunningHandler {
  /** The virtual waits that the handler has started since its last real I/O. */
  readonly #waits = new Set<VirtualWait>();
  #lastAction: 'io' | 'other' = 'other';
  /** True from the start of real I/O until the event loop takes over. The I/O cannot complete before that. */
  #isStartingIo = false;
  /** The real time at which the clock first had to wait for the handler's latest action. */
  #holdsSinceMs: number | undefined;
  #isReported = false;

  constructor(readonly name: string) {}

  ioStarted(): void {
    this.#waits.clear();
    this.#lastAction = 'io';
    this.#holdsSinceMs = undefined;
    if (this.#isStartingIo) return;
    this.#isStartingIo = true;
    // A tick that is queued by a microtask runs after all other microtasks.
    queueMicrotask(() => nextTick(() => (this.#isStartingIo = false)));
  }

  waitStarted(wait: VirtualWait): void {
    if (this.#isStartingIo) return;
    this.#waits.add(wait);
    this.#lastAction = 'other';
    this.#holdsSinceMs = undefined;
  }

  /** Whether the clock must stand still. Calls `ioOutlasted` the first time that it stops waiting for real I/O. */
  holdsClock({ ioWaitMs, stuckAfterMs }: WaitLimits, ioOutlasted: (handler: string) => void): boolean {
    for (const wait of this.#waits) {
      if (wait.isPending()) return false;
      this.#waits.delete(wait);
    }
    const isIo = this.#lastAction === 'io';
    this.#holdsSinceMs ??= realNowMs();
    if (realNowMs() - this.#holdsSinceMs < (isIo ? ioWaitMs : stuckAfterMs)) return true;
    if (isIo && !this.#isReported) ioOutlasted(this.name);
    this.#isReported ||= isIo;
    return false;
  }
}

/** The handler calls of one scheduler that have not returned. That includes calls whose attempt has timed out. */
export class RunningHandlers {
  readonly #calls = new Map<CodeOwner | undefined, RunningHandler>();

  constructor(
    private readonly limits: WaitLimits,
    private readonly ioOutlasted: (handler: string) => void,
  ) {}

  /** The call that the running code belongs to, if it has not returned. */
  current(): RunningHandler | undefined {
    return this.#calls.get(ownerOfRunningCode());
  }

  /** Wraps a handler, so that its calls are tracked. */
  tracking(work: TaskFunction): TaskFunction {
    return (input, context) => {
      const durable = context[DURABLE];
      if (durable === undefined) return this.track(() => work(input, context));
      // A durable function itself waits only for the scheduler and for timers, so only its steps can hold the clock.
      durable.aroundStep = (attempt) => this.track(attempt);
      return work(input, context);
    };
  }

  /** Tracks one call of a handler or a step. It must be called as user code. */
  async track(call: () => unknown): Promise<unknown> {
    const owner = ownerOfRunningCode()!;
    this.#calls.set(owner, new RunningHandler(owner.name));
    try {
      return await call();
    } finally {
      this.#calls.delete(owner);
    }
  }

  /** Whether the clock must stand still for any of the calls. */
  holdClock(): boolean {
    let isHeld = false;
    // Ask every call, so that their limits run concurrently.
    for (const call of this.#calls.values()) isHeld = call.holdsClock(this.limits, this.ioOutlasted) || isHeld;
    return isHeld;
  }
}
