import { nearest } from '../../runtime/parsing/did-you-mean.js';
import { DURATION_FORM, formatDuration, parseDurationMs } from '../../runtime/parsing/duration.js';
import type { Plain } from '../../runtime/schema/data.js';
import {
  fieldValues,
  fileNameOf,
  fileNames,
  type FieldGroup,
  type FieldSpec,
  type FieldValues,
  type Scalar,
} from '../model/field-spec.js';
import { ALIASES, bothNamesError } from '../model/fields.js';
import { LIMITS } from '../model/limits.js';
import type { DefinitionFault, Position, SourceEntry, SourceNode } from './source.js';

export interface Field {
  readonly node: SourceNode;
  readonly path: string;
}

export type Fields = ReadonlyMap<string, Field>;

/**
 * Reads the fields of a document and collects the errors. A fallback value is returned for an invalid field, so that
 * reading continues and one pass reports every error.
 */
export class FieldReader {
  readonly errors: DefinitionFault[] = [];

  constructor(private readonly file: string) {}

  /** Records an error. Returns undefined, so that a caller can write `return reader.report(…)`. */
  report({ node, path }: Field, message: string, { line, column }: Position = node.at): undefined {
    if (this.errors.length < LIMITS.faultsReported)
      this.errors.push({ file: this.file, line, column, field: path, message });
    return undefined;
  }

  /**
   * Reads a map, and reports an error for any other value and for unknown or repeated fields. Accepts field aliases.
   */
  map(field: Field, known: readonly string[]): Fields {
    const found = new Map<string, Field>();
    const { node, path } = field;
    if (node.kind !== 'map') {
      this.report(field, `expected a map with the fields ${known.join(', ')}, found ${describe(node)}`);
      return found;
    }
    for (const entry of node.entries) {
      const { key, keyAt } = entry;
      const child = { node: entry.value, path: path === '' ? key : `${path}.${key}` };
      const name = known.find((one) => one === key || ALIASES[one] === key);
      const earlier = name === undefined ? undefined : found.get(name);
      if (name === undefined) {
        const meant = nearest(key, known);
        const remedy = meant === undefined ? `use one of ${known.join(', ')}` : `did you mean "${meant}"?`;
        this.report(child, `unknown field "${key}"; ${isBare(entry) ? CUT_BY_COMMA : remedy}`, keyAt);
      } else if (earlier === undefined) found.set(name, child);
      else if (earlier.path === child.path) this.report(child, 'is given twice; remove one', keyAt);
      else this.report(child, bothNamesError(name), keyAt);
    }
    return found;
  }

  /** Reads a map whose keys the user chooses. Reports `error` if the value is not a map. */
  record<T>(field: Field | undefined, error: string, read: (value: Field) => T): Record<string, T> {
    if (field === undefined) return {};
    const { node, path } = field;
    if (node.kind !== 'map') this.report(field, error);
    const entries = node.kind === 'map' ? node.entries : [];
    return Object.fromEntries(entries.map(({ key, value }) => [key, read({ node: value, path: `${path}.${key}` })]));
  }

  /** Reports a missing field at the position of its `owner`. */
  required(owner: Field, fields: Fields, name: string, remedy: string): Field | undefined {
    const field = fields.get(name);
    if (field === undefined && owner.node.kind === 'map') this.report(owner, `"${name}" is missing; ${remedy}`);
    return field;
  }

  /** Reads the fields of one group of `FIELDS`. `defaults` override the defaults in that table. */
  scalars<G extends FieldGroup>(group: G, fields: Fields, defaults: Partial<FieldValues<G>> = {}): FieldValues<G> {
    const values: Record<string, Scalar | undefined> = fieldValues(group, defaults);
    for (const [name, row] of Object.entries(group)) {
      const field = fields.get(fileNameOf(group, name));
      const given = field && this.scalar(row, field);
      const value = given ?? values[name];
      const least = row.atLeast === undefined ? undefined : values[row.atLeast];
      const isTooShort = least !== undefined && value !== undefined && value < least;
      if (isTooShort && given !== undefined) {
        this.report(field!, `is shorter than "${fileNameOf(group, row.atLeast!)}"; make it at least as long`);
      }
      values[name] = isTooShort ? least : value;
    }
    return fieldValues(group, values as Partial<FieldValues<G>>);
  }

  /** Reads a map that holds only the fields of one group. */
  group<G extends FieldGroup>(group: G, field: Field, defaults?: Partial<FieldValues<G>>): FieldValues<G> {
    return this.scalars(group, this.map(field, fileNames(group)), defaults);
  }

  private scalar(row: FieldSpec, field: Field): Scalar | undefined {
    switch (row.kind) {
      case 'integer':
        return this.integer(field, row.min, row.max);
      case 'duration':
        return this.durationMs(field, row.min, row.max);
      case 'string':
        return this.validString(field, row.max);
      case 'choice':
        return this.oneOf(field, row.values);
      case 'boolean':
        return this.boolean(field);
    }
  }

  string(field: Field | undefined, maxLength: number, fallback = ''): string {
    return (field && this.validString(field, maxLength)) ?? fallback;
  }

  nonEmptyString(field: Field | undefined, maxLength: number, remedy: string): string {
    if (scalarOf(field) === '') this.report(field!, `is empty; ${remedy}`);
    return this.string(field, maxLength);
  }

  /** Reads one string or a list of strings. Invalid ones are reported and omitted. */
  strings(field: Field, remedy: string): readonly string[] {
    const items = itemsOf(field);
    if (items.length === 0 || items.length > LIMITS.listLength) {
      this.report(field, `has ${items.length} entries; give 1 to ${LIMITS.listLength}`);
      return [];
    }
    return items.map((item) => this.nonEmptyString(item, LIMITS.expressionLength, remedy)).filter((one) => one !== '');
  }

  private validString(field: Field, maxLength: number): string | undefined {
    const { node } = field;
    const value = scalarOf(field);
    if (typeof value !== 'string')
      return this.report(field, `expected a string, found ${describe(node)}${quoteHint(node)}`);
    if (value.length > maxLength)
      return this.report(field, `is ${value.length} characters long; at most ${maxLength} are allowed`);
    return value.isWellFormed()
      ? value
      : this.report(field, 'contains an unpaired surrogate; write the complete character');
  }

  /** Returns undefined if the field is missing, empty or invalid. */
  oneOf<V extends string>(field: Field | undefined, values: readonly V[]): V | undefined {
    const given = this.string(field, LIMITS.idLength);
    const value = values.find((one) => one === given);
    if (given === '' || value !== undefined) return value;
    const meant = nearest(given, values);
    const remedy = meant === undefined ? '' : `; did you mean "${meant}"?`;
    return this.report(field!, `"${given}" is not one of ${values.join(', ')}${remedy}`);
  }

  private integer(field: Field, min: number, max: number): number | undefined {
    const value = scalarOf(field);
    if (typeof value !== 'number' || !Number.isSafeInteger(value)) {
      return this.report(field, `expected an integer from ${min} to ${max}, found ${describe(field.node)}`);
    }
    if (value < min || value > max)
      return this.report(field, `${value} is out of range; the allowed range is ${min} to ${max}`);
    // Turn -0 into 0, because -0 cannot be stored.
    return value === 0 ? 0 : value;
  }

  boolean(field: Field): boolean | undefined {
    const value = scalarOf(field);
    return typeof value === 'boolean'
      ? value
      : this.report(field, `expected true or false, found ${describe(field.node)}`);
  }

  durationMs(field: Field, minMs: number, maxMs: number): number | undefined {
    const value = scalarOf(field);
    const durationMs = typeof value === 'string' ? parseDurationMs(value) : undefined;
    if (durationMs === undefined)
      return this.report(field, `${describe(field.node)} is not a duration; write ${DURATION_FORM}`);
    if (durationMs >= minMs && durationMs <= maxMs) return durationMs;
    const allowed = `${formatDuration(minMs)} to ${formatDuration(maxMs)}`;
    return this.report(field, `${describe(field.node)} is out of range; the allowed range is ${allowed}`);
  }

  /** Reads an arbitrary value, up to the nesting limit. The caller checks the value's size. */
  plain(field: Field | undefined): Plain {
    if (field === undefined) return null;
    const value = toPlain(field.node, LIMITS.inputDepth);
    if (value === undefined)
      this.report(
        field,
        `must be valid JSON data with finite numbers, nested at most ${LIMITS.inputDepth} levels deep`,
      );
    return value ?? null;
  }
}

/** Returns undefined for a list, a map or a missing field. */
export function scalarOf(field: Field | undefined): Scalar | null | undefined {
  return field?.node.kind === 'scalar' ? field.node.value : undefined;
}

/** The value of a map's field. Undefined if there is no such field, or if `node` is not a map. */
export function childOf(node: SourceNode | undefined, name: string): SourceNode | undefined {
  return node?.kind === 'map' ? node.entries.find(({ key }) => key === name)?.value : undefined;
}

/** The items of a list. Any other value counts as a list of one. */
export function itemsOf(field: Field): readonly Field[] {
  const { node, path } = field;
  return node.kind === 'list' ? node.items.map((item, index) => ({ node: item, path: `${path}[${index}]` })) : [field];
}

export function describe(node: SourceNode): string {
  if (node.kind === 'list') return 'a list';
  if (node.kind === 'map') return 'a map';
  if (node.value === null) return 'nothing';
  const text = JSON.stringify(node.value);
  return text.length > 60 ? `${text.slice(0, 57)}..."` : text;
}

function quoteHint(node: SourceNode): string {
  return node.kind === 'scalar' && node.value !== null ? '; put it in quotes' : '';
}

function toPlain(node: SourceNode, depthLeft: number): Plain | undefined {
  if (depthLeft === 0) return undefined;
  if (node.kind === 'scalar') return scalarToPlain(node.value);
  if (node.kind === 'list') {
    const items = node.items.map((item) => toPlain(item, depthLeft - 1));
    return items.every((item) => item !== undefined) ? items : undefined;
  }
  const fields: [string, Plain][] = [];
  for (const entry of node.entries) {
    const value = toPlain(entry.value, depthLeft - 1);
    if (value === undefined || !entry.key.isWellFormed()) return undefined;
    fields.push([entry.key, value]);
  }
  return Object.fromEntries(fields);
}

function scalarToPlain(value: null | boolean | number | string): Plain | undefined {
  if (typeof value === 'number') return Number.isFinite(value) ? (value === 0 ? 0 : value) : undefined;
  if (typeof value === 'string') return value.isWellFormed() ? value : undefined;
  return value;
}

const CUT_BY_COMMA = 'inside braces a comma ends the value, so put a value that contains a comma in quotes';

/** Whether a key has no colon and no value. The parser then gives the value the position of the key. */
function isBare({ keyAt, value }: SourceEntry): boolean {
  const { line, column } = value.at;
  return value.kind === 'scalar' && value.value === null && line === keyAt.line && column === keyAt.column;
}
