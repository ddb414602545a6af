/*
 * `Signals` maps the name of each signal to the type of its payload, such as `{ review: Review; nudge: null }`.
 */

/** The default, which accepts every name. It is `any`, so that a typed run can be passed to an untyped helper. */
// oxlint-disable-next-line typescript/no-explicit-any
export type AnySignals = any;

export type SignalName<Signals> = keyof Signals & string;

export type PayloadOf<Signals, Name extends keyof Signals, Untyped = unknown> = unknown extends Signals
  ? Untyped
  : Signals[Name];

/** A payload can be left out only if it may be null. */
export type SignalArguments<Payload, Options> = null extends Payload
  ? [payload?: Payload, options?: Options]
  : [payload: Payload, options?: Options];

export type NamedSignal<Name, Payload> = { readonly name: Name } & (null extends Payload
  ? { readonly payload?: Payload }
  : { readonly payload: Payload });
