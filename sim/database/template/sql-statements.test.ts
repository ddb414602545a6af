import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { splitStatements } from './sql-statements.js';

const STATEMENTS = [
  `select 'a;''b\\', "c;""d"`,
  `select E'\\';', date'\\'`,
  'do $Body$ begin perform $$;$$; end $Body$',
  'prepare a$b$ as select $1, $2',
  "select 1 /* ; /* ' */ ; */ -- ;'\n + 1",
  'create rule r as on insert to t do (select 1; select 2)',
  'create function f() returns int begin atomic select case when true then 1 end; end',
  'begin',
  'end',
];

it('splits a script only between its statements', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.constantFrom(...STATEMENTS)),
      fc.constantFrom(';', ';;\n', "; -- it's\r\n"),
      (statements, separator) => {
        expect([...splitStatements(statements.join(separator))].map(({ text }) => text)).toEqual(statements);
      },
    ),
  );
});

it.each(['', "1\t';\n2\t\\N\n"])('passes on the data %j of COPY', (copyData) => {
  expect([...splitStatements(`COPY t FROM stdin;\n${copyData}\\.\nselect 1`)]).toMatchObject([
    { copyData },
    { text: 'select 1' },
  ]);
});
