import { createHash } from 'node:crypto';
import { decodeValue } from '../values/decode.js';
import { encodeValue } from '../values/encode.js';
import type { JournalRecord, RecordedValue } from './records.js';

const INPUT_HASH = 'input hash';

/** Equal values have equal hashes, whether or not they are stored in the opaque form. */
export function valueHash({ value = null, types }: RecordedValue): string {
  const stored = encodeValue(decodeValue(value, types), 'value', Infinity, { bytesMax: Infinity });
  const json = JSON.stringify(stored, (_name, part: unknown) =>
    part instanceof Uint8Array ? Buffer.from(part).toString('base64') : part,
  );
  return createHash('sha256').update(json).digest('base64url').slice(0, 22);
}

/** Covers only the parts of a value that a loop can iterate over: its arrays, sets, maps and field names. */
export function itemsHash({ value = null, types }: RecordedValue): string {
  return valueHash(encodeValue(itemsIn(decodeValue(value, types)), 'value', Infinity, { bytesMax: Infinity }));
}

function itemsIn(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return null;
  if (Symbol.iterator in value) return value;
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, itemsIn(part)]));
}

/** Says which input the earlier records belong to. In a retry, a parent can pass another input to its child. */
export function inputRecord(input: RecordedValue): JournalRecord {
  return { type: 'value', key: INPUT_HASH, value: valueHash(input) };
}

/** For each `inputRecord` of the journal, whether it names another input. */
export function inputChanges(records: readonly JournalRecord[], input: RecordedValue): boolean[] {
  return records.flatMap((one) =>
    one.type === 'value' && one.key === INPUT_HASH ? one.value !== valueHash(input) : [],
  );
}
