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
});
