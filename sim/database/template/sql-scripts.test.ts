import { symlinkSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { writeProject } from '../../process/simulate.fixture.js';
import { scriptsAt } from './sql-scripts.js';

const SQL = "select 'é';";

function namesRun(names: string): string {
  const folder = writeProject(Object.fromEntries(names.split(' ').map((name) => [name, ''])));
  return scriptsAt(folder, new Set())
    .map(({ name }) => relative(folder, name))
    .join(' ');
}

function sqlOf(contents: Buffer | string): string {
  const file = join(writeProject({}), 'schema.sql');
  writeFileSync(file, contents);
  return scriptsAt(file, new Set())[0]!.sql;
}

it.each([
  ['0_claims.sql 1_add_cool_down.sql 2_sign_up.sql 3_post.undo.log.sql 10_last.SQL', 'meta/0_snapshot.json'],
  [
    '1_a.up.sql 2_b_up.sql 3_c.sql 4_add-up.sql 5.do.e.sql',
    '1_a.down.sql 2_b_down.sql 3_c_down.sql 4_drop-down.sql 5.undo.e.sql',
  ],
  ['20240110_1_orders.sql 20240110_2_users.sql', '20240110_2_users.md README.md index.ts meta/_journal.json'],
  ['up/1.sql', 'down/1.sql'],
  ['2024.01.10.a.sql 2024.01.11.b.sql', 'down/2024.01.11.b.sql'],
  ['schema.sql seed.sql', 'down.sql'],
  ['1_a/migration.sql 2_b/migration.sql 3_tables/1_orders.sql 3_tables/2_users.sql', '1_a/down.sql 2_b/Down/1.sql'],
  ['1_users.sql 2_index.sql apply/3_a_up.sql', 'rollback/1_users_down.sql 2_down.sql rollback/3_b_down.sql'],
  ['sqls/1-a-up.sql', '1-a.js sqls/1-a-down.sql'],
  ['V1__a.sql V1_1__b.sql V1.2__c.sql more/V2__d.sql V10__e.sql R__a.sql R__a_b.sql afterMigrate.sql', 'U1__a.sql'],
])('runs %s', (expected, others) => expect(namesRun(`${others} ${expected}`)).toBe(expected));

it.each([
  '1_a.sql 2_b.sql revert/2_b.sql',
  '1_a.sql undo/drop_a.sql',
  'mysql/1.sql postgres/1.sql',
  'V1__a.sql old/V1__a.sql',
  '1_a.sql 1_a.teardown.sql',
  '1_a.sql 1_a_rollback.sql',
  '1_a.sql 1_a_index.sql 1_a-revert.sql',
  '1.sql 1-revert.sql',
  '1_a/migration.sql 1_a/rollback.sql',
  'migration.sql rollback.sql',
  '1_a_forward.sql 1_a_rollback.sql',
  '01_create_a.sql 1_drop_a.sql',
  '1-a.sql 1.1_b.sql 1_undo_a.sql',
  '1_a/deploy.sql 1_a/revert.sql',
  '1_apply/a.sql 1_revert/a.sql',
  '20240110_add_orders.sql 20240110_add_users.sql',
])('refuses the ambiguous folder %s', (names) => {
  expect(() => namesRun(names)).toThrow(/cannot tell whether both .* run your migration tool with init: \{ command/);
});

it.each(['2.sql.gz', 'sqitch.plan', '2_grants.sh', '1_backfill.ts', '2_users/data.js', 'V2__Users.kt', '2-users.yaml'])(
  'does not silently skip %s',
  (name) => {
    expect(() => namesRun(`1.sql ${name}`)).toThrow(`${name} is not an SQL file; run your migration tool with init: {`);
  },
);

it('follows links to folders, but not in circles', () => {
  const folder = writeProject({ '1.sql': 'a' });
  symlinkSync(writeProject({ '2.sql': 'b' }), join(folder, 'shared'), 'junction');
  symlinkSync(folder, join(folder, 'self'), 'junction');
  expect(scriptsAt(folder, new Set()).map(({ sql }) => sql)).toEqual(['a', 'b']);
});

it.each([
  '-- Down migration is impossible.\nkept',
  '-- migrate:down\ndropped\n-- migrate:up\nkept',
  '-- Up\r\nkept\r\n-- Down\r\n-- a comment\r\ndropped',
  'kept\n-- Down Migration\ndropped',
])('drops only the down section of %j', (sql) => expect(sqlOf(sql).match(/kept|dropped/g)).toEqual(['kept']));

it.each([
  ['UTF-16LE', Buffer.from(`\uFEFF${SQL}`, 'utf16le')],
  ['UTF-16BE', Buffer.from(`\uFEFF${SQL}`, 'utf16le').swap16()],
])('decodes %s', (_name, bytes) => expect(sqlOf(bytes)).toBe(SQL));

it.each([
  ['NUL character', () => sqlOf(Buffer.from('select 1', 'utf16le'))],
  ['.sql is not valid text', () => sqlOf(Buffer.from(`SET client_encoding = 'LATIN1';${SQL}`, 'latin1'))],
  ['custom-format dump', () => sqlOf('PGDMP\x01\x0e\0')],
  ['tar-format dump', () => sqlOf('toc.dat\0\0')],
  ['directory-format dump', () => namesRun('toc.dat')],
  ['gzip', () => sqlOf(gzipSync(SQL))],
])('names the cause: %s', (cause, read) => expect(read).toThrow(cause));
