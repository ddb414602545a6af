import { expect, test } from 'vitest';
import { bodyOf } from './sql-routines.js';

test.each([
  ['new', false],
  ['null', false],
  ['old', true],
  ['saved', true],
  ['coalesce(old, new)', true],
])('a trigger that returns %s may replace the row: %s', (returned, expected) => {
  const definition = `create function f() returns trigger language plpgsql
    as $$ declare saved record; begin return ${returned}; end $$`;
  expect(bodyOf({ language: 'plpgsql', definition })?.returnsOther).toBe(expected);
});
