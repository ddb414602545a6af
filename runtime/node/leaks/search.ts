import { AsyncLocalStorage } from 'node:async_hooks';
import type { WatchedActors } from './watched-actors.js';

/** Within `findLeaks`, it holds the function that a starting node calls to get a tracker for its actors. */
export const leakSearch = new AsyncLocalStorage<() => WatchedActors>();
