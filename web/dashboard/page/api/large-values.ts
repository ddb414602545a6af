import type { OmittedValue } from '../../../../service/http/api/brief-reply.js';
import type { Query } from '../location.js';
import { get } from './client.js';

type Fields = Record<string, unknown>;

/** The large values of the latest document, by digest. */
let known: ReadonlyMap<string, unknown> = new Map();

function valueAt(document: unknown, path: readonly string[]): unknown {
  return path.reduce((value, name) => (value as Fields | undefined)?.[name], document);
}

/** Gets a document without its large values. */
export function getBrief<T>(route: string, query: Query = {}): Promise<T> {
  return get<T>(route, { ...query, brief: 'true' });
}

/** Gets a whole document, but downloads its large values only if one of them has changed. */
export async function getReusingValues<T>(route: string): Promise<T> {
  const { omitted = [], ...document } = await getBrief<{ readonly omitted?: readonly OmittedValue[] }>(route);
  if (omitted.every(({ digest }) => known.has(digest))) {
    for (const { path, digest } of omitted)
      (valueAt(document, path.slice(0, -1)) as Fields)[path.at(-1)!] = known.get(digest);
    return document as T;
  }
  const whole = await get<T>(route);
  // The document may have changed between the two requests.
  const unchanged = omitted.filter(({ path, start, length }) => {
    const json = JSON.stringify(valueAt(whole, path) ?? null);
    return json.length === length && json.startsWith(start);
  });
  known = new Map(unchanged.map(({ path, digest }) => [digest, valueAt(whole, path)]));
  return whole;
}
