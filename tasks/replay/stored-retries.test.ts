import { expect, test } from 'vitest';
import { readFailedRun } from '../../service/journal/failed-run.js';
import { NEWER_FORMAT, type Ended, type JournalRecord } from '../../service/journal/records.js';
import { cutOf, retriedJournal, type Cut } from '../../service/journal/retried-journal.js';
import type { DurableContext } from './context.js';
import { TestJournal } from './port.fixture.js';

const DOWN = { error: { name: 'Error', message: 'down' }, attempts: 5 };
const STOPPED = { type: 'stopped', atMs: 9, cause: 'failed', reason: '', handled: [] } as const;

function ended(step: string, startedMs: number, atMs: number, fields: Partial<Ended> = { value: step }): Ended {
  return { type: 'ended', kind: 'step', step, startedMs, atMs, ...fields };
}

function obstaclesOf({ effects }: Cut): string[] {
  return [...effects.keys().filter((id) => effects.get(id) !== undefined)];
}

/** Runs the steps from a prepared journal, one group after the other. Returns the keys of those that are called. */
async function keysOf(records: readonly JournalRecord[], ...groups: string[][]): Promise<string[]> {
  const keys: string[] = [];
  const body = async (run: DurableContext): Promise<void> => {
    for (const names of groups)
      await Promise.all(names.map((name) => run.step(name, ({ idempotencyKey }) => keys.push(idempotencyKey))));
  };
  expect(await new TestJournal().execute(body, { records })).toMatchObject({ type: 'returned' });
  return keys;
}

test.each([
  ['0.4.0', {}, {}],
  ['0.5.0', { isChecked: true }, { after: 'ship', late: { since: 3 } }],
] as const)('a retry that release %s has prepared goes on with its keys', async (_release, checked, late) => {
  const records: JournalRecord[] = [
    NEWER_FORMAT,
    { type: 'retried', runId: 'first', scope: 'first', turns: 4, ...checked },
    { type: 'earlier', id: 'reserve', kind: 'step', turn: 1, undone: 1 },
    { type: 'earlier', id: 'charge', kind: 'step', turn: 2, outcome: ended('charge', 2, 3) },
    { type: 'earlier', id: 'ship', kind: 'step' },
    { type: 'earlier', id: 'finally', kind: 'step', turn: 4, outcome: ended('finally', 5, 6), ...late },
  ];
  const keys = await keysOf(records, ['reserve'], ['charge'], ['ship'], ['finally']);
  expect(keys).toEqual(['first+reserve+2', 'first+ship', 'first+finally']);
});

test('a stored journal without origins keeps the keys of the steps that started before its failure', async () => {
  const records = [ended('charge', 1, 2), ended('ship', 3, 6, DOWN), ended('mail', 3, 7), STOPPED];
  const cut = cutOf(readFailedRun(records, true));
  expect(obstaclesOf(cut)).toEqual([]);
  expect(await keysOf(retriedJournal(records, 'a.1.0', cut, []), ['charge'], ['ship', 'mail'])).toEqual(['a.1.0+ship']);
});

test.each([
  ['succeeded', { value: 1 }, ['refund']],
  ['threw', DOWN, ['refund']],
  ['threw PermanentFailure once', { error: { name: 'PermanentFailure', message: '' }, attempts: 1 }, []],
  ['threw PermanentFailure later', { error: { name: 'PermanentFailure', message: '' }, attempts: 2 }, ['refund']],
])('in a stored journal, a later step that %s is judged by what it may have done', (_how, outcome, expected) => {
  const records = [ended('ship', 3, 6, DOWN), ended('refund', 6, 7, outcome), STOPPED];
  expect(obstaclesOf(cutOf(readFailedRun(records, true)))).toEqual(expected);
});
