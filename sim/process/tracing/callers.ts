import { executionAsyncId, executionAsyncResource } from 'node:async_hooks';
import { types } from 'node:util';
import { StackTraces } from '../isolation/stack-traces.js';
import { describeSite, userPlaceIn } from '../modules/source-places.js';
import type { Process } from '../process.js';

/** One of the user's lines, and the step in which it ran. */
export type Caller = { readonly place: string; readonly step: number };

/** Reading the stack is slow, so a step does it only this often. */
const STACKS_MAX = 100;

/**
 * Knows which of the user's lines a package is working for, in a narrated run. The stack alone cannot tell, because a database
 * driver sends a statement several callbacks after the call.
 */
export class Callers {
  private readonly byResource = new WeakMap<object, Caller | undefined>();
  private site = 0;
  private asyncId = -1;
  private step = -1;
  private stacks = 0;

  constructor(private readonly process: Process) {}

  run(site: number): void {
    this.site = site;
    this.asyncId = executionAsyncId();
    const step = this.process.system.host.step();
    if (step !== this.step) this.stacks = 0;
    this.step = step;
  }

  /** The callbacks of a new promise, timer or socket work for the same line as the code that created it. */
  passOn(resource: object): void {
    this.byResource.set(resource, this.current(!types.isPromise(resource)));
  }

  /** @param readsStack Rules out the lines of helpers and listeners that have already returned. */
  current(readsStack = true): Caller | undefined {
    const { process, site, step, asyncId } = this;
    const inherited = this.byResource.get(executionAsyncResource());
    if (asyncId !== executionAsyncId() || step !== process.system.host.step()) return inherited;
    const isExact = readsStack && this.stacks++ < STACKS_MAX;
    const place = isExact ? userPlaceIn(process.local(StackTraces).current()) : describeSite(site);
    return place === undefined ? inherited : { place, step };
  }
}
