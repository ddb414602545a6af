// The inputs, results and signal payloads of generated jobs, and how they are compared.
import { createHash } from 'node:crypto';

export const VALUE_KINDS = ['null', 'ascii', 'unicode', 'bytes', 'rows', 'typed'] as const;

/** A recipe for a value, so that a plan stays small. `function` and `oversized` cannot be stored. */
export interface ValueSpec {
  readonly kind: (typeof VALUE_KINDS)[number] | 'function' | 'oversized';
  /** Roughly the number of characters. */
  readonly size: number;
}

export const NO_VALUE: ValueSpec = { kind: 'null', size: 0 };
const AWKWARD_CHARACTERS = 'я"\\\n\u2028🪐%_\'';

export function isStorable({ kind }: ValueSpec): boolean {
  return kind !== 'function' && kind !== 'oversized';
}

/** Builds a value. It contains `owner`, so that the values of two runs differ. */
export function valueOf({ kind, size }: ValueSpec, owner: string): unknown {
  switch (kind) {
    case 'null':
      return null;
    case 'ascii':
      return ''.padEnd(size, owner);
    case 'unicode':
      return `${owner}\0`.padEnd(size / 2, AWKWARD_CHARACTERS).toWellFormed();
    case 'bytes':
      return Buffer.alloc(Math.floor(size / 2), owner);
    case 'rows':
      return Array.from({ length: Math.min(200, size / 50) }, (_, index) => ({ index, owner }));
    case 'typed':
      return {
        at: new Date(size),
        map: new Map<unknown, unknown>([
          [owner, new Set([BigInt(size)])],
          [1, undefined],
        ]),
        numbers: [NaN, -0, -Infinity, 0.1, false, ''],
        url: new URL('https://example.org/?a=1'),
        bytes: new Uint8Array([0, 255]),
        text: ''.padEnd(size / 2, owner),
      };
    case 'function':
      return { call: () => owner };
    case 'oversized':
      return Buffer.alloc(2_000_000);
  }
}

/** Returns a short string that differs for values of different contents or types. */
export function describe(value: unknown): string {
  const text = spell(value);
  if (text.length <= 300) return text;
  return `${text.slice(0, 40).toWellFormed()}…${createHash('sha1').update(text).digest('hex').slice(0, 12)}`;
}

/** The description of a result that the scheduler could not store. */
export const NOT_KEPT = '(not kept)';

/** Writes a value with its types, and with sorted fields. A result's placeholder is written as `NOT_KEPT`. */
function spell(value: unknown): string {
  if (typeof value === 'string') return `'${value}'`;
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value !== 'object' || value === null) return Object.is(value, -0) ? '-0' : String(value);
  if (Array.isArray(value)) return `[${value.map(describe).join()}]`;
  if (value instanceof Uint8Array) return `${value.constructor.name}(${Buffer.from(value).toString('base64')})`;
  if (value instanceof Map || value instanceof Set) return value.constructor.name + spell([...value]);
  if (value instanceof Date || value instanceof URL) return `<${value.toJSON()}>`;
  if ('notKept' in value) return NOT_KEPT;
  return `{${Object.entries(value)
    .map(([name, field]) => `${name}:${describe(field)}`)
    .sort()
    .join()}}`;
}
