import type { KeyValue, Operation, OperationResult } from '../../../protocols/coordinator/index.js';
import { packedText, plainSizeBytes } from '../../../protocols/store/index.js';
import { orUndefined } from '../../../runtime/assert.js';
import type { Plain } from '../../../runtime/schema/data.js';
import type { RunRecord } from '../../model/run/records.js';
import { roomType } from '../../model/run/room.js';
import { stepRunType } from '../../model/workflow/steps.js';
import { endOfUpdates, isUpdateKey, KEYS, lastPartOf, openKey, updateKey } from '../keys.js';
import { foundIn, put } from '../operations.js';
import { decodePlaced, type StoredPlaced } from '../places.js';
import { editsBetween, withEdit, type Edit } from './edits.js';

/*
 * A running workflow is stored as a record and a chain of small updates, so that a step does not rewrite the definition
 * and the other steps (decision 0165). An update's key holds the revision of the record or update before it. So a reader
 * cannot apply an update to the wrong record, and a reader that misses one has a revision that fails every comparison.
 */

/** A record with its updates is no larger than the largest record, so readers can size their requests as for any run. */
const TOTAL_BYTES = 1_000_000;
/** What an entry costs besides its key and value. */
const ENTRY_BYTES = 64;
/** Decoding makes JSON at most this many times larger. The worst case is a list of digits. */
const DECODED_FACTOR = 2.25;

/** A running workflow, with the updates that have been read so far. */
export interface Updated {
  /** Its revision is that of the last update. */
  readonly placed: StoredPlaced;
  /** The size of the further updates that may be stored before the record is rewritten. */
  readonly bytesLeft: number;
}

/** Decodes the record of a running workflow, without its updates. */
export function beforeUpdates(record: KeyValue): Updated | undefined {
  const placed = decodePlaced(record);
  if (placed === undefined) return undefined;
  const bytes = plainSizeBytes(record.value);
  // Any writer may store the updated run as a record, but only the conductor can shorten one that is too large.
  const growthBytes = TOTAL_BYTES - plainSizeBytes(placed.value.execution);
  return { placed, bytesLeft: Math.min(bytes, TOTAL_BYTES - bytes, Math.floor(growthBytes / DECODED_FACTOR)) };
}

/** Applies the updates among `entries` that follow `known`. Returns undefined if one of them is damaged. */
export function withUpdates(known: Updated, entries: ReadonlyMap<string, KeyValue>): Updated | undefined {
  let { bytesLeft } = known;
  let { revision, value } = known.placed;
  const { execution: before } = value;
  for (;;) {
    const update = entries.get(updateKey(before.executionId, revision));
    if (update === undefined || update.modRevision <= revision) break;
    const execution = orUndefined(() => edited(value.execution, JSON.parse(update.value as string) as readonly Edit[]));
    if (execution === undefined) return undefined;
    [value, revision] = [{ ...value, execution }, update.modRevision];
    bytesLeft -= bytesOfUpdate(update.key, update.value);
  }
  if (revision === known.placed.revision) return known;
  return isValid(before, value.execution) ? { placed: { value, revision }, bytesLeft } : undefined;
}

function edited(run: RunRecord, edits: readonly Edit[]): RunRecord | undefined {
  return edits.every(isUpdatable) ? (edits.reduce<Plain | undefined>(withEdit, run) as RunRecord) : undefined;
}

/** Any other change rewrites the record, so a reader that needs no steps can ignore the updates. */
function isUpdatable([[field]]: Edit): boolean {
  return field === 'steps' || field === 'room';
}

function isValid(before: RunRecord, { steps, room }: RunRecord): boolean {
  if (!Array.isArray(steps) || (room !== undefined && roomType.check(room, 'room') !== undefined)) return false;
  return steps.every((step, index) => step === before.steps?.[index] || stepRunType.check(step, 'step') === undefined);
}

function bytesOfUpdate(key: string, value: Plain): number {
  return ENTRY_BYTES + plainSizeBytes(key) + plainSizeBytes(value);
}

/** The writes that store `after` as an update. Undefined if the record must be rewritten instead. */
export function putUpdate({ placed, bytesLeft }: Updated, after: RunRecord): readonly Operation[] | undefined {
  const edits = editsBetween(placed.value.execution, after);
  const text = edits.every(isUpdatable) ? packedText(edits, bytesLeft) : undefined;
  const key = updateKey(after.executionId, placed.revision);
  if (text === undefined || bytesOfUpdate(key, text) > bytesLeft) return undefined;
  return [put(key, text), put(openKey(after.executionId), KEYS.runs)];
}

/** Reads the run at a place. `placedIn` takes the result. */
export function readPlace(place: string): Operation {
  if (!place.startsWith(KEYS.runs)) return { kind: 'get', key: place };
  return { kind: 'range', prefix: place, end: endOfUpdates(place), limit: 0 };
}

/** The entry that `readPlace` has found, as if its last update had rewritten it. */
export function placedIn(result: OperationResult): KeyValue | undefined {
  return result.kind === 'range' ? mergedEntries(result.found)[0] : foundIn(result);
}

/** Merges each record among `entries` with its updates. A record with a damaged update gets a value that is no run. */
export function mergedEntries(entries: readonly KeyValue[]): readonly KeyValue[] {
  const updates = new Map(entries.filter(({ key }) => isUpdateKey(key)).map((entry) => [entry.key, entry]));
  if (updates.size === 0) return entries;
  return entries
    .filter(({ key }) => !updates.has(key))
    .map((record) => {
      if (!updates.has(updateKey(lastPartOf(record.key), record.modRevision)) || !record.key.startsWith(KEYS.runs))
        return record;
      const known = beforeUpdates(record);
      const placed = known && withUpdates(known, updates)?.placed;
      return { ...record, value: placed?.value ?? null, modRevision: placed?.revision ?? record.modRevision };
    });
}
