import { AsyncResource } from 'node:async_hooks';
import { inVirtualTime, virtualTime, type VirtualTime } from '../../runtime/node/real-time.js';

/** The symbol under which an async resource keeps its `AsyncLocalStorage` values. */
const STORE_SYMBOL = 'context_frame';

/**
 * Creates an async resource with no `AsyncLocalStorage` values. Node has no public API for this, and a new resource
 * inherits its creator's values. That matters if an application first imports Orrery while serving a request, so the
 * inherited values are cleared. If a Node version keeps them elsewhere, the context in which this module was loaded is
 * used.
 */
function emptyContext(): AsyncResource {
  const resource = new AsyncResource('orrery');
  for (const symbol of Object.getOwnPropertySymbols(resource)) {
    if (symbol.description === STORE_SYMBOL) Reflect.set(resource, symbol, undefined);
  }
  return resource;
}

const empty = emptyContext();

/** Calls `code` without any of the caller's `AsyncLocalStorage` values, but on the caller's clock. */
export function inCleanContext<T>(code: () => T): T {
  return inCleanContextOn(virtualTime(), code);
}

/**
 * Like `inCleanContext`, but on the clock `time`, or in real time if `time` is undefined. Each call gets its own async
 * resource, because `enterWith()` writes to the current resource, where the next call would find the value.
 */
export function inCleanContextOn<T>(time: VirtualTime | undefined, code: () => T): T {
  return empty.runInAsyncScope(() => new AsyncResource('orrery')).runInAsyncScope(inVirtualTime<T>, null, time, code);
}

/**
 * A cheaper `inCleanContextOn` for calls into a node. All such calls share one async resource. That is safe because a
 * node calls the application's code only through `inCleanContext`.
 */
export function inNodeContext<T>(time: VirtualTime | undefined, code: () => T): T {
  return empty.runInAsyncScope(inVirtualTime<T>, null, time, code);
}
