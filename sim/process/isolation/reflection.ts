// Wraps the built-in functions that can change a shared object, or that would show a function's instrumentation.
import { Globals, runningProcess } from '../globals.js';
import { withoutInsertions } from '../modules/edits.js';
import { isShared, SharedObjects } from './shared-objects.js';

type Original = (...args: unknown[]) => unknown;
type Wrapper = (this: unknown, ...args: never[]) => unknown;

const { apply, defineProperty, getOwnPropertyDescriptor, ownKeys } = Reflect;
const originals = new Map<unknown, Original>();

/** Gives the running process its own version of a shared property. That version must stay removable. */
function ownDescriptor(object: unknown, key: PropertyKey, descriptor: PropertyDescriptor): PropertyDescriptor {
  const process = isShared(object) ? runningProcess() : undefined;
  if (process === undefined || getOwnPropertyDescriptor(object as object, key)?.configurable === false)
    return descriptor;
  process.local(Globals).adoptDescriptor(object as object, typeof key === 'symbol' ? key : String(key));
  return Object.create(descriptor, { configurable: { value: true } }) as PropertyDescriptor;
}

const definesOne =
  (original: Original): Wrapper =>
  (object: unknown, key: PropertyKey, descriptor: PropertyDescriptor) =>
    original(object, key, ownDescriptor(object, key, descriptor));

const definesMany =
  (original: Original): Wrapper =>
  (object: unknown, all: PropertyDescriptorMap) => {
    if (!isShared(object)) return original(object, all);
    return original(
      object,
      Object.fromEntries(ownKeys(all).map((key) => [key, ownDescriptor(object, key, all[key]!)])),
    );
  };

const definesAccessor = (original: Original): Wrapper =>
  function (key: PropertyKey, accessor: unknown) {
    ownDescriptor(this, key, {});
    return apply(original, this, [key, accessor]);
  };

const assigns =
  (original: Original): Wrapper =>
  (...args: unknown[]) => {
    if (isShared(args[0])) runningProcess()?.local(SharedObjects).changing(args[0]);
    return original(...args);
  };

/** Freezing cannot be undone, so a process cannot freeze a shared object. */
const locks =
  (original: Original): Wrapper =>
  (object: unknown) => {
    if (!isShared(object) || runningProcess() === undefined) return original(object);
    return original({}) === true || object;
  };

/** Programs send a function's source to a thread or a `vm` context, or read the names of its parameters. */
const showsSource = (original: Original): Wrapper =>
  function () {
    return withoutInsertions(apply(original, originals.get(this) ?? this, []) as string);
  };

const WRAPPED: readonly (readonly [owner: object, wrappers: Record<string, (original: Original) => Wrapper>])[] = [
  [Object, { defineProperty: definesOne, defineProperties: definesMany, assign: assigns }],
  [Object, { freeze: locks, seal: locks, preventExtensions: locks }],
  [Reflect, { defineProperty: definesOne, set: assigns, deleteProperty: assigns, preventExtensions: locks }],
  [Object.prototype, { __defineGetter__: definesAccessor, __defineSetter__: definesAccessor }],
  [Function.prototype, { toString: showsSource }],
];

const functions = WRAPPED.flatMap(([owner, wrappers]) =>
  Object.entries(wrappers).map(([name, wrap]) => {
    const original = Reflect.get(owner, name) as Original;
    const wrapper = wrap(original);
    for (const key of ['name', 'length'] as const) defineProperty(wrapper, key, { value: original[key] });
    originals.set(wrapper, original);
    return { owner: owner as Record<string, unknown>, name, original, wrapper };
  }),
);

const originalToString = Reflect.get(Function.prototype, 'toString');

/** A function's source with the instrumentation that the wrapper hides. */
export function instrumentedSource(target: () => void): string {
  return apply(originalToString, target, []);
}

/** Installs the wrappers, which change nothing for the host's code. Returns a function that removes them. */
export function wrapReflection(): () => void {
  for (const { owner, name, wrapper } of functions) owner[name] = wrapper;
  return () => {
    for (const { owner, name, original } of functions) owner[name] = original;
  };
}
