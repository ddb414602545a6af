import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createCalendar } from '../../runtime/node/index.js';
import { readDefinitionsFile } from './definitions-file.js';
import { parseYamlText, toSourceNode } from '../parsing/yaml-text.js';

let directory: string;
beforeEach(() => (directory = mkdtempSync(join(tmpdir(), 'orrery-files-'))));
afterEach(() => rmSync(directory, { recursive: true, force: true }));

function errorsOf(text: string | Buffer): string {
  const file = join(directory, 'tasks.yaml');
  writeFileSync(file, text);
  try {
    readDefinitionsFile(file, createCalendar());
  } catch (error) {
    return (error as Error).message.replaceAll(`${directory}/`, '');
  }
  return '';
}

describe('a definitions file', () => {
  it('from the examples is valid', () => {
    const tasks = readDefinitionsFile('examples/tasks.yaml', createCalendar());
    expect(new Set(tasks.map(({ executor }) => executor.kind))).toEqual(new Set(['shell', 'function']));
    expect(new Set(tasks.map(({ schedule }) => schedule.kind))).toEqual(new Set(['now', 'delay', 'cron']));
  });

  it('may be JSON', () => {
    expect(errorsOf('{"version":1,"tasks":[{"id":"a","schedule":"now","run":{"shell":"true"}}]}')).toBe('');
  });

  it.each([
    ['broken YAML', 'version: 1\ntasks: [\n', /^tasks\.yaml:3:1: /],
    ['broken JSON', '{"version": 1, "tasks": [}', /^tasks\.yaml:1:\d+: /],
    ['unbounded nesting', '['.repeat(20_000), /^tasks\.yaml:1:\d+: is nested more than 64 levels deep; flatten it$/],
    ['bytes that are not text', Buffer.from([0x74, 0xff, 0xfe]), /^tasks\.yaml: not valid text/],
    [
      'a bare star',
      'tasks:\n  - schedule:\n      crontab: */5 * * * *\n',
      /^tasks\.yaml:3:16: a value that starts with \* needs quotes[^\n]*$/,
    ],
    [
      'a bare star in braces',
      'tasks: [{ schedule: { cron: * * * * * } }]',
      /^tasks\.yaml:1:29: a value that starts with \* needs quotes/,
    ],
    [
      'bare stars among other errors',
      'tasks:\n  - id: a\n    id: b\n    cron: */5 * * * *\n  - cron: * * * * *\n',
      /^tasks\.yaml:3:5: [^\n]*\ntasks\.yaml:4:11: a value that starts[^\n]*\ntasks\.yaml:5:11: a value that starts[^\n]*$/,
    ],
    [
      'a bare comma',
      'tasks: [{ schedule: { crontab: 0 8,20 * * * } }]',
      /unknown field "20 \* \* \*"; inside braces a comma ends the value/,
    ],
    ['an alias', 'version: 1\ntasks: &t []\nmore: *t\n', /^tasks\.yaml:3:7: more: an alias cannot be used/],
    ['a key that is not a string', 'version: 1\n7: x\n', /^tasks\.yaml:2:1: a key must be a string/],
    [
      'a duplicate key',
      'version: 1\nversion: 1\n',
      /^tasks\.yaml:2:1: the key "version" already appears on line 1; remove one/,
    ],
    [
      'bad indentation',
      'tasks:\n  - id: a\n     run: x\n',
      /^tasks\.yaml:2:9: .*; fields of the same map must start in the same column/,
    ],
    ['a tab', 'tasks:\n\t- id: a\n', /^tasks\.yaml:2:1: .*; use spaces/],
    [
      'several errors, all of which are reported',
      'version: 2\ntasks:\n  - id: "a b"\n    schedule: soon\n',
      /:1:10: version.*\n.*tasks\[0\]/s,
    ],
    [
      'an unknown time zone',
      'version: 1\ntasks:\n  - id: a\n    schedule: { cron: "* * * * *", timeZone: Mars }\n    run: { shell: x }\n',
      /^tasks\.yaml:4:\d+: tasks\[0\]\.schedule\.timeZone: unknown time zone "Mars"/,
    ],
    [
      'an unknown time zone and an invalid minute',
      'tasks: [{ id: a, schedule: { cron: "61 * * * *", timeZone: Mars }, run: { shell: x } }]',
      /schedule\.cron: cron expression "61.*\n.*schedule\.timeZone: unknown time zone/,
    ],
    [
      'dedupeFor on a schedule, where it has no effect',
      'tasks: [{ id: a, schedule: { every: 1s }, dedupeKey: k, dedupeFor: 10m, run: { shell: x } }]',
      /dedupeFor: applies to submissions, not to the ticks/,
    ],
  ])('is rejected for %s', (_, text, message) => {
    expect(errorsOf(text)).toMatch(message);
  });

  const taskOf = (run: string): string => `tasks:\n  - id: a\n    schedule: now\n    run: ${run}\n`;

  it.each([
    [
      'a tag on a string',
      '{ shell: !secret NAME }',
      /^tasks\.yaml:4:19: the tag !secret is not supported .*; remove it/,
    ],
    ['a tag on a map', '!env { shell: x }', /:4:10: the tag !env /],
    ['a tag on a key', '{ !x shell: x }', /:4:12: the tag !x /],
    ['a tag that does not fit', '{ function: f, input: !!int 5.5 }', /:4:32: the tag !!int /],
    ['a tag that changes the kind', '{ function: f, input: !!set { x } }', /the tag !!set is not supported/],
    [
      'merged fields',
      '{ function: f, input: { <<: { a: 1 } } }',
      /input: merge keys \(<<\) are not supported; write the fields out/,
    ],
    [
      'a leading zero',
      '{ function: f, input: { zip: 01234 } }',
      /input\.zip: 01234 would become 1234; put it in quotes/,
    ],
    [
      'a large integer',
      '{ function: f, input: [9007199254740993] }',
      /input\[0\]: 9007199254740993 would become 9007199254740992/,
    ],
    ['a large hexadecimal', '{ function: f, input: 0xFFFFFFFFFFFFFFFF }', /input: 0xFFFFFFFFFFFFFFFF is larger than/],
    ['too many digits', '{ function: f, input: 1768913364.476147350 }', /input: 1768913364\.476147350 would become/],
    ['a second document', '{ shell: x }\n---\ntasks: []', /^tasks\.yaml:5:1: a second document starts here/],
  ])('is rejected for %s, which YAML would misread', (_, run, message) => {
    expect(errorsOf(taskOf(run))).toMatch(message);
  });

  it('is rejected for an unknown directive', () => {
    expect(errorsOf(`%SECRET x\n---\n${taskOf('{ shell: x }')}`)).toMatch(/^tasks\.yaml:1:1: .*; remove this line/);
  });

  it('follows YAML 1.2', () => {
    const file = join(directory, 'tasks.yaml');
    const input = `{ text: [yes, NO, 1_000, 12:30, "01234", "<<", ! 5, !!str 5], number: [0.1, -3, 0x1f, 0o17, 1e3, +5, 0.50] }`;
    writeFileSync(file, taskOf(`{ function: f, input: ${input} }`));
    expect(readDefinitionsFile(file, createCalendar())[0]?.executor).toMatchObject({
      input: {
        text: ['yes', 'NO', '1_000', '12:30', '01234', '<<', '5', '5'],
        number: [0.1, -3, 31, 15, 1000, 5, 0.5],
      },
    });
  });

  it('is rejected if it is too large or missing', () => {
    expect(errorsOf(`# ${'x'.repeat(5 * 1024 * 1024)}\n`)).toMatch(/the limit is \d+/);
    expect(() => readDefinitionsFile(join(directory, 'no.yaml'), createCalendar())).toThrow(
      'no.yaml: there is no such file',
    );
  });
});

describe('a parsed document', () => {
  it('records the position of every node', () => {
    const node = toSourceNode(parseYamlText('f', 'a: 1\nb:\n  - x\n  - {c: }\n'));
    expect(node).toMatchObject({
      kind: 'map',
      entries: [
        { key: 'a', keyAt: { line: 1, column: 1 }, value: { kind: 'scalar', value: 1, at: { line: 1, column: 4 } } },
        {
          key: 'b',
          value: {
            kind: 'list',
            items: [
              { value: 'x', at: { line: 3, column: 5 } },
              { entries: [{ key: 'c', value: { kind: 'scalar', value: null } }], at: { line: 4, column: 5 } },
            ],
          },
        },
      ],
    });
  });
});
