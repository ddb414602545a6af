import { expect, test } from 'vitest';
import { AcceptList } from './accept-list.js';
import { Collector } from './collector.js';
import { Comparison } from './comparison.js';
import { Noise } from './noise.js';

/** The digest of requests such as `PUT /a 1`. */
function digestOf(requests: string): string {
  const collector = new Collector({ nodes: [], epochMs: 0 });
  for (const [method, url, body = ''] of requests.split(', ').map((request) => request.split(' '))) {
    const observation = { type: 'sink-request', method, url, body, isForm: false, idempotencyKey: '', headers: {} };
    collector.observe({ node: 'crm', actor: 'process', observation, atUs: 0 });
  }
  return new Comparison(new Noise(), new AcceptList([])).digest(collector.outcome.rows);
}

test.each([
  ['PUT /a 1, PUT /a 2', 'PUT /a 2, PUT /a 1', false],
  ['PUT /a 1, DELETE /a', 'DELETE /a, PUT /a 1', false],
  ['PUT /a 1, PUT /a 2, PUT /a 1', 'PUT /a 2, PUT /a 1', true],
  ['PUT /a 1, PUT /a 1', 'PUT /a 1', true],
  ['PUT /a 1, PUT /b 2', 'PUT /b 2, PUT /a 1', true],
  ['POST /a?n=1 {"n":0}', 'POST /a?n=2 {"n":0}', false],
  ['POST /a {"n":9007199254740993}', 'POST /a {"n":9007199254740992}', false],
  ['POST /a 1, POST /a 2', 'POST /a 2, POST /a 1', true],
])('%s has the outcome of %s: %s', (first, second, isSame) => {
  expect(digestOf(first) === digestOf(second)).toBe(isSame);
});
