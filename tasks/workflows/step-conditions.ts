import { ONE_OPERATOR, type Comparison, type Condition } from '../../scheduler/model/index.js';
import { withoutUndefined } from '../../service/client/without-undefined.js';
import { TaskRejected } from '../errors.js';
import { storedInput } from '../input.js';

/*
 * The condition of `stepIf`, such as `{ step: 'order', path: 'total', above: 100 }`. The types let the compiler check
 * that the step exists, that its result has this path, and that the operator fits the value there.
 */

type Operator<Value> =
  | { readonly equals: Value }
  | { readonly notEquals: Value }
  | { readonly in: readonly Value[] }
  | { readonly exists: boolean }
  | (Value extends number ? { readonly above: number } | { readonly below: number } : never)
  | (Value extends string ? { readonly contains: string } : never)
  | (Value extends readonly (infer Element)[] ? { readonly contains: Element } : never);

/** The field names of an object, or the indexes and `length` of an array. */
type NamesIn<Value> = Value extends readonly unknown[]
  ? `${number}` | 'length'
  : Value extends object
    ? keyof Value & string
    : never;
/** The type of that field or element. */
type PartOf<Value, Name> = Name extends keyof Value
  ? Value[Name]
  : Value extends readonly (infer Element)[]
    ? Element
    : never;

/** The comparisons of each field of a value, and of the fields below it. `Prefix` is the path to the value. */
type At<Value, Prefix extends string, Deeper extends readonly unknown[]> = {
  [Name in NamesIn<Value>]:
    | ({ readonly path: `${Prefix}${Name}` } & Operator<PartOf<Value, Name>>)
    | AtPaths<NonNullable<PartOf<Value, Name>>, `${Prefix}${Name}.`, Deeper>;
}[NamesIn<Value>];

/** Every path into a value, with its operators. Limited to three levels, because types may be recursive. */
type AtPaths<Value, Prefix extends string = '', Levels = [1, 2, 3]> = Levels extends [unknown, ...infer Deeper]
  ? At<Value, Prefix, Deeper>
  : never;

/** Compares a step's result, or its field at `path`: `{ step: 'order', path: 'total', above: 100 }`. */
export type StepComparison<StepResults> = {
  [Id in keyof StepResults]: { readonly step: Id } & (
    | ({ readonly path?: never } & Operator<StepResults[Id]>)
    | AtPaths<NonNullable<StepResults[Id]>>
  );
}[keyof StepResults];

/** One comparison, an array of comparisons that must all hold, or `{ any: [...] }`. At most 20 comparisons. */
export type StepCondition<StepResults> =
  | StepComparison<StepResults>
  | readonly StepComparison<StepResults>[]
  | { readonly any: readonly StepComparison<StepResults>[] };

type Written = { readonly step: string; readonly path?: string };

/** Converts a `StepCondition` to the scheduler's form. The scheduler validates the rest. */
export function conditionOf(condition: unknown): Condition {
  const given = withoutUndefined(condition);
  if (typeof given !== 'object' || given === null) {
    throw new TaskRejected("a condition must be an object, such as { step: 'order', path: 'total', above: 100 }");
  }
  const written = ['any' in given ? given.any : given].flat() as readonly Written[];
  return { needs: 'any' in given ? 'any' : 'all', of: written.map(comparisonOf) };
}

function comparisonOf({ step, path = '', ...operators }: Written): Comparison {
  const [entry, ...extra] = Object.entries(operators);
  if (entry === undefined || extra.length > 0) throw new TaskRejected(`the condition on ${step} ${ONE_OPERATOR}`);
  const [operator, operand] = entry;
  return { step, path, operator: operator as Comparison['operator'], value: storedInput(operand, operator).value };
}
