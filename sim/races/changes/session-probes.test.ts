import { expect, test } from 'vitest';
import { message } from '../../database/engines/postgres-client.js';
import { SessionProbes } from './session-probes.js';

const frame = (type: string, body = '') => message(type, Buffer.from(body)).toString('latin1');
const READY = frame('Z', 'I');

function probe(sessions: readonly object[]) {
  const reports: object[] = [];
  const probes = new SessionProbes('postgres', (report) => reports.push(report));
  probes.start({ probe: ['api'], settings: [] }, sessions);
  return { probes, reports };
}

test('the client gets the reply to a statement that it had pipelined before the probe', () => {
  const session = { label: 'api', isIdle: true };
  const { probes, reports } = probe([session]);
  const pipelined = frame('C', 'UPDATE 1\0') + READY;
  expect(probes.forClient(session, pipelined)).toBe(pipelined);
  expect(reports).toEqual([]);
  expect(probes.forClient(session, frame('3') + frame('1') + frame('2') + READY)).toBe('');
  expect(reports).toHaveLength(1);
});

test('a connection that is gone has no state, and is not taken for busy', () => {
  expect(probe([]).reports).toEqual([{ type: 'database-session', connection: 'api', values: [] }]);
});
