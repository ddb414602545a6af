// Sample values, and ways to print and compare values.
import { createHash } from 'node:crypto';
import { inTime } from './waiting.mjs';

/** Prints one line of a program's expected output, with the fields of objects in alphabetical order. */
export const say = (name, ...values) =>
  console.log(`${name}:`, values.map((value) => JSON.stringify(value, inOrder) ?? 'undefined').join(' '));
export const isMap = (value) => value !== null && typeof value === 'object' && !Array.isArray(value);
const inOrder = (_key, value) =>
  value instanceof Uint8Array
    ? { bytes: [...value] }
    : isMap(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value;
/** Returns only the named fields, because a later build may add others. */
export const pick = (value, fields) => Object.fromEntries(fields.split(' ').map((field) => [field, value?.[field]]));
/** A later build may reword a message, so a check only requires that there is one. */
export const isText = (value) => typeof value === 'string' && value !== '';
export const all = async (pages) => {
  const rows = [];
  for await (const row of pages) rows.push(row);
  return rows;
};

/** Lists the values of `then` that `now` lacks or has changed. Additional fields do not count. */
export function differences(then, now, path = '') {
  if (Array.isArray(then) && Array.isArray(now) && then.length === now.length)
    return then.flatMap((one, n) => differences(one, now[n], `${path}[${n}]`));
  if (isMap(then) && isMap(now))
    return Object.entries(then).flatMap(([key, one]) => differences(one, now[key], `${path}.${key}`));
  return then === now
    ? []
    : [`${path} should be ${JSON.stringify(then)?.slice(0, 200)}, is ${JSON.stringify(now)?.slice(0, 200)}`];
}

/** Converts a value to JSON that shows its types. */
export function typed(value) {
  if (value instanceof Date || value instanceof URL) return `${value.constructor.name} ${value.toJSON()}`;
  if (value instanceof Uint8Array) return `${Buffer.isBuffer(value) ? 'Buffer' : 'Uint8Array'} ${[...value]}`;
  if (value instanceof Map || value instanceof Set) return [value.constructor.name, ...[...value].map(typed)];
  if (Array.isArray(value)) return value.map(typed);
  if (isMap(value)) return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, typed(one)]));
  if (Object.is(value, -0)) return 'number -0';
  return value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)
    ? value
    : `${typeof value} ${value}`;
}
export const everyType = () => ({
  at: new Date(86_400_000),
  big: 2n ** 70n,
  buffer: Buffer.from([0, 255]),
  bytes: new Uint8Array([1, 2]),
  link: new URL('https://example.org/a?b'),
  map: new Map([[1n, new Set([new Date(0)])]]),
  odd: [NaN, -Infinity, -0, undefined, null],
  text: 'ü😀 1970-01-01T00:00:00.000Z',
});
export const outcome = (promise) =>
  inTime(
    'an outcome',
    promise.then(typed, (error) => `throws ${error.name}`),
  );
export const digest = (value) =>
  createHash('sha256')
    .update(typeof value === 'string' || Buffer.isBuffer(value) ? value : JSON.stringify(typed(value)))
    .digest('hex')
    .slice(0, 16);
/** Text and bytes near the limit of a value, an object of plain JSON, and one with types. */
export const largeValues = () => [
  'ü😀"\n\\'.repeat(70_000),
  Buffer.alloc(880_000, Buffer.from([0, 1, 254, 255, 7])),
  { rows: Array.from({ length: 2_000 }, (_, n) => ({ n: n % 7, name: 'a row of the report' })) },
  { ...everyType(), text: 'x'.repeat(100_000) },
];
