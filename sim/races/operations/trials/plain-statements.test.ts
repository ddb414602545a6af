import { expect, test } from 'vitest';
import { uncompared } from '../../changes/change-log.js';
import { PlainStatements } from './plain-statements.js';

const statement = (kind: string, name = 'items', shape = 'a') => ({ shape, touches: [{ kind, name, mode: 'write' }] });

test.each([
  ['a known write of a table', [], statement('table'), true],
  ['a new shape', [], statement('table', 'items', 'b'), false],
  ['a notification', [], statement('channel'), false],
  ['an unknown footprint', [], statement('anything'), false],
  ['a write of a catalog', [], statement('table', 'pg_catalog.pg_enum'), false],
  ['a shape that came with an uncompared write', [uncompared('pg_catalog')], statement('table'), false],
  ['a shape that came with a notification', [{ kind: 'message', name: 'NOTIFY a' }], statement('table'), false],
])('whether %s is plain', (_name, rows, access, expected) => {
  const plain = new PlainStatements();
  plain.learn([statement('table')], rows);
  expect(plain.includeAll([access])).toBe(expected);
});
