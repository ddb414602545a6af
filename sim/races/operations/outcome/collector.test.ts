import { expect, test } from 'vitest';
import { Collector } from './collector.js';

/** The sorted rows of requests such as `PUT /a 1`. */
function rowsOf(requests: string): string[] {
  const collector = new Collector({ nodes: [], epochMs: 0 });
  for (const [method, url, body = ''] of requests.split(', ').map((request) => request.split(' '))) {
    const observation = { type: 'sink-request', method, url, body, isForm: false, idempotencyKey: '' };
    collector.observe({ node: 'crm', observation, atUs: 0 });
  }
  return collector.outcome.rows.map((row) => JSON.stringify(row)).sort();
}

test.each([
  ['PUT /a 1, PUT /a 2', 'PUT /a 2, PUT /a 1', false],
  ['PUT /a 1, DELETE /a', 'DELETE /a, PUT /a 1', false],
  ['PUT /a 1, PUT /a 2, PUT /a 1', 'PUT /a 2, PUT /a 1', true],
  ['PUT /a 1, PUT /a 1', 'PUT /a 1', true],
  ['PUT /a 1, PUT /b 2', 'PUT /b 2, PUT /a 1', true],
  ['POST /a 1, POST /a 2', 'POST /a 2, POST /a 1', true],
])('%s has the outcome of %s: %s', (first, second, isSame) => {
  expect(rowsOf(first).join() === rowsOf(second).join()).toBe(isSame);
});
