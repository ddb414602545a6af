import { findNotPlain, type Message, type Plain } from './data.js';

/**
 * A schema that validates data at run time, and from which TypeScript infers the type `T`. Create one with `t`.
 *
 * `check` returns `path: reason` for the first validation error, or undefined. The message must start with the given
 * path. Container types pass '' and prepend the path afterwards, so valid data allocates no strings.
 */
export interface Type<T> {
  /** Describes the expected value in error messages, such as `a safe integer`. */
  readonly describes: string;
  readonly optional?: true;
  check(value: unknown, path: string): string | undefined;
  /** This field is never set. It only carries `T` for type inference. */
  readonly _type?: T;
}

/** The TypeScript type of the values that a schema accepts: `Infer<typeof point>`. */
export type Infer<S> = S extends Type<infer T> ? T : never;

type Fields = Readonly<Record<string, Type<unknown>>>;
type OptionalKeys<F extends Fields> = { [K in keyof F]: F[K] extends { optional: true } ? K : never }[keyof F];
type Simplify<T> = { [K in keyof T]: T[K] };
export type InferFields<F extends Fields> = Simplify<
  { readonly [K in Exclude<keyof F, OptionalKeys<F>>]: Infer<F[K]> } & { readonly [K in OptionalKeys<F>]?: Infer<F[K]> }
>;

function scalar<T>(describes: string, holds: (value: unknown) => boolean): Type<T> {
  return {
    describes,
    check: (value, path) => (holds(value) ? undefined : `${path}: expected ${describes}, got ${describeValue(value)}`),
  };
}

function describeValue(value: unknown): string {
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'an array';
  return typeof value === 'object' ? 'an object' : typeof value;
}

/** An object's field names and types, as parallel arrays. */
interface FieldList {
  readonly names: readonly string[];
  readonly types: readonly { readonly optional?: true; check(value: unknown, path: string): string | undefined }[];
  /** The discriminator field, which the caller has already checked, or ''. */
  readonly tag: string;
}

/** Returns `path: reason` for the first validation error, or undefined. */
type Check = (value: unknown, path: string) => string | undefined;

/**
 * A type's validator is compiled after this many uses. Most types are rarely used, and compiling them would only slow
 * down startup.
 */
export const USES_BEFORE_COMPILING = 200;

/**
 * Returns a validator for an object type. It starts out calling `interpret`, the generic validator that loops over the
 * fields. After `USES_BEFORE_COMPILING` calls it switches to code generated for this type, which V8 optimises much
 * better. The generated code still calls `interpret` to report missing or unknown fields. If code generation is
 * disabled, `interpret` stays in use. The results are the same either way.
 */
function checkOfFields(list: FieldList, interpret: Check): Check {
  let usesLeft = USES_BEFORE_COMPILING;
  let check: Check = (value, path) => {
    if (--usesLeft === 0) check = compile(list, interpret);
    return interpret(value, path);
  };
  return (value, path) => check(value, path);
}

function compile({ names, types, tag }: FieldList, interpret: Check): Check {
  // Only field names are embedded in the code, as JSON literals.
  const steps = names.map(
    (name, at) => `field = value[${JSON.stringify(name)}];
      if (field !== undefined) {
        const fault = check${at}(field, '');
        if (fault !== undefined) return path + ${JSON.stringify(`.${name}`)} + fault;
        known++;
      } ${types[at]?.optional === true ? '' : 'else return interpret(value, path);'}`,
  );
  const source = `${names.map((_, at) => `const check${at} = types[${at}].check.bind(types[${at}]);`).join('')}
    return (value, path) => {
      if (typeof value !== 'object' || value === null || Array.isArray(value)) return interpret(value, path);
      let field, known = ${tag === '' ? 0 : 1};
      ${steps.join('\n')}
      for (const name in value) known--;
      return known === 0 ? undefined : interpret(value, path);
    };`;
  try {
    const make = new Function('types', 'interpret', source) as (of: typeof types, otherwise: Check) => Check;
    return make(types, interpret);
  } catch {
    return interpret;
  }
}

function objectCheck(fields: Fields, tag = ''): Check {
  const list = { names: Object.keys(fields), types: Object.values(fields), tag };
  return checkOfFields(list, (value, path) => checkFields(list, value, path));
}

function checkFields({ names, types, tag }: FieldList, value: unknown, path: string): string | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    return `${path}: expected an object, got ${describeValue(value)}`;
  }
  const record = value as Record<string, unknown>;
  let known = tag === '' ? 0 : 1;
  for (let i = 0; i < names.length; i++) {
    const name = names[i]!;
    const type = types[i]!;
    const field = record[name];
    if (field === undefined) {
      if (type.optional !== true) return `${path}.${name}: missing`;
      continue;
    }
    known++;
    const problem = type.check(field, '');
    if (problem !== undefined) return `${path}.${name}${problem}`;
  }
  for (const _ in record) known--;
  return known === 0 ? undefined : findUnknownField(names, record, path, tag);
}

function findUnknownField(
  names: readonly string[],
  record: Readonly<Record<string, unknown>>,
  path: string,
  tag: string,
): string | undefined {
  const unknown = Object.keys(record).find((name) => !names.includes(name) && name !== tag);
  return unknown === undefined ? undefined : `${path}.${unknown}: unknown field`;
}

/** Catches typos such as `t.strng` at declaration time. Otherwise they would fail only when a message arrives. */
function requireType(type: Type<unknown> | undefined, path: string): void {
  if (typeof type?.check === 'function') return;
  throw new TypeError(`${path}: expected a type such as t.string, got ${describeValue(type)}`);
}

function requireTypes(fields: Fields, path: string): void {
  for (const [name, type] of Object.entries(fields)) requireType(type, `${path}.${name}`);
}

/** Schema builders for message fields, such as `t.string`, `t.int`, `t.array(t.string)` and `t.optional(t.bool)`. */
export const t = Object.freeze({
  int: scalar<number>('a safe integer', (v) => Number.isSafeInteger(v) && !Object.is(v, -0)),
  number: scalar<number>('a finite number', (v) => typeof v === 'number' && Number.isFinite(v)),
  bool: scalar<boolean>('a boolean', (v) => typeof v === 'boolean'),
  string: scalar<string>('a string', (v) => typeof v === 'string'),
  bytes: scalar<Uint8Array>('bytes', (v) => v instanceof Uint8Array),
  plain: { describes: 'plain data', check: (value: unknown, path: string) => findNotPlain(value, path) } as Type<Plain>,
  oneOf<const V extends readonly string[]>(...values: V): Type<V[number]> {
    return scalar<V[number]>(`one of ${values.join(', ')}`, (v) => typeof v === 'string' && values.includes(v));
  },
  array<T>(item: Type<T>): Type<readonly T[]> {
    requireType(item, 't.array');
    return {
      describes: `an array of ${item.describes}`,
      check(value, path) {
        if (!Array.isArray(value)) return `${path}: expected an array, got ${describeValue(value)}`;
        for (let i = 0; i < value.length; i++) {
          const problem = item.check(value[i], '');
          if (problem !== undefined) return `${path}[${i}]${problem}`;
        }
        return undefined;
      },
    };
  },
  record<T>(item: Type<T>): Type<Readonly<Record<string, T>>> {
    requireType(item, 't.record');
    return {
      describes: `a record of ${item.describes}`,
      check(value, path) {
        if (typeof value !== 'object' || value === null || Array.isArray(value)) {
          return `${path}: expected an object, got ${describeValue(value)}`;
        }
        for (const key in value) {
          const problem = item.check((value as Record<string, unknown>)[key], '');
          if (problem !== undefined) return `${path}.${key}${problem}`;
        }
        return undefined;
      },
    };
  },
  object<F extends Fields>(fields: F): Type<InferFields<F>> {
    requireTypes(fields, 't.object');
    return { describes: 'an object', check: objectCheck(fields) };
  },
  optional<T>(type: Type<T>): Type<T> & { readonly optional: true } {
    requireType(type, 't.optional');
    return { describes: `${type.describes}, if present`, optional: true, check: (v, p) => type.check(v, p) };
  },
  nullable<T>(type: Type<T>): Type<T | null> {
    requireType(type, 't.nullable');
    return { describes: `${type.describes} or null`, check: (v, p) => (v === null ? undefined : type.check(v, p)) };
  },
  /** A union of objects, discriminated by their `kind` field. */
  variants<C extends Readonly<Record<string, Fields>>>(cases: C): Type<Variants<C>> {
    const names = Object.keys(cases).join(', ');
    const checks = new Map<unknown, Check>();
    for (const [kind, fields] of Object.entries(cases)) {
      requireTypes(fields, `t.variants.${kind}`);
      checks.set(kind, objectCheck(fields, 'kind'));
    }
    return {
      describes: `an object whose kind is one of ${names}`,
      check(value, path) {
        const check = checks.get((value as { kind?: unknown } | null)?.kind);
        if (check === undefined) return `${path}.kind: expected one of ${names}`;
        return check(value, path);
      },
    };
  },
});

export type Variants<C extends Readonly<Record<string, Fields>>> = {
  [K in keyof C & string]: Simplify<{ readonly kind: K } & InferFields<C[K]>>;
}[keyof C & string];

type MessageFields = Readonly<Record<string, Fields>>;

/**
 * A named set of messages that an actor accepts. It provides both their TypeScript types and their run-time validation.
 */
export interface MessageSet<M extends Message = Message> {
  /** The prefix of every validation error. */
  readonly name: string;
  /** The message types in the set. */
  readonly types: ReadonlySet<string>;
  /** Validates a message. Returns `path: reason` for the first error, or undefined. */
  check(message: unknown): string | undefined;
  readonly _message?: M;
}

/** The union type of all messages in a set: `MessageOf<typeof Counter>`. */
export type MessageOf<S> = S extends MessageSet<infer M> ? M : never;

/**
 * Declares a set of messages, as in `messages('counter', { add: { by: t.int }, reset: {} })`. Both the TypeScript types
 * and the run-time validation are derived from it.
 * @throws TypeError if a field's type is not a schema.
 */
export function messages<const F extends MessageFields>(
  name: string,
  fieldsOf: F,
): MessageSet<{ [K in keyof F & string]: Simplify<{ readonly type: K } & InferFields<F[K]>> }[keyof F & string]> {
  const checks = new Map<unknown, Check>();
  for (const [type, fields] of Object.entries(fieldsOf)) {
    requireTypes(fields, `${name}.${type}`);
    checks.set(type, objectCheck(fields, 'type'));
  }
  return {
    name,
    types: new Set(Object.keys(fieldsOf)),
    check(message) {
      const type = (message as { type?: unknown } | null)?.type;
      const check = checks.get(type);
      if (check === undefined) return unknownType(name, type);
      const problem = check(message, '');
      return problem === undefined ? undefined : `${name}.${String(type)}${problem}`;
    },
  };
}

/**
 * Combines several message sets into one, for example for an actor that also receives replies from other protocols. If
 * two sets declare the same message type, the first set's schema is used for that type.
 */
export function combineMessages<const Sets extends readonly MessageSet[]>(
  name: string,
  ...sets: Sets
): MessageSet<MessageOf<Sets[number]>>;
/** Combines two sets with explicit type arguments: `combineMessages<typeof Requests, typeof Replies>(…)`. */
export function combineMessages<A extends MessageSet, B extends MessageSet>(
  name: string,
  first: A,
  second: B,
): MessageSet<MessageOf<A> | MessageOf<B>>;
export function combineMessages(name: string, ...sets: readonly MessageSet[]): MessageSet {
  const owners = new Map<unknown, MessageSet>();
  for (const set of [...sets].reverse()) for (const type of set.types) owners.set(type, set);
  return {
    name,
    types: new Set(sets.flatMap(({ types }) => [...types])),
    check(message) {
      const type = (message as { type?: unknown } | null)?.type;
      const owner = owners.get(type);
      return owner === undefined ? unknownType(name, type) : owner.check(message);
    },
  };
}

function unknownType(name: string, type: unknown): string {
  return `${name}.type: unknown message type ${JSON.stringify(type) ?? 'undefined'}`;
}
