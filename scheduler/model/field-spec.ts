import { t, type InferFields, type Type } from '../../runtime/schema/schema.js';

export type Scalar = number | boolean | string;

export interface FieldOptions<T> {
  /** Stored when the field is omitted. A field without a default is optional in the stored type. */
  readonly default?: T;
  /** The value to assume when the field is absent. It is never stored. */
  readonly implied?: T;
  /** The name of an earlier field in the same group. This field's value must be at least that field's value. */
  readonly atLeast?: string;
  /** The name in a definitions file. Default: the stored name without `Ms`. */
  readonly fileName?: string;
}

/** One entry of `FIELDS`. `min` and `max` bound a number, a duration in milliseconds, or the length of a string. */
export type FieldSpec<T = Scalar> = FieldOptions<T> & { readonly description: string; readonly type: Type<T> } & (
    | { readonly kind: 'integer' | 'duration' | 'string'; readonly min: number; readonly max: number }
    | { readonly kind: 'choice'; readonly values: readonly string[] }
    | { readonly kind: 'boolean' }
  );

/** The field specifications for one object in a task definition, by stored field name. */
export type FieldGroup = Readonly<Record<string, FieldSpec>>;

export function integer<O extends FieldOptions<number>>(
  description: string,
  min: number,
  max: number,
  options?: O,
): Row<number, O> {
  return { kind: 'integer', type: t.int, description, min, max, ...options! };
}

export function duration<O extends FieldOptions<number>>(
  description: string,
  min: number,
  max: number,
  options?: O,
): Row<number, O> {
  return { kind: 'duration', type: t.int, description, min, max, ...options! };
}

export function string<O extends FieldOptions<string>>(description: string, max: number, options?: O): Row<string, O> {
  return { kind: 'string', type: t.string, description, min: 0, max, ...options! };
}

export function boolean<O extends FieldOptions<boolean>>(description: string, options?: O): Row<boolean, O> {
  return { kind: 'boolean', type: t.bool, description, ...options! };
}

export function choice<V extends string, O extends FieldOptions<NoInfer<V>>>(
  description: string,
  values: readonly V[],
  options?: O,
): Row<V, O> {
  return { kind: 'choice', type: t.oneOf(...values), description, values, ...options! };
}

type Row<T, Options> = FieldSpec<T> & Options;
type StoredTypes<G extends FieldGroup> = {
  [K in keyof G]: G[K] extends { default: unknown } ? G[K]['type'] : G[K]['type'] & { readonly optional: true };
};
export type FieldValues<G extends FieldGroup> = InferFields<StoredTypes<G>>;

export function storedTypes<G extends FieldGroup>(group: G): StoredTypes<G> {
  const types = Object.entries(group).map(([name, row]) => [name, 'default' in row ? row.type : t.optional(row.type)]);
  return Object.fromEntries(types) as StoredTypes<G>;
}

/**
 * Picks a group's fields from `given` in their stored form: in table order, with defaults, without `implied` values.
 */
export function fieldValues<G extends FieldGroup>(group: G, given: Partial<FieldValues<G>> = {}): FieldValues<G> {
  const values: Record<string, unknown> = {};
  for (const name in group) {
    const { default: fallback, implied } = group[name]!;
    const { [name]: value = fallback } = given as Readonly<Record<string, unknown>>;
    if (value !== undefined && value !== implied) values[name] = value;
  }
  return values as FieldValues<G>;
}

export function fileNameOf(group: FieldGroup, name: string): string {
  return group[name]?.fileName ?? name.replace(/Ms$/, '');
}

export function fileNames(group: FieldGroup): readonly string[] {
  return Object.keys(group).map((name) => fileNameOf(group, name));
}

/** Returns `name: reason` if the value is out of range. */
export function validateRange(name: string, value: number, min: number, max: number): string | undefined {
  return value < min || value > max
    ? `${name}: ${value} is out of range; the allowed range is ${min} to ${max}`
    : undefined;
}

/** Returns `<prefix>name: reason` for the first value that is out of bounds. The values must have the stored types. */
export function validateFields(group: FieldGroup, given: object | undefined, prefix = ''): string | undefined {
  if (given === undefined) return undefined;
  const values = given as Readonly<Record<string, Scalar | undefined>>;
  for (const name in group) {
    const value = values[name];
    if (value === undefined) continue;
    const row = group[name]!;
    if (row.kind === 'choice' || row.kind === 'boolean') continue;
    if (typeof value === 'string' && value.length > row.max)
      return `${prefix}${name}: is longer than ${row.max} characters`;
    const min = row.atLeast === undefined ? row.min : (values[row.atLeast] as number);
    const error = typeof value === 'number' ? validateRange(name, value, min, row.max) : undefined;
    if (error !== undefined) return prefix + error;
  }
  return undefined;
}
