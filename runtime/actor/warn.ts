/** The method of the runtime's own context that reports a warning. It is not part of the public `Context`. */
export const WARN = Symbol('warn');

/**
 * Reports a problem that the actor can continue with, once for each `kind` while the node runs. Unlike an observation, a
 * warning does not affect a simulated run or its fingerprint.
 */
export function warn(context: object, kind: string, warning: string): void {
  (context as { [WARN]?(kind: string, warning: string): void })[WARN]?.(kind, warning);
}
