import type { StandardSchemaV1 } from '@standard-schema/spec';
import { isDeepStrictEqual } from 'node:util';
import { LIMITS, type StoredValue } from '../../scheduler/model/index.js';
import { decodeLine, encodeLine } from '../../service/control/wire.js';
import { NEWER_FORMAT, type JournalRecord } from '../../service/journal/records.js';
import { inputChanges, inputRecord } from '../../service/journal/input-hash.js';
import { decodeValue } from '../../service/values/decode.js';
import { encodeValue, pathOf } from '../../service/values/encode.js';
import { PermanentFailure } from '../errors.js';
import { invalidInput, isPlainObject, parseInput, strippedInput } from '../input.js';

/*
 * Every replay of a durable function must get the same input, but a schema can give another output each time. For
 * example, with `id: z.uuid().default(randomUUID)`, each parse makes a new id. So the journal records the first output
 * (a "snapshot"), and its values replace those of every later parse.
 *
 * The schema still runs, because only it can create class instances, and because a deploy may add a field with a
 * default.
 */

/** The output is stored as a string, in `value` records with the keys `input 1/3` to `input 3/3`. */
const PART_KEY = /^input (\d+)\/(\d+)$/;
const PART_LENGTH = 100_000;
/** Defaults can make the output larger than any input. */
const OUTPUT_LIMIT = { bytesMax: 8 * LIMITS.valueBytes };
/** Recorded instead of an output that equals the input. */
const UNCHANGED = '';

interface Snapshot {
  /** The output as the codec returns it. */
  readonly data: unknown;
  /** False if the codec has changed or dropped a part other than an undefined field. */
  readonly isWhole: boolean;
}

/** A retried child cannot combine its new input with the recorded output of its schema. */
export class InputConflict extends Error {}

/**
 * Returns the function's input, and the records to append before the function sees it.
 * @throws PermanentFailure if the schema rejects the input, or its output cannot be repeated.
 */
export async function stableInput(
  schema: StandardSchemaV1,
  given: StoredValue,
  journal: readonly JournalRecord[],
): Promise<{ readonly input: unknown; readonly records: readonly JournalRecord[] }> {
  const raw = (): unknown => decodeValue(given.value, given.types);
  const parse = (): ReturnType<typeof parseInput> => parseInput(schema, raw(), given);
  const recorded = snapshotIn(journal, raw);
  const parsed = await parse();
  // The run is a retried child, and its parent has passed another input than the one that the snapshot was made from.
  if (recorded !== undefined && (await isNewInput(schema, given, journal))) {
    if (parsed.issues !== undefined) throw new InputConflict(invalidInput(parsed.issues).message);
    requireSameDefaults(recorded.data, snapshotOf(parsed.value).data, raw(), []);
    // With an empty journal, the call makes a new snapshot.
    const { input, records } = await stableInput(schema, given, []);
    return { input, records: [...records, inputRecord(given)] };
  }
  if (parsed.issues !== undefined) {
    // A rule such as "the date is in the future" applies only when the run starts.
    if (recorded?.isWhole === true && parsed.issues.every(isRefinement)) return { input: recorded.data, records: [] };
    throw invalidInput(parsed.issues);
  }
  const input = recorded === undefined ? parsed.value : withRecordedParts(recorded.data, parsed.value, []);
  const snapshot = snapshotOf(input);
  // Record nothing if the journal has this snapshot, and only `UNCHANGED` if the schema has left the input as it was.
  if (isDeepStrictEqual(snapshot, recorded)) return { input, records: [] };
  if (snapshot.isWhole && isDeepStrictEqual(snapshot.data, raw())) return { input, records: recordsOf(UNCHANGED) };
  const records = recordsOf(encodeLine(encodeValue(snapshot, 'input', LIMITS.storedDepth, OUTPUT_LIMIT)));
  // A second parse shows whether the output varies. If it does, an older worker that ignores snapshots must not
  // continue the run. The record `NEWER_FORMAT` makes such a worker pause it.
  const reparsed = await parse();
  if (reparsed.issues !== undefined || isDeepStrictEqual(snapshotOf(reparsed.value), snapshot))
    return { input, records };
  // Called only because it throws if a replay could not restore the output. The run then fails before its first step.
  withRecordedParts(snapshot.data, reparsed.value, []);
  return { input, records: [NEWER_FORMAT, ...records] };
}

/** The journal may have the hash of the failed run's input, which has lost the fields that the schema strips. */
async function isNewInput(
  schema: StandardSchemaV1,
  given: StoredValue,
  journal: readonly JournalRecord[],
): Promise<boolean> {
  const differs = (input: StoredValue): boolean => inputChanges(journal, input).at(-1) === true;
  return differs(given) && differs((await strippedInput(schema, given)) ?? given);
}

/**
 * Throws if the schema now adds another value than the snapshot has, at a place where the new input has none. Neither
 * value is safe to use: a random id must stay as recorded, but a value that is derived from the input must change.
 */
function requireSameDefaults(recorded: unknown, fresh: unknown, given: unknown, path: readonly PropertyKey[]): void {
  if (recorded === undefined || isDeepStrictEqual(recorded, fresh)) return;
  if (given === undefined) {
    throw new InputConflict(
      `the retry stopped before its first step: the parent has passed a new input, and the schema now adds another value for ${pathOf('input', path)}; let the parent pass that value`,
    );
  }
  for (const [name, part] of isPlainObject(fresh) || Array.isArray(fresh) ? Object.entries(fresh) : [])
    requireSameDefaults(Reflect.get(Object(recorded), name), part, Reflect.get(Object(given), name), [...path, name]);
}

/**
 * Returns why a run must not continue as new with the input `next`, if its schema would transform a value that may
 * already be transformed. That is so if the schema accepts its own output and changes it again, unless the next
 * function gets the value that this one got.
 */
export async function whyAmbiguous(
  schema: StandardSchemaV1,
  given: StoredValue,
  next: StoredValue,
): Promise<string | undefined> {
  const outputOf = async (input: unknown, stored: StoredValue): Promise<unknown> => {
    // A transform may throw for a value that it was not written for.
    const parsed = await parseInput(schema, input, stored).catch(() => undefined);
    return parsed === undefined || parsed.issues !== undefined ? undefined : snapshotOf(parsed.value).data;
  };
  const parse = (stored: StoredValue): Promise<unknown> => outputOf(decodeValue(stored.value, stored.types), stored);
  const once = await parse(next);
  const twice = once === undefined ? undefined : await outputOf(snapshotOf(once).data, next);
  if (twice === undefined || isDeepStrictEqual(once, twice)) return undefined;
  const path = changedPath({ once, twice, again: await parse(next), current: await parse(given) }, []);
  return (
    path &&
    `continueAsNew: the schema transforms ${pathOf('input', path)} each time that it parses it, so the value may be transformed twice; let the schema return the transformed value under another name, and pass the input as you would to submit`
  );
}

/** Finds a part that differs between `once` and `twice`, is not random (`again`), and is not the `current` value. */
function changedPath(
  outputs: Readonly<Record<'once' | 'twice' | 'again' | 'current', unknown>>,
  path: readonly PropertyKey[],
): readonly PropertyKey[] | undefined {
  const { once, twice, again, current } = outputs;
  if (isDeepStrictEqual(once, twice) || isDeepStrictEqual(once, current)) return undefined;
  if (!isPlainObject(once) && !Array.isArray(once)) return isDeepStrictEqual(once, again) ? path : undefined;
  for (const name of Object.keys(once)) {
    const at = (whole: unknown): unknown => Reflect.get(Object(whole), name);
    const parts = { once: at(once), twice: at(twice), again: at(again), current: at(current) };
    const found = changedPath(parts, [...path, name]);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Whether an issue comes from a check of the value, and not of its type. The fields are zod's, ArkType's and valibot's. */
function isRefinement(issue: object): boolean {
  const { code, kind } = issue as { readonly code?: string; readonly kind?: string };
  return ['custom', 'too_small', 'too_big', 'predicate'].includes(code ?? '') || kind === 'validation';
}

function recordsOf(text: string): JournalRecord[] {
  // The pattern counts code points, so no part ends within a surrogate pair.
  const parts = text.match(new RegExp(`.{1,${PART_LENGTH}}`, 'gsu')) ?? [UNCHANGED];
  return parts.map((value, index) => ({ type: 'value', key: `input ${index + 1}/${parts.length}`, value }));
}

/** Finds the latest snapshot that was written completely. */
function snapshotIn(journal: readonly JournalRecord[], raw: () => unknown): Snapshot | undefined {
  let partial = '';
  let text: string | undefined;
  for (const record of journal) {
    if (record.type !== 'value') continue;
    const [, part, count] = PART_KEY.exec(record.key) ?? [];
    if (part === undefined) continue;
    partial = (part === '1' ? '' : partial) + record.value;
    if (part === count) text = partial;
  }
  if (text === undefined) return undefined;
  if (text === UNCHANGED) return { data: raw(), isWhole: true };
  const { value, types } = decodeLine(text) as StoredValue;
  const { data, isWhole } = decodeValue(value, types) as Snapshot;
  return { data, isWhole };
}

/** Copies a value through the codec. Of a value that cannot be stored, it keeps the fields and elements that can. */
function snapshotOf(value: unknown, parents: readonly unknown[] = []): Snapshot {
  try {
    const stored = encodeValue(value, 'input', LIMITS.inputDepth - parents.length, {
      ...OUTPUT_LIMIT,
      notesUndefined: true,
    });
    const data = value === undefined ? undefined : decodeValue(stored.value, stored.types);
    const isWhole =
      isDeepStrictEqual(data, value) || isDeepStrictEqual(decodeValue(stored.value, stored.types, true), value);
    return { data, isWhole };
  } catch {
    if (parents.includes(value) || parents.length >= LIMITS.inputDepth) return { data: undefined, isWhole: false };
    const dataOf = (part: unknown): unknown => snapshotOf(part, [...parents, value]).data;
    if (Array.isArray(value)) return { data: value.map(dataOf), isWhole: false };
    const fields = isPlainObject(value) ? Object.entries(value).map(([name, part]) => [name, dataOf(part)]) : undefined;
    return { data: fields && Object.fromEntries(fields.filter(([, part]) => part !== undefined)), isWhole: false };
  }
}

/**
 * Replaces the parts of `fresh`, the output of this parse, that have a recorded value. Throws `PermanentFailure` for a
 * part that has changed and cannot be restored from its stored form, such as a class instance.
 */
function withRecordedParts(recorded: unknown, fresh: unknown, path: readonly PropertyKey[]): unknown {
  if (recorded === undefined || recorded === fresh) return fresh;
  if (Array.isArray(recorded) && Array.isArray(fresh))
    return recorded.map((part, index) => withRecordedParts(part, fresh[index], [...path, index]));
  if (isPlainObject(recorded) && isPlainObject(fresh)) {
    const names = new Set([...Object.keys(recorded), ...Object.keys(fresh)]);
    return Object.fromEntries(
      [...names].map((name) => [name, withRecordedParts(recorded[name], fresh[name], [...path, name])]),
    );
  }
  const { data, isWhole } = snapshotOf(fresh);
  if (isDeepStrictEqual(data, recorded)) return fresh;
  if (isWhole) return recorded;
  throw new PermanentFailure(
    `${pathOf('input', path)}: the schema creates a different class instance each time, which a replay cannot restore; let it return plain data`,
  );
}
