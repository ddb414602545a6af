/**
 * The stack frames of the callers of `callee`, innermost first. Other stack traces are not affected. The result is empty
 * if `Error` is frozen, or while V8 is formatting another stack trace.
 */
export function callSitesOf(callee: (...args: never[]) => unknown, limit: number): readonly NodeJS.CallSite[] {
  const { prepareStackTrace, stackTraceLimit } = Error as { prepareStackTrace?: unknown; stackTraceLimit: number };
  const trace: { stack?: readonly NodeJS.CallSite[] | string } = {};
  try {
    // Unlike an assignment, `Reflect.set` does not throw if the property is read-only.
    if (!Reflect.set(Error, 'prepareStackTrace', (_error: Error, sites: unknown) => sites)) return [];
    Reflect.set(Error, 'stackTraceLimit', limit);
    Error.captureStackTrace(trace, callee);
    return typeof trace.stack === 'object' ? trace.stack : [];
  } finally {
    Reflect.set(Error, 'prepareStackTrace', prepareStackTrace);
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
  }
}
