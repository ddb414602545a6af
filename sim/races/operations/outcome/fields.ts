// Splits a row into fields, so that noise can be learnt and masked for each. The key `cart:f81d` with the value
// `{"items":[{"n":2}]}` has two: `f81d` in its name, and `2` under the label `value.items[0].n`.
import { LIFETIME, parseJson, type Row } from '../../changes/change-log.js';

/** A scalar in a row, or a part of a name that may be an id. */
export interface Field {
  /** Where the field is: its table, its column, its place in any JSON, and its type. Noise is learnt for each path. */
  readonly path: string;
  /** A `flag` is any value other than a string or number, such as `true`, `null` or `[]`. */
  readonly type: 'time' | 'lifetime' | 'number' | 'text' | 'flag';
  readonly text: string;
  /** The innermost key, or `id` for a part of a name. */
  readonly key: string;
}

/** A row whose fields have been turned into strings. */
export interface FlatRow {
  readonly name: string;
  readonly columns: readonly (readonly [label: string, text: string])[];
}

export interface FieldReader {
  /** Whether a JSON key or a part of a name is fixed. Anything else is a field, as in `session:f81d`. */
  isWord(part: string): boolean;
  read(field: Field): string;
}

const DEPTH_MAX = 30;
/** A column that Orrery has added, such as `(lifetime)`. */
const MARKER = /^\(.*\)$/;
/** A date, or the seconds, milliseconds or microseconds of the years in which runs take place. */
const TIME = /^(\d{4}-\d\d-\d\d([T ][\d:.]+ ?(Z|[+-][\d:]+)?)?|1[6-9]\d{8}(\d{3}){0,2}(\.\d+)?)$/;
const NUMBER = /^-?\d+(\.\d+)?(e[+-]?\d+)?$/;

/**
 * Replaces each field of a row with what `reader` returns for it. The paths are only compared, never parsed. For example,
 * `total: 5` in the table `orders` has the path `table/orders /total= number`.
 */
export function flatten({ kind, name, value }: Row, reader: FieldReader): FlatRow {
  const columns: [string, string][] = [];
  /** Extends a path by a JSON key or a part of the row's name. If that part is not a fixed word, it is read as a field. */
  const descend = (path: string, part: string, isFixed: boolean): readonly [path: string, shown: string] =>
    isFixed || reader.isWord(part) ? [`${path}/${part}`, part] : [`${path}/*`, reader.read(field(path, 'id', part))];

  /** `path` has `*` and `[]` for the keys and indexes that vary, whereas `label` shows them. */
  function visit(given: unknown, path: string, label: string, key: string, depth: number): void {
    const item = unpacked(given);
    const entries = typeof item === 'object' && item !== null && depth < DEPTH_MAX ? Object.entries(item) : [];
    // JSON that is nested too deeply counts as one string.
    const whole = depth === DEPTH_MAX && typeof item === 'object' && item !== null ? JSON.stringify(item) : item;
    if (entries.length === 0) columns.push([label, reader.read(field(`${path}=`, key, whole))]);
    for (const [part, inner] of entries) {
      if (Array.isArray(item)) visit(inner, `${path}[]`, `${label}[${part}]`, key, depth + 1);
      else {
        const isColumn = depth === 0 && (kind === 'table' || MARKER.test(part));
        const [innerPath, shown] = descend(path, part, isColumn);
        visit(inner, innerPath, depth === 0 ? shown : `${label}.${shown}`, part, depth + 1);
      }
    }
  }

  // The name of a key, request or message is split into parts, as in `cart:f81d` or `POST /orders/7`. Any other name is one fixed part.
  const hasIds = kind !== 'table' && kind !== 'result';
  let path: string = kind;
  const shownName = name.replace(hasIds ? /[^:/ ]+/g : /.+/s, (part) => {
    const [next, shown] = descend(path, part, !hasIds);
    path = next;
    return shown;
  });
  visit(value, `${path} `, '', '', 0);
  return { name: shownName, columns };
}

function field(path: string, key: string, value: unknown): Field {
  const isScalar = typeof value === 'string' || typeof value === 'number';
  const text = isScalar ? String(value) : JSON.stringify(value);
  const type = key === LIFETIME ? 'lifetime' : isScalar ? typeOf(text) : 'flag';
  return { path: `${path} ${type}`, type, text, key };
}

export function typeOf(text: string): Field['type'] {
  if (TIME.test(text)) return 'time';
  return NUMBER.test(text) ? 'number' : 'text';
}

/** Applications often store JSON as a string. */
function unpacked(value: unknown): unknown {
  try {
    return typeof value === 'string' && /^[[{]/.test(value) ? parseJson(value) : value;
  } catch {
    return value;
  }
}
