import { promiseHooks } from 'node:v8';
import type { Calendar } from '../../runtime/ports.js';
import type { TurnGuard } from '../../runtime/actor/turn-guard.js';
import { IN_COMMAND } from './remedies.js';
import { sourceLocationOf } from './source-location.js';
import { installTraps } from './traps.js';

/**
 * An actor used a source of nondeterminism, such as `Date.now()`, instead of its context. The run is not reproducible.
 */
export class NondeterminismError extends Error {
  constructor(
    message: string,
    /** `path:line:column` in the source. */
    readonly location: string,
    /** The nondeterministic call, such as `Date.now()`. */
    readonly call = '',
  ) {
    super(message);
    this.name = 'NondeterminismError';
  }
}

/** Detects nondeterministic calls ("escapes"), such as `Date.now()`, that actor handlers make in this thread. */
export interface ThreadGuard extends TurnGuard {
  /** Returns and clears the nondeterministic calls detected so far, oldest first. */
  takeEscapes(): readonly NondeterminismError[];
  /** Sets the listener that is called synchronously for each nondeterministic call, replacing the previous listener. */
  onEscape(listener: ((message: string) => void) | undefined): void;
  /** Wraps a calendar so that its use of `Date` is not reported as nondeterministic. */
  exempt(calendar: Calendar): Calendar;
}

interface ActiveTurn {
  readonly node: string;
  readonly actor: string;
  readonly step: number;
}

/** The module that calls a `stateMachine`'s commands and queries. */
const COMMAND_FRAME = /[\\/]raft[\\/]state-machine[\\/]applying\./;

class Guard implements ThreadGuard {
  private active: ActiveTurn | undefined;
  private pending: NondeterminismError | undefined;
  private escapes: NondeterminismError[] = [];
  private listener: ((message: string) => void) | undefined;

  enter(node: string, actor: string, step: number): void {
    this.active = { node, actor, step };
  }

  leave(): void {
    this.active = undefined;
    const { pending } = this;
    if (pending === undefined) return;
    this.pending = undefined;
    throw pending;
  }

  /**
   * Reports a nondeterministic call. Throws immediately, and again after the handler returns in case the actor caught
   * the error.
   */
  trip(what: string, instead: string): void {
    if (this.active !== undefined) throw this.escaped(what, instead);
  }

  /** Like `trip`, but only throws after the actor's handler returns, because a promise hook must not throw. */
  note(what: string, instead: string): void {
    if (this.active !== undefined && this.pending === undefined) this.escaped(what, instead);
  }

  takeEscapes(): readonly NondeterminismError[] {
    const { escapes } = this;
    this.escapes = [];
    return escapes;
  }

  onEscape(listener: ((message: string) => void) | undefined): void {
    this.listener = listener;
  }

  exempt(calendar: Calendar): Calendar {
    const aside = <T>(compute: () => T): T => {
      const { active } = this;
      this.active = undefined;
      try {
        return compute();
      } finally {
        this.active = active;
      }
    };
    return {
      zoneDataVersion: calendar.zoneDataVersion,
      nextTick: (...asked) => aside(() => calendar.nextTick(...asked)),
      findFault: (...asked) => aside(() => calendar.findFault(...asked)),
    };
  }

  private escaped(what: string, instead: string): NondeterminismError {
    const { active } = this;
    // Turn the guard off while creating the error, because building a stack trace can read source map files.
    this.active = undefined;
    const stack = String(new Error('trapped').stack);
    const location = sourceLocationOf(stack);
    const remedy = COMMAND_FRAME.test(stack) ? IN_COMMAND : instead;
    const where =
      active === undefined ? 'an actor' : `actor ${active.node}/${active.actor} at step ${active.node}:${active.step}`;
    const error = new NondeterminismError(`${what} in ${where} (${location}); ${remedy}`, location, what);
    this.listener?.(error.message);
    this.active = active;
    this.pending = error;
    this.escapes.push(error);
    return error;
  }
}

// There is only one nondeterminism guard per thread, because the thread's globals cannot be patched twice.
let installed: Guard | undefined;

/**
 * Returns this thread's guard, which detects nondeterministic calls by actors. The first call patches clocks, timers,
 * randomness and I/O, and installs a V8 promise hook. The patched functions behave normally unless an actor's handler
 * is running.
 */
export function threadGuard(): ThreadGuard {
  if (installed === undefined) {
    const guard = new Guard();
    installTraps((what, instead) => guard.trip(what, instead));
    promiseHooks.onInit(() =>
      guard.note('a promise', 'handlers must be synchronous, so send a message or use context.startWork()'),
    );
    installed = guard;
  }
  return installed;
}

/** For simulated APIs, which replace the patched ones. Throws if the guard is on and an actor's handler is running. */
export function tripGuard(what: string, instead: string): void {
  installed?.trip(what, instead);
}
