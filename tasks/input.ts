import type { StandardSchemaV1 } from '@standard-schema/spec';
import {
  ABSENT_INPUT,
  expandedValue,
  LIMITS,
  PLACEHOLDER,
  placeholdersIn,
  storedValue,
  withPlaceholders,
  type StoredValue,
  type WorkInput,
} from '../scheduler/model/index.js';
import { decodeValue } from '../service/values/decode.js';
import { encodeValue, pathOf, UnstorableValue, type EncodeOptions } from '../service/values/encode.js';
import { PermanentFailure, TaskRejected } from './errors.js';
import { fingerprintOf, plainEqual } from '../runtime/schema/plain-value.js';

/** An option that validates the input of a task or workflow, and determines the input's TypeScript type. */
export interface SchemaOption<Schema extends StandardSchemaV1> {
  /**
   * A [Standard Schema](https://standardschema.dev), such as a zod or valibot schema. `submit` and `schedule` reject an
   * invalid input. The input is stored with the schema's defaults, and without the fields that it strips. The handler
   * gets the schema's output, which is the same in every attempt.
   * If an invalid input was submitted some other way, such as over HTTP, the run fails without a retry.
   */
  readonly schema: Schema;
}

const ISSUES_SHOWN = 10;

/**
 * Copies the input into its stored form: JSON in `value`, and in `types` the notes that restore what JSON lacks, such
 * as dates. Throws TaskRejected if it cannot be stored.
 */
export function storedInput(input: unknown, name = 'input', options: EncodeOptions = {}): StoredValue {
  try {
    return encodeValue(input, name, LIMITS.inputDepth, options);
  } catch (error) {
    throw error instanceof UnstorableValue ? new TaskRejected(error.message) : error;
  }
}

/** Separates the schema from the other options, which are data. Throws TaskRejected if it is not a Standard Schema. */
export function splitSchema<Options>(given: Options): [schema: StandardSchemaV1 | undefined, options: Options] {
  const { schema, ...options } = (given ?? {}) as Partial<SchemaOption<StandardSchemaV1>>;
  if (schema === undefined) return [undefined, given];
  const standard = (schema as Partial<StandardSchemaV1> | null)?.['~standard'];
  if (typeof standard?.validate === 'function') return [schema, options as Options];
  throw new TaskRejected('schema: is not a Standard Schema; use a schema from zod 3.24 or later, valibot or ArkType');
}

/**
 * Says when a schema's defaults, such as a random id, are filled in.
 * - `now`: at submission. They are stored with the input.
 * - `for-each-run`: when a run starts. Schedules and the children of durable runs use this, because their definitions
 *   must be identical each time that the application creates them.
 */
export type Defaults = 'now' | 'for-each-run';

export const VARIES =
  'schema: gives another output each time for the same input, so a retry would do different work; draw random values in a default, and not in a transform';

/**
 * Validates an input against its schema, and returns its stored form without the fields that the schema strips. The
 * schema gets the input after encoding and decoding, as it will on a worker. Throws `TaskRejected` if the input is
 * invalid. With `mustBeStable`, it also throws if the schema's output differs between parses.
 */
export async function validInput(
  name: string,
  schema: StandardSchemaV1 | undefined,
  input: unknown,
  { isOpaque = false, defaults, mustBeStable }: { isOpaque?: boolean; defaults: Defaults; mustBeStable: boolean },
): Promise<StoredValue> {
  const stored =
    schema !== undefined && input === undefined
      ? ABSENT_INPUT
      : storedInput(input, 'input', { isOpaque, notesUndefined: true });
  if (schema === undefined) return stored;
  const settled = await settledInput(parserOf(schema), stored, 'drop');
  if (settled.issues !== undefined)
    throw new TaskRejected(`${name}: ${describe(settled.issues)}`, { cause: settled.issues });
  if (mustBeStable && settled.pinned === undefined) throw new TaskRejected(`${name}: ${VARIES}`);
  return (defaults === 'now' ? settled.pinned : undefined) ?? settled.stripped;
}

export const VARIES_BETWEEN_STEPS =
  'schema: has a random default, which would differ between the steps of a run; draw the value in a step, or pass it in the input';

/** Throws `TaskRejected` if the steps of a scheduled run would each draw their own defaults. */
export async function requireSameForAllSteps(schema: StandardSchemaV1 | undefined, input: StoredValue): Promise<void> {
  if (schema !== undefined && !(await isRepeatable(() => parserOf(schema)(input))))
    throw new TaskRejected(VARIES_BETWEEN_STEPS);
}

export function parserOf(schema: StandardSchemaV1): (stored: StoredValue) => ReturnType<typeof parseInput> {
  return (stored) => parseInput(schema, decodeValue(stored.value, stored.types), stored);
}

/** The stored form of an attempt's input. */
export function inputOfWork(work: WorkInput | undefined): StoredValue {
  return work?.executor.kind === 'function'
    ? storedValue(work.executor.input, work.executor.inputTypes)
    : { value: null };
}

export function invalidInput(issues: readonly StandardSchemaV1.Issue[]): PermanentFailure {
  return new PermanentFailure(describe(issues), { cause: issues });
}

const WAS_REMOVED =
  'was removed when the run ended, because the schema did not have this field then; retry this run with the whole input, after a forced cancellation if it is paused';

/** Parses the decoded input. It is invalid if the schema reads a field of which only the placeholder is left. */
export async function parseInput(
  schema: StandardSchemaV1,
  input: unknown,
  stored: StoredValue,
): Promise<StandardSchemaV1.Result<unknown>> {
  const parsed = await parseAsGiven(schema, input, stored);
  const removed = placeholdersIn(expandedValue(stored).value);
  if (removed.length === 0) return parsed;
  const isRead = (path: Path): boolean =>
    parsed.issues?.some((issue) => keysOf(issue).join() === path.join()) ?? hasPart(parsed, ['value', ...path]);
  const read = removed.filter(isRead);
  // A transform may have moved the field.
  const isMoved = parsed.issues === undefined && JSON.stringify(storedOrNull(parsed.value)).includes(PLACEHOLDER);
  const needed = read.length === 0 && isMoved ? removed : read;
  return needed.length === 0 ? parsed : { issues: needed.map((path) => ({ path, message: WAS_REMOVED })) };
}

function hasPart(value: unknown, path: Path): boolean {
  return path.reduce((outer, name): unknown => Reflect.get(Object(outer), name), value) !== undefined;
}

/**
 * A schema should accept the stored form of every input that it accepted as given. But
 * storing turns undefined into null, and drops undefined fields: `{ note: undefined }` comes back as `{}`. So if the
 * schema rejects the input, this puts those fields back, or tries the other of null and undefined.
 */
async function parseAsGiven(
  schema: StandardSchemaV1,
  input: unknown,
  { value, types }: StoredValue,
): Promise<StandardSchemaV1.Result<unknown>> {
  const isAbsent = input === null && types === ABSENT_INPUT.types;
  const parsed = await schema['~standard'].validate(isAbsent ? undefined : input);
  if (parsed.issues === undefined) return parsed;
  if (input !== null)
    return hasUndefinedField(types) ? schema['~standard'].validate(decodeValue(value, types, true)) : parsed;
  const swapped = await schema['~standard'].validate(isAbsent ? null : undefined);
  return swapped.issues === undefined ? swapped : parsed;
}

/** Whether the type notes of a stored value say that some field was undefined. */
function hasUndefinedField(types: StoredValue['types']): boolean {
  return typeof types === 'object' && types !== null
    ? Object.values(types).some(hasUndefinedField)
    : types === ABSENT_INPUT.types;
}

function keysOf({ path = [] }: StandardSchemaV1.Issue): PropertyKey[] {
  return Array.from(path, (segment) => (typeof segment === 'object' ? segment.key : segment));
}

function describe(issues: readonly StandardSchemaV1.Issue[]): string {
  const shown = issues.slice(0, ISSUES_SHOWN).map((issue) => `${pathOf('input', keysOf(issue))}: ${issue.message}`);
  return [...shown, ...(issues.length > ISSUES_SHOWN ? [`and ${issues.length - ISSUES_SHOWN} more`] : [])].join('; ');
}

/*
 * The rest of this file *settles* an input. The schema parses the stored input before each attempt, and must give the
 * same output each time. So `settledInput` adds the schema's defaults to the input, and removes the fields that it
 * strips. For example, if `id` defaults to a random string, `{ to, junk }` is stored as `{ to, id: 'x7' }`.
 *
 * Storing the output itself would often be wrong, because the next parse would apply each transform again. So every
 * candidate is parsed, and is used only if it gives the same output.
 */

type Parse = (input: StoredValue) => Promise<StandardSchemaV1.Result<unknown>>;
type Path = readonly string[];
type Fields = Record<string, unknown>;
/** Sets the part at `path`. Without `value`, removes it. */
type Edit = { readonly path: Path; readonly value?: unknown };

/** Whether to remove the fields that the schema strips. A worker keeps them, because a newer schema may need them. */
type UnknownFields = 'drop' | 'keep';

interface Settled {
  readonly issues?: undefined;
  readonly output: unknown;
  /**
   * An input that gives `output` at every parse. Undefined if there is none, because a transform draws random values.
   */
  readonly pinned: StoredValue | undefined;
  /** The given input without the stripped fields, and without defaults. So it is the same at every call. */
  readonly stripped: StoredValue;
}

/** Settling is tried this often, because a transform that reads the clock can differ between two parses by chance. */
const TRIES = 3;
/** `possibleDrops` tests at most this many fields one by one, because each test costs a parse. */
const SINGLE_FIELDS_MAX = 100;

/**
 * Settles the `given` input, or returns the schema's issues. If `given` needs no change, the result holds that same
 * object, so callers can compare with `===`.
 */
export async function settledInput(
  parse: Parse,
  given: StoredValue,
  unknownFields: UnknownFields,
): Promise<Settled | StandardSchemaV1.FailureResult> {
  for (let tries = 1; ; tries++) {
    const parsed = await parse(given);
    if (parsed.issues !== undefined) return parsed;
    const settled = await settle(parse, given, parsed.value, unknownFields);
    if (settled.pinned !== undefined || tries === TRIES) return settled;
  }
}

/** The input with a placeholder for each field that the schema strips. Undefined if there is none, or parsing fails. */
export async function strippedInput(schema: StandardSchemaV1, given: StoredValue): Promise<StoredValue | undefined> {
  const settled = await settledInput(parserOf(schema), given, 'drop').catch(() => undefined);
  if (settled === undefined || settled.issues !== undefined || settled.stripped === given) return undefined;
  return withPlaceholders(settled.stripped, given);
}

/** Whether an input gives the same output at every parse. */
export async function isRepeatable(parse: () => ReturnType<Parse>): Promise<boolean> {
  for (let tries = 0; tries < TRIES; tries++) if (isSame(await parse(), await parse())) return true;
  return false;
}

/** Identifies a schema and its input. An input whose state is partly hidden belongs to the run `runId` alone. */
export function inputIdOf(schemaName: string, input: unknown, runId: string): string {
  return fingerprintOf([schemaName, storedOrNull(input), hasHiddenState(input) ? runId : '']);
}

/**
 * Puts the `recorded` values in the places where the schema has added to the input. If some place has none yet, also
 * returns what to record (`drawn`): the values by path.
 */
export function withRecordedDefaults(
  input: unknown,
  output: unknown,
  recorded: StoredValue | undefined,
): { readonly output: unknown; readonly drawn?: StoredValue | null } {
  const adds = editsBetween(input, output, []).filter((edit) => 'value' in edit && !hasHiddenState(edit.value));
  if (adds.length === 0) return { output };
  const known = recorded === undefined ? {} : (decodeValue(recorded.value, recorded.types, true) as Fields);
  const values = { ...Object.fromEntries(adds.map(({ path, value }) => [JSON.stringify(path), value])), ...known };
  const edits = adds.map(({ path }) => ({ path, value: values[JSON.stringify(path)] }));
  const isRecorded = Object.keys(values).length === Object.keys(known).length;
  return { output: applied(copyOf(output), edits), ...(!isRecorded && { drawn: storedOrNull(values) }) };
}

/** Copies the data of an input, because a transform may change its argument. Other class instances are shared. */
export function copyOf(input: unknown): unknown {
  if (Array.isArray(input)) return input.map(copyOf);
  if (input instanceof Date) return new Date(input);
  if (!isPlainObject(input)) return input;
  return Object.fromEntries(Object.entries(input).map(([name, part]) => [name, copyOf(part)]));
}

/** One try of `settledInput`: looks for a variant of `given` that parses to `output` again. */
async function settle(
  parse: Parse,
  given: StoredValue,
  output: unknown,
  unknownFields: UnknownFields,
): Promise<Settled> {
  const decodedCopy = (): unknown => decodeValue(given.value, given.types, true);
  const original = decodedCopy();
  if (isSame(original, output)) return { output, pinned: given, stripped: given };
  const edits = editsBetween(original, output, []);
  const drops = unknownFields === 'keep' ? [] : edits.filter((edit) => !('value' in edit));
  const adds = edits.filter((edit) => 'value' in edit);
  const edited = (some: readonly Edit[]): StoredValue =>
    some.length === 0 ? given : encoded(applied(decodedCopy(), some));
  const givesOutput = async (candidate: () => StoredValue): Promise<boolean> => {
    try {
      const parsed = await parse(candidate());
      return parsed.issues === undefined && isSame(parsed.value, output);
    } catch {
      // The candidate cannot be stored, or a transform does not expect it.
      return false;
    }
  };
  // First try the input with the fields that only the output has, which are usually defaults. If that changes the
  // output, a transform has computed those fields, so try without them.
  const withAndWithoutAdds = adds.length === 0 ? [adds] : [adds, []];
  for (const added of withAndWithoutAdds) {
    const dropped = await possibleDrops(drops, (some) => givesOutput(() => edited([...added, ...some])));
    if (dropped !== undefined) return { output, pinned: edited([...added, ...dropped]), stripped: edited(dropped) };
  }
  // No edit of the input gives this output, so the schema may have replaced a given value, as zod's `catch` does. Try
  // storing the output itself.
  const replaced = (): StoredValue => outputAsInput(output, original, unknownFields);
  return { output, pinned: (await givesOutput(replaced)) ? replaced() : undefined, stripped: given };
}

/** The stored form of `output`. With `keep`, it also has the fields that only the `original` input has. */
function outputAsInput(output: unknown, original: unknown, unknownFields: UnknownFields): StoredValue {
  const stored = encoded(output);
  if (unknownFields === 'drop') return stored;
  const kept = editsBetween(output, original, []).filter((edit) => 'value' in edit);
  return encoded(applied(decodeValue(stored.value, stored.types, true), kept));
}

/**
 * Returns the `drops` that leave the schema's output unchanged. Returns undefined if the output differs even when
 * nothing is dropped.
 */
async function possibleDrops(
  drops: readonly Edit[],
  keepsOutput: (some: readonly Edit[]) => Promise<boolean>,
): Promise<readonly Edit[] | undefined> {
  if (await keepsOutput(drops)) return drops;
  if (drops.length === 0 || !(await keepsOutput([]))) return undefined;
  const dropped: Edit[] = [];
  for (const drop of drops.slice(0, SINGLE_FIELDS_MAX)) if (await keepsOutput([...dropped, drop])) dropped.push(drop);
  return dropped;
}

/** Lists the edits that remove the fields which only the input has, and add those which only the output has. */
function editsBetween(input: unknown, output: unknown, path: Path): readonly Edit[] {
  if (input === undefined || (input === null && path.length === 0))
    return output === undefined || output === null ? [] : [{ path, value: output }];
  if (Array.isArray(input) && Array.isArray(output))
    return input.flatMap((part, index) => editsBetween(part, output[index], [...path, String(index)]));
  if (!isPlainObject(input) || !isPlainObject(output)) return [];
  const parts = Object.keys(output).flatMap((name) => editsBetween(own(input, name), output[name], [...path, name]));
  // A transform may have moved the missing fields into a new object with private state, so do not drop them.
  if (Object.keys(output).some((name) => own(input, name) === undefined && hasHiddenState(output[name]))) return parts;
  const gone = Object.keys(input).filter((name) => input[name] !== undefined && own(output, name) === undefined);
  return [...parts, ...gone.map((name) => ({ path: [...path, name] }))];
}

/** Applies the edits to `input` in place, and returns it. An edit with an empty path replaces it as a whole. */
function applied(input: unknown, edits: readonly Edit[]): unknown {
  const root: Fields = { input };
  for (const edit of edits) {
    const names = ['input', ...edit.path];
    const name = names.pop() ?? '';
    const parent = names.reduce((outer, part) => outer[part] as Fields, root);
    if ('value' in edit) Object.defineProperty(parent, name, { value: edit.value, enumerable: true });
    else Reflect.deleteProperty(parent, name);
  }
  return root['input'];
}

function encoded(value: unknown): StoredValue {
  return value === undefined ? ABSENT_INPUT : encodeValue(value, 'input', LIMITS.inputDepth, { notesUndefined: true });
}

/**
 * Deep equality. Class instances are compared by their stored form, and two values that cannot be stored count as
 * equal.
 */
function isSame(left: unknown, right: unknown): boolean {
  if (Object.is(left, right)) return true;
  if (Array.isArray(left) && Array.isArray(right))
    return left.length === right.length && left.every((part, index) => isSame(part, right[index]));
  if (isPlainObject(left) && isPlainObject(right)) {
    const hasAll = Object.keys(right).every((name) => right[name] === undefined || own(left, name) !== undefined);
    return hasAll && Object.keys(left).every((name) => isSame(left[name], own(right, name)));
  }
  return typeof left === typeof right && plainEqual(storedOrNull(left), storedOrNull(right));
}

function storedOrNull(value: unknown): StoredValue | null {
  try {
    return encoded(value);
  } catch {
    return null;
  }
}

/** Whether a value has a function or a class instance that the codec does not know. */
function hasHiddenState(value: unknown): boolean {
  if (Array.isArray(value) || isPlainObject(value)) return Object.values(value).some(hasHiddenState);
  if (typeof value !== 'object' || value === null) return typeof value === 'function';
  return !/Date|URL|Uint8Array/.test(Object.prototype.toString.call(value));
}

function own(fields: Fields, name: string): unknown {
  return Object.hasOwn(fields, name) ? fields[name] : undefined;
}

/** Whether a value is an object literal or has no prototype. It also recognises an object from another realm. */
export function isPlainObject(value: unknown): value is Fields {
  return (
    typeof value === 'object' && value !== null && Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) === null
  );
}
