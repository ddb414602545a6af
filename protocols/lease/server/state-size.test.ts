import { expect, it } from 'vitest';
import { execute, put, replicated, single } from '../replicated/stores.fixture.js';

it.each([single, replicated])('a $name reports that it is full, and still accepts the write', (kind) => {
  const node = kind.make({ maxStateBytes: 1 });
  execute(node, put('first', 'key'));
  expect(execute(node, put('second', 'key'))).toMatchObject({ isFull: true, outcome: { succeeded: true } });
});
