import { expect, test } from 'vitest';
import { layoutOf } from './columns.js';

const accessOf = (label: string, startMs: number) => ({
  work: { kind: 'request', node: 'api', label, started: { atUs: startMs * 1000 } },
  touches: [],
});

function titles(secondStartMs: number): string[] {
  const trial = { operations: ['add', 'clean'], interruption: { kind: 'hold' } };
  const run = { trial, startMs: 0, spans: [{ startMs: 0 }, { startMs: secondStartMs }] };
  const { columns } = layoutOf(run, new Set(), [accessOf('POST /add', 2), accessOf('POST /clean', 7)]);
  return columns.map(({ title }) => title);
}

test('a column is named after the operation that had started when its request arrived', () => {
  expect(titles(5)).toEqual(['add: POST /add on api', 'clean: POST /clean on api']);
});

test('each request keeps its column if the hold met a poller, so that both operations started before either arrived', () => {
  expect(titles(1)).toEqual(['POST /add on api', 'POST /clean on api']);
});
