interface HasSignal {
  readonly signal: AbortSignal;
}

const SOURCE = Symbol('source of the signal');

/**
 * The descriptor of `context.signal`, shared by all handler contexts. If each context had its own getter, V8 would keep
 * that closure alive until the next full garbage collection.
 */
const SIGNAL: PropertyDescriptor = {
  enumerable: true,
  configurable: true,
  get(this: { readonly [SOURCE]: HasSignal }) {
    return this[SOURCE].signal;
  },
};

/** Adds a lazy `signal` getter that delegates to `source`, so that most calls need no AbortController. */
export function withSignal<Context extends object>(context: Context, source: HasSignal): Context & HasSignal {
  Object.defineProperty(context, SOURCE, { value: source });
  return Object.defineProperty(context, 'signal', SIGNAL) as Context & HasSignal;
}

/** The `source` that was passed to `withSignal`, if `context` came from there. */
export function sourceOf(context: object): unknown {
  return Reflect.get(context, SOURCE);
}
