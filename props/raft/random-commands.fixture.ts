import * as fc from 'fast-check';
import { decode, encode } from '../../protocols/raft/state-machine/requests.js';
import { anyValue } from '../values.fixture.js';

/*
 * Random commands for a `stateMachine`, and a model that runs them on ordinary objects.
 */

/** The commands never read the clock. */
const DATE = Reflect.get(globalThis, 'Date');
const clone = (value: unknown): unknown =>
  (Reflect.get(globalThis, 'structuredClone') as (value: unknown) => unknown)(value);

/** V8 wrongly calls a sealed array without items frozen, although its length can change. It is right about a proxy. */
const isFrozen = (object: object): boolean => Object.isFrozen(new Proxy(object, {}));

/* oxlint-disable typescript/no-explicit-any -- a step works on whatever it finds */
type Action = (target: any, key: any, value: any, count: number) => unknown;

const ANY_OBJECT: readonly Action[] = Object.freeze<Action[]>([
  (target) => [isFrozen(target), Object.isSealed(target), Object.isExtensible(target)],
  (target, _key, _value, count) => (count > 0 ? null : Object.freeze(target)),
  (target, _key, _value, count) => (count > 0 ? null : Object.seal(target)),
  (target) => clone(target),
  (target) => JSON.stringify(target),
  (target) => [Array.isArray(target), target instanceof Map, target instanceof Set, target instanceof DATE],
  (target, _key, value) => target === value,
]);

const FIELDS: readonly Action[] = Object.freeze<Action[]>([
  (object, key, value) => (object[key] = value),
  (object, key, value) => (delete object[key], (object[key] = value)),
  (object, key) => delete object[key],
  (object, key) => [key in object, Object.hasOwn(object, key), Object.getOwnPropertyDescriptor(object, key)],
  (object) => Reflect.ownKeys(object),
  (object, key, value) => Object.assign(object, { [key]: value }),
]);

const ITEMS: readonly Action[] = Object.freeze<Action[]>([
  (array, _key, value) => array.push(value),
  (array) => array.pop(),
  (array) => array.shift(),
  (array, key, value) => array.unshift(key, value),
  (array, _key, value, count) => array.splice(count - 2, count % 3, value),
  (array, _key, _value, count) => array.splice(count % 2, count),
  (array, _key, _value, count) => array.splice(count),
  (array, key, value, count) => [array.splice(count, 1, key, value), array.indexOf(value)],
  (array, _key, _value, count) => (array.length = count),
  (array, _key, value, count) => (array[count] = value),
  (array, _key, _value, count) => delete array[count],
  (array) => array.reverse(),
  (array) => array.sort((left: unknown, right: unknown) => (typeof left).length - (typeof right).length),
  (array, _key, value) => [
    array.indexOf(value),
    array.lastIndexOf(value),
    array.includes(value),
    [value].concat(array),
  ],
]);

const COLLECTION: readonly Action[] = Object.freeze<Action[]>([
  (collection, key) => collection.delete(key),
  (collection) => collection.delete(collection.keys().next().value),
  (collection, _key, _value, count) => (count > 1 ? collection.size : collection.clear()),
  (collection, key, value) => [collection.has(key), collection.has(value), new collection.constructor(collection)],
  (collection, key, value) => put(collection, key, value),
  (collection, key, value) => (collection.delete(key), put(collection, key, value)),
  (collection, _key, value) => put(collection, value, value),
  (collection, key, value, count) => {
    const visited: unknown[] = [];
    collection.forEach((_: unknown, own: unknown) => {
      if (visited.push(own) > 3) return;
      if (count === 0) collection.clear();
      collection.delete(count % 2 === 0 ? own : key);
      put(collection, key, value);
    });
    return visited;
  },
  (collection, key, value) =>
    collection instanceof Set
      ? [collection.union(new Set([key])), new Set([key, value]).intersection(collection), new Set().union(collection)]
      : collection.getOrInsert(key, value),
  (collection, key, value) =>
    ['intersection', 'difference', 'isSubsetOf', 'isSupersetOf', 'isDisjointFrom'].map((name) =>
      collection[name]?.(new Set([value, 'b', key])),
    ),
]);

function put(collection: any, key: unknown, value: unknown): unknown {
  return collection instanceof Set ? collection.add(key) : collection.set(key, value);
}

function actionsFor(target: object): readonly Action[] {
  if (ArrayBuffer.isView(target))
    return [(bytes) => bytes.reverse(), (bytes, _key, _value, count) => (bytes[0] = count)];
  if (target instanceof DATE) return [(date, _key, _value, count) => date.setTime(count), ...ANY_OBJECT];
  if (target instanceof Map || target instanceof Set) return [...COLLECTION, ...COLLECTION, ...ANY_OBJECT];
  return [...(Array.isArray(target) ? [...ITEMS, ...ITEMS] : [...FIELDS, ...FIELDS]), ...FIELDS, ...ANY_OBJECT];
}
/* oxlint-enable typescript/no-explicit-any */

/** Each number of the path chooses one of the objects inside the object before it. */
function follow(start: object, path: readonly number[]): object {
  return path.reduce((object: object, choice) => {
    const inside =
      object instanceof Map || object instanceof Set ? [...object.entries()].flat() : Object.values(object);
    const objects = inside.filter((value) => typeof value === 'object' && value !== null);
    return (objects[choice % objects.length] as object | undefined) ?? object;
  }, start);
}

interface Step {
  readonly path: readonly number[];
  readonly action: number;
  readonly key: string;
  readonly count: number;
  /** The step writes `value`, an object of the state, or a new object around one. */
  readonly source: 'input' | 'state' | 'wrapped' | 'frozen';
  readonly value: unknown;
  readonly sourcePath: readonly number[];
}

export interface RandomCommand {
  readonly steps: readonly Step[];
  readonly throws: boolean;
}

const path = fc.array(fc.nat(5), { maxLength: 2 });
const step = fc.record(
  {
    path,
    action: fc.nat(1000),
    key: fc.constantFrom('a', 'b', 'c', '0', '2'),
    count: fc.nat(5),
    source: fc.constantFrom('input', 'input', 'state', 'wrapped', 'frozen'),
    value: anyValue,
    sourcePath: path,
  },
  { noNullPrototype: true },
);

/** Most steps of a command go to one object, because the hard cases are sequences of writes. */
export const randomCommand: fc.Arbitrary<RandomCommand> = fc
  .tuple(fc.nat(5), fc.array(step, { maxLength: 10, size: 'max' }), fc.boolean())
  .map(([first, steps, throws]) => ({
    steps: steps.map((one) => (one.action % 4 === 0 ? one : { ...one, path: [first] })),
    throws,
  }));

/** A state with every kind of object, and one object in several places. */
export function firstState(extra?: unknown): object {
  const shared = { a: 1, c: [1], b: new DATE(5) };
  return {
    object: { b: shared, a: extra, 2: 'two', c: Uint8Array.of(1, 2) },
    array: [1, shared, 'three', [4], 5, 6],
    map: new Map<unknown, unknown>([
      ['b', { n: 1 }],
      [shared, 2],
      ['a', shared],
      ['c', 4],
    ]),
    set: new Set(['c', shared, 'a', 'b']),
    date: new DATE(1),
    bytes: Float64Array.of(1, 2, 3),
  };
}

/** Runs the steps. Returns what each one saw, and an object of the state. */
export function runRandomCommand(state: object, { steps, throws }: RandomCommand): unknown {
  const seen = steps.map(({ path, action, key, count, source, value, sourcePath }) => {
    const target = follow(state, path);
    const found = follow(state, sourcePath);
    const values = {
      input: value,
      state: found,
      wrapped: new Map([[found, [found]]]),
      frozen: Object.freeze({ found }),
    };
    const actions = actionsFor(target);
    try {
      return picture(actions[action % actions.length]?.(target, key, values[source], count));
    } catch (error) {
      return (error as Error).name;
    }
  });
  if (throws) throw new Error(seen.join());
  return [seen, follow(state, steps[0]?.path ?? [])];
}

/** Runs each command on a new copy of the state, which it builds from the earlier commands that did not throw. */
export function modelOf(init: () => object): { run(command: () => RandomCommand): string; state(): object } {
  const commands: (() => RandomCommand)[] = [];
  const state = (): object => {
    const built = init();
    for (const command of commands) runRandomCommand(built, command());
    return built;
  };
  const run = (command: () => RandomCommand): string => {
    try {
      const result = picture(decode(encode(runRandomCommand(state(), command()), 'result')));
      commands.push(command);
      return result;
    } catch (error) {
      return (error as Error).message;
    }
  };
  return { run, state };
}

/** Shows order, holes, locks and shared objects too: each is expanded once, and then named by the order in which it was found. */
export function picture(value: unknown, seen = new Map<object, number>()): string {
  if (typeof value !== 'object' || value === null)
    return `${typeof value} ${Object.is(value, -0) ? '-0' : JSON.stringify(String(value))}`;
  if (seen.has(value)) return `#${seen.get(value)}`;
  seen.set(value, seen.size);
  if (ArrayBuffer.isView(value)) return `${value.constructor.name}(${(value as Uint8Array).join()})`;
  const entries: unknown[][] =
    value instanceof Map || value instanceof Set ? [...value.entries()] : Object.entries(value);
  const kind = (Object.getPrototypeOf(value) as object | null)?.constructor.name;
  const size = value instanceof DATE ? value.getTime() : Array.isArray(value) ? value.length : '';
  const lock = Object.isExtensible(value) ? '' : isFrozen(value) ? 'frozen ' : 'sealed ';
  return `${lock}${kind}${size}(${entries.map((entry) => entry.map((part) => picture(part, seen)).join(': ')).join(', ')})`;
}
