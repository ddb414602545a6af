import { executionAsyncId, executionAsyncResource } from 'node:async_hooks';
import { describeSite } from '../modules/source-places.js';
import type { Process } from '../process.js';

/** One of the user's lines, and the step in which it ran. */
export type Caller = { readonly place: string; readonly step: number };

/**
 * Knows which of the user's lines a package is working for, in a narrated run. The stack cannot tell, because a database
 * driver sends a statement several callbacks after the call.
 */
export class Callers {
  private readonly byResource = new WeakMap<object, Caller | undefined>();
  private site = 0;
  private asyncId = -1;
  private step = -1;

  constructor(private readonly process: Process) {}

  run(site: number): void {
    this.site = site;
    this.asyncId = executionAsyncId();
    this.step = this.process.system.host.step();
  }

  /** The callbacks of a new promise, timer or socket work for the same line as the code that created it. */
  passOn(resource: object): void {
    this.byResource.set(resource, this.current());
  }

  current(): Caller | undefined {
    const { site, step, asyncId } = this;
    const isDirect = asyncId === executionAsyncId() && step === this.process.system.host.step();
    return isDirect ? { place: describeSite(site), step } : this.byResource.get(executionAsyncResource());
  }
}
