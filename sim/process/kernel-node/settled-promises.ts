/*
 * A guest's handler can reach its process's promises, because both are in one module. If it resolves one, the callbacks
 * are queued outside any turn of the process, and would run with the host's real timers and sockets.
 */
import { promiseHooks } from 'node:v8';

let isInstalled = false;
let hasSettled = false;

/** Starts a new period for `hasSettledPromise`. The first call installs a hook, which stays for the life of the thread. */
export function watchPromises(): void {
  if (!isInstalled) promiseHooks.onSettled(() => (hasSettled = true));
  isInstalled = true;
  hasSettled = false;
}

/** Whether any promise has been resolved or rejected since `watchPromises`. */
export function hasSettledPromise(): boolean {
  return hasSettled;
}
