import { expect, test } from 'vitest';
import type { Ended } from './records.js';
import { retriedJournal } from './retried-journal.js';

test('in a journal of a released worker, a failure is repeated unless a later step has started', () => {
  const error = { name: 'Error', message: 'down' };
  const ended = (step: string, startedMs: number, atMs: number, outcome: object): Ended => ({
    type: 'ended',
    kind: 'step',
    step,
    startedMs,
    atMs,
    ...outcome,
  });
  const records = [
    ended('card', 1, 2, { error }),
    ended('invoice', 3, 4, { value: 1 }),
    ended('ship', 5, 6, { error }),
    ended('mail', 5, 7, { value: 1 }),
  ];
  const repeated = retriedJournal(records, 'order=a.1.0').flatMap((one) =>
    one.type === 'earlier' && one.outcome === undefined ? one.id : [],
  );
  expect(repeated).toEqual(['ship']);
  // Release 0.4.0 lists the handled failures, but only the times show which calls followed a failure.
  const stop = { type: 'stopped', atMs: 9, cause: 'failed', reason: '', handled: [1] } as const;
  const withMail = (startedMs: number) =>
    retriedJournal([...records, ended('mail#2', startedMs, 8, {}), stop], 'a.1.0');
  expect([withMail(5), withMail(7)]).toEqual([expect.any(Array), expect.stringContaining('the name "mail" again')]);
});
