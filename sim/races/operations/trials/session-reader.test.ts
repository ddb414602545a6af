import { expect, test } from 'vitest';
import type { SessionValue } from '../../changes/change-log.js';
import { SessionReader } from './session-reader.js';

const connection = 'api:32768->db:5432';
const ROLE = [{ name: 'SET role', value: 'clerk' }];
const LOG = {
  accesses: [{ connection, session: 's', database: 'db', sessionChanges: [{ kind: 'set', name: 'SET role' }] }],
  sessions: [{ id: 's' }],
};

/** Reads one session, which is busy for `busyMs`. An earlier connection of that name may have reported `stale` as it closed. */
function read(busyMs: number, stale?: readonly SessionValue[]) {
  let nowMs = 0;
  const run = { runUntil: (isDone: () => boolean, ms: number) => isDone() || void (nowMs += ms) };
  const report = (values: readonly SessionValue[]) => reader.note({ type: 'database-session', connection, values });
  const reader = new SessionReader(run, () => nowMs >= busyMs && report(ROLE), new Set());
  if (stale !== undefined) report(stale);
  const { byConnection, uncompared } = reader.read(LOG, 10_000);
  return { values: byConnection.get(connection), uncompared };
}

test('waits for a busy connection', () => {
  expect(read(5_000)).toEqual({ values: ROLE, uncompared: [] });
});

test('names a connection that stays busy', () => {
  expect(read(Infinity)).toEqual({ values: undefined, uncompared: ['db (busy connection)'] });
});

test('ignores the report of a closed connection that had the same name', () => {
  expect(read(0, []).values).toEqual(ROLE);
});
