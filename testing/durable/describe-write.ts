import { isFormatMark, labelOf, type JournalRecord } from '../../service/journal/records.js';

/** Describes a journal write for a report, such as `the outcome of step "charge"`. */
export function describeWrite(records: readonly JournalRecord[]): string {
  const record = records.find((one) => 'step' in one) ?? records[0]!;
  const more = records.length > 1 ? ` and ${records.length - 1} more` : '';
  return describeRecord(record) + more;
}

export function describeRecord(record: JournalRecord): string {
  switch (record.type) {
    case 'started':
      return `the start of ${labelOf(record)}`;
    case 'retrying':
      return `failed attempt ${record.attempts} of ${labelOf(record)}`;
    case 'ended':
      return `the outcome of ${labelOf(record)}`;
    case 'stopped':
      return record.cause === 'cancelled' ? 'the cancellation' : 'the end of the function';
    case 'child-cancelled':
      return `the cancellation of child "${record.child}"`;
    case 'inbox-closed':
      return 'the closing of the inbox';
    case 'undo-resumed':
      return 'the retry of the compensation';
    case 'retried':
    case 'earlier':
      return 'the steps of the failed run';
    case 'patch':
      return isFormatMark(record) ? 'the format of the journal' : `patch "${record.name}"`;
    default:
      return record.key.startsWith('input') ? 'the parsed input' : `the value of run.${record.key.split(' ', 1)[0]}()`;
  }
}
