import type { Plain } from '../../runtime/schema/data.js';

type AnyFunction = (...args: never) => unknown;

/** The type that results from storing a T, applied recursively. */
type Restored<T> = unknown extends T
  ? T
  : T extends Plain | undefined | void | bigint | Date | URL
    ? T
    : T extends { toJSON(...args: never): infer Json }
      ? RestoredParts<Json>
      : RestoredParts<T>;

type RestoredParts<T> = unknown extends T
  ? T
  : T extends Plain | undefined | void | bigint | Date | URL
    ? T
    : T extends AnyFunction | symbol
      ? never
      : T extends Map<infer Key, infer Value>
        ? Map<Restored<Key>, Restored<Value>>
        : T extends ReadonlyMap<infer Key, infer Value>
          ? ReadonlyMap<Restored<Key>, Restored<Value>>
          : T extends Set<infer Element>
            ? Set<Restored<Element>>
            : T extends ReadonlySet<infer Element>
              ? ReadonlySet<Restored<Element>>
              : T extends readonly unknown[]
                ? RestoredList<T>
                : { [Name in keyof T as DataField<Name, T[Name]>]: Restored<T[Name]> };

/** Arrays are handled explicitly, because TypeScript would expand a mapped type over a recursive one forever. */
type RestoredList<T extends readonly unknown[]> = T[number][] extends T
  ? T extends unknown[]
    ? Restored<T[number]>[]
    : readonly Restored<T[number]>[]
  : { [Index in keyof T]: Restored<T[Index]> };

type DataField<Name, Value> = Name extends symbol
  ? never
  : unknown extends Value
    ? Name
    : [Value] extends [undefined | null]
      ? Name
      : [NonNullable<Value>] extends [AnyFunction]
        ? never
        : Name;

/*
 * `Stored<T>` means "T if storage leaves it unchanged, else Restored<T>". As a conditional type, it would not be
 * assignable to T in generic code, so it is written as a lookup in `Choices`. For a type parameter, TypeScript ignores
 * the `any` branch below and looks up 'intact'. For a concrete type that storage changes, `any` selects the index
 * signature.
 */
// oxlint-disable-next-line typescript/no-explicit-any
type Verdict<T> = [Restored<T>] extends [T] ? 'intact' : any;
type Choices<Intact, Changed> = { intact: Intact } & { [other: string]: Changed };

/**
 * The type of a value after it has been stored and read back. `Date`, `bigint`, `Map`, `Set`, `Buffer`, `Uint8Array`
 * and `URL` keep their types. An object with `toJSON` becomes the result of that method, and any other class instance
 * loses its methods.
 */
export type Stored<T> = Choices<T, Restored<T>>[Verdict<T>];

/** `unknown` if a T is unchanged by storage. Otherwise a type that nothing matches, whose field explains why. */
export type SurvivesStorage<T> = Choices<
  unknown,
  { readonly 'the input loses its methods when it is stored; declare it as Stored<…>': Restored<T> }
>[Verdict<T>];
