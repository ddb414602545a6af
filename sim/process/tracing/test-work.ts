import { executionAsyncResource } from 'node:async_hooks';
import type { AssertingCallback } from '../../world/host/machine.js';
import type { Check } from '../modules/checks.js';
import { describeWait, isPending } from './pending-awaits.js';
import { TestCallbacks } from './test-callbacks.js';

/** An `await` in the user's code, or a promise chain with a check. */
export interface Wait {
  readonly site: number;
  readonly promise: unknown;
  readonly check: Check;
  /** Whether it belongs to an interval or to a function that repeats for ever. */
  readonly isPeriodic: boolean;
}

/** Records what the client of a test waits for, and tells periodic work from work that should end. */
export class TestWork {
  readonly callbacks = new TestCallbacks();
  /** Includes the waits that have ended since `prune`. */
  waits: Wait[] = [];
  /** Whether a function with a check has been called. */
  hasChecked = false;
  /** Whether work that should end has reached another `await`. */
  hasAdvanced = false;
  /** Whether periodic work has run in the current callback. */
  hasRepeated = false;
  isInImmediate = false;
  /** The sites at which a wait has ended. */
  private readonly passedSites = new Set<number>();
  private readonly periodicSites = new Set<number>();
  private readonly periodicResources = new WeakSet<object>();
  private readonly timerResources = new WeakSet<object>();
  private readonly startSites = new WeakMap<object, number>();
  private pruneAt = 0;

  /** Whether periodic work has started the code that is running. */
  get isPeriodic(): boolean {
    return this.periodicResources.has(executionAsyncResource());
  }

  /** Whether the callback of a timeout has started the code that is running. Awaiting a sleep does not count. */
  get isInTimeout(): boolean {
    return this.timerResources.has(executionAsyncResource());
  }

  belongsToPeriodicWork(resource: object): boolean {
    return this.periodicResources.has(resource);
  }

  startCallback(cause: string, resource: object | undefined): void {
    this.hasRepeated = false;
    this.isInImmediate = cause === 'setImmediate';
    if (resource === undefined) return;
    if (cause.startsWith('setInterval')) this.markPeriodic(resource);
    if (cause.startsWith('setTimeout')) this.timerResources.add(resource);
  }

  /** The user's line that started the work of a resource. By default, that is the resource whose code is running. */
  startOf(resource: object = executionAsyncResource()): number | undefined {
    return this.startSites.get(resource);
  }

  /** @param ownSite The user's line that ran last, if any has run in this callback. */
  created(resource: object, ownSite: number | undefined): void {
    const site = ownSite ?? this.startOf();
    if (site !== undefined) this.startSites.set(resource, site);
    if (this.isPeriodic) this.markPeriodic(resource);
    if (this.isInTimeout) this.timerResources.add(resource);
  }

  suspend(site: number, promise: unknown, check: Check, repeats: boolean): void {
    if (repeats) this.periodicSites.add(site);
    const isPeriodic = repeats || this.isPeriodic;
    this.hasAdvanced ||= !isPeriodic;
    this.waits.push({ site, promise, check, isPeriodic });
  }

  /** A function shares its caller's resource until its first `await`, so it is only marked here. */
  resume(site: number): void {
    if (this.periodicSites.has(site)) this.markPeriodic(executionAsyncResource());
  }

  /** Forgets the waits that have ended. Unless it is forced, it waits until their number has doubled. */
  prune(isForced: boolean): void {
    if (!isForced && this.waits.length <= this.pruneAt) return;
    this.waits = this.waits.filter(({ site, promise }) => {
      if (isPending(promise)) return true;
      this.passedSites.add(site);
      return false;
    });
    this.pruneAt = 256 + 2 * this.waits.length;
  }

  /** The awaits that lead to an assertion, and whether the client has ever got past each one. */
  assertingAwaits(): readonly AssertingCallback[] {
    const asserting = this.callbacks.asserting();
    const ended = this.waits.filter(({ promise }) => !isPending(promise)).map(({ site }) => site);
    const passed = new Set([...this.passedSites, ...ended]);
    return [...new Set([...passed, ...this.waits.map(({ site }) => site)])]
      .filter((site) => asserting.has(site))
      // The suffix keeps an await that has ended from hiding a callback on the same line.
      .map((site) => ({ place: `${describeWait(site)}, after the await`, hasRun: passed.has(site) }));
  }

  private markPeriodic(resource: object): void {
    this.hasRepeated = true;
    this.periodicResources.add(resource);
  }
}
