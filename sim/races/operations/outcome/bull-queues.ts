// Reduces the keys of a BullMQ queue to its jobs. Its counters, markers and events depend on the workers' timing, so only
// the name and data of each job are compared. For example, `bull:mail:7` becomes `bull:mail:job`, and `bull:mail:id` is dropped.
import type { Row } from '../../changes/change-log.js';

const DEFAULT_PREFIX = /^bull:[^:]+:/;

export function withoutQueueState(rows: readonly Row[]): readonly Row[] {
  // A queue with another prefix is known by its stream of events.
  const streams = rows.filter(
    ({ kind, name, value }) => kind === 'key' && name.endsWith(':events') && 'jobId' in (value as object),
  );
  const prefixes = [...new Set(streams.map(({ name }) => name.slice(0, -'events'.length)))];
  return rows.flatMap((row) => {
    const queue = prefixes.find((prefix) => row.name.startsWith(prefix)) ?? DEFAULT_PREFIX.exec(row.name)?.[0];
    if (queue === undefined) return [row];
    const { name = null, data = null, opts } = row.value as Record<string, unknown>;
    const isJob = opts !== undefined;
    return isJob ? [{ ...row, name: `${queue}job`, value: { name, data } }] : [];
  });
}
