import { createHash } from 'node:crypto';
import { decodeValue } from '../values/decode.js';
import { encodeValue } from '../values/encode.js';
import type { JournalRecord, RecordedValue } from './records.js';

const INPUT_HASH = 'input hash';

/** Equal values have equal hashes, whether or not they are stored in the opaque form. */
function valueHash({ value = null, types }: RecordedValue): string {
  const stored = encodeValue(decodeValue(value, types), 'value', Infinity, { bytesMax: Infinity });
  const json = JSON.stringify(stored, (_name, part: unknown) =>
    part instanceof Uint8Array ? Buffer.from(part).toString('base64') : part,
  );
  return createHash('sha256').update(json).digest('base64url').slice(0, 22);
}

/** Says which input the earlier records belong to. After a deploy, a parent can pass another one to its child. */
export function inputRecord(input: RecordedValue): JournalRecord {
  return { type: 'value', key: INPUT_HASH, value: valueHash(input) };
}

/** For each `inputRecord` of the journal, whether it names another input. */
export function inputChanges(records: readonly JournalRecord[], input: RecordedValue): boolean[] {
  return records.flatMap((one) =>
    one.type === 'value' && one.key === INPUT_HASH ? one.value !== valueHash(input) : [],
  );
}
