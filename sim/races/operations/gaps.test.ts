import { expect, test } from 'vitest';
import { AccessRecorder } from '../access/recorder.js';
import { Baseline } from './baseline.js';
import { fileGaps, uncomparedGaps } from './gaps.js';

test('a connection that carries more than 256 MiB is a gap', { tags: 'long' }, async () => {
  const socket = { type: 'process-socket', connection: 'api:32768->db:5432', side: 'client' };
  const write = (length: number) => ({ ...socket, event: 'write', bytes: new Uint8Array(length) });
  const observations = [{ ...socket, event: 'connect' }, write(256 * 1024 * 1024), write(1)];
  const records = observations.map((observation) => ({ node: 'api', actor: 'process', observation, atUs: 0 }));
  const { sessions } = new AccessRecorder(new Set(['db'])).take(records, () => ({ touches: [] }));

  const trial = { operations: ['send'], startsTogether: true };
  const run = { trial, sessions, rows: [], results: [], uncompared: [], accesses: [] };
  const baseline = new Baseline({ run: async () => run }, [], () => {});
  await baseline.run(trial, 'used');
  expect(uncomparedGaps(baseline).flatMap(({ entries }) => entries)).toEqual(['db (over 256 MiB)']);
});

test('a long line of a file is cut where it differs', () => {
  const [extra, missing] = ['700', '500'].map((cents) => [`${'word '.repeat(100)}paid ${cents}`]);
  const wrong = new Map([['api:log', { check: 'a + a', trial: { operations: ['a', 'a'] }, extra, missing }]]);
  expect(fileGaps({ files: { wrong } })[0].details.join()).toMatch(/paid 700.*paid 500/);
});
