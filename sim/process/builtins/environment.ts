import { inspect, types } from 'node:util';
import { Locale } from '../isolation/locale.js';
import type { Process } from '../process.js';
import { HOME } from './os.js';

type Variables = Record<string, string>;

const environments = new WeakSet<object>();

/** Returns a `process.env`, which converts its values to strings and applies `TZ`. */
export function createEnvironment(process: Process): Variables {
  // Programs take these for granted. They are not enumerable, so a program that lists its variables sees only those in `env`.
  const defaults = new Map<string | symbol, string>(Object.entries({ HOME, PATH: '/usr/local/bin:/usr/bin:/bin' }));
  const changed = (name: string | symbol): true => {
    defaults.delete(name);
    if (name === 'TZ') process.local(Locale).apply(environment[name]);
    return true;
  };
  const environment: Variables = new Proxy(
    { ...process.params.env },
    {
      get: (variables, name): unknown => Reflect.get(variables, name) ?? defaults.get(name),
      has: (variables, name) => name in variables || defaults.has(name),
      set: (variables, name, value) => Reflect.set(variables, name, String(value)) && changed(name),
      deleteProperty: (variables, name) => Reflect.deleteProperty(variables, name) && changed(name),
    },
  );
  // Node would print that this is a proxy.
  Object.defineProperty(environment, inspect.custom, { value: () => ({ ...environment }) });
  environments.add(environment);
  return environment;
}

/** Lets a function such as `structuredClone` accept `process.env`. V8 cannot clone it, because it is a proxy here. */
export function acceptingEnvironment<Rest extends unknown[], Result>(
  clone: (value: unknown, ...rest: Rest) => Result,
): typeof clone {
  return (value, ...rest) => {
    try {
      return clone(value, ...rest);
    } catch {
      return clone(withoutProxies(value, new Map()), ...rest);
    }
  };
}

function withoutProxies(value: unknown, copies: Map<unknown, unknown>): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (copies.has(value)) return copies.get(value);
  const isPlain = Array.isArray(value) || Object.prototype.toString.call(value) === '[object Object]';
  if (!isPlain || (types.isProxy(value) && !environments.has(value))) return value;
  const copy = (Array.isArray(value) ? [] : {}) as Record<string, unknown>;
  copies.set(value, copy);
  for (const [key, field] of Object.entries(value)) copy[key] = withoutProxies(field, copies);
  return copy;
}
