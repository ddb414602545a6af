// Moves `Date` by COMPAT_SHIFT_MS. It is preloaded through NODE_OPTIONS, so threads and child processes share the clock.
const shiftMs = Number(process.env.COMPAT_SHIFT_MS);
const realNow = Date.now;
const now = () => realNow() + shiftMs;
Date.now = now;
globalThis.Date = new Proxy(Date, {
  construct: (Real, args, target) => Reflect.construct(Real, args.length === 0 ? [now()] : args, target),
});
