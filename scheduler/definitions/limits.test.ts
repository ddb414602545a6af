import { assert, expect, test } from 'vitest';
import { createCalendar } from '../../runtime/node/calendar.js';
import { findDefinitionFault } from './validate/validate-definition.js';
import { readJson } from '../task-files/json.js';
import { readDefinitions, type DefinitionsRead } from '../task-files/read-definitions.js';

const calendar = createCalendar();
const SHELL = { shell: 'true' };
const URL = 'http://h.example/';

const text = (length: number): string => 'x'.repeat(length);
const many = <Item>(length: number, item: (n: number) => Item): Item[] => Array.from({ length }, (_, n) => item(n));
const named = (count: number): object => Object.fromEntries(many(count, (n) => [`x-${n}`, 'v']));
const nested = (depth: number): unknown => (depth === 1 ? 0 : [nested(depth - 1)]);
const day = (n: number): string => new Date(Date.UTC(2030, 0, n + 1)).toISOString().slice(0, 10);
const running = (run: object): object => ({ run });
const stepping = (steps: readonly object[]): object => ({
  run: undefined,
  steps: steps.map((one) => ({ run: SHELL, ...one })),
});
const script = (fields: object): object => running({ script: { interpreter: 'js', source: 'x', ...fields } });
const call = (request: object): object => running({ grpc: { target: 'grpc://h.example:1', method: 'a.B/C', request } });

function read(tasks: readonly object[]): DefinitionsRead {
  const whole = tasks.map((task, n) => ({ id: `t${n}`, schedule: 'now', run: SHELL, ...task }));
  const json = readJson('tasks.json', JSON.stringify({ tasks: whole }));
  assert(json.ok);
  return readDefinitions('tasks.json', json.node, calendar);
}

/** The limits as documented in docs/scheduler/definitions.md and the pages that it links to. */
const STATED: readonly (readonly [what: string, limit: number, task: (size: number) => object])[] = [
  ['id', 64, (n) => ({ id: text(n) })],
  ['description', 1_000, (n) => ({ description: text(n) })],
  ['dedupeKey', 1024, (n) => ({ dedupeKey: text(n) })],
  ['timeout', 7, (n) => ({ timeout: `${n}d` })],
  ['lease', 60, (n) => ({ lease: `${n}m` })],
  ['maxAttempts', 100, (n) => ({ retry: { maxAttempts: n } })],
  ['except', 400, (n) => ({ schedule: { cron: '@daily', except: many(n, day) } })],
  ['attributes', 16, (n) => ({ attributes: named(n) })],
  ['shell', 16_384, (n) => running({ shell: text(n) })],
  ['function', 128, (n) => running({ function: text(n) })],
  ['input', 16, (n) => running({ function: 'f', input: nested(n) })],
  ['input', 4, (n) => running({ function: 'f', input: text(100_000 * n) })],
  ['url', 2_048, (n) => running({ http: { url: URL + text(n - URL.length) } })],
  ['headers', 50, (n) => running({ http: { url: URL, headers: named(n) } })],
  ['headers', 4_096, (n) => running({ http: { url: URL, headers: { a: text(n) } } })],
  ['body', 65_536, (n) => running({ http: { url: URL, body: text(n) } })],
  ['json', 32_767, (n) => running({ http: { url: URL, json: many(n, () => 0) } })],
  ['request', 65_536, (n) => call({ a: text(n - '{"a":""}'.length) })],
  ['source', 65_536, (n) => script({ source: text(n) })],
  ['args', 100, (n) => script({ args: many(n, String) })],
  ['args', 4_096, (n) => script({ args: [text(n)] })],
  ['steps', 100, (n) => stepping(many(n, (at) => ({ id: `s${at}` })))],
  ['forEach', 1_000, (n) => stepping([{ id: 'a', forEach: many(n, (at) => ({ shop: at })) }])],
  ['if', 20, (n) => stepping([{ id: 'a' }, { id: 'b', after: 'a', if: many(n, () => ({ step: 'a', exists: true })) }])],
  ['versions', 8, (n) => ({ rollout: { versions: many(n, (at) => ({ name: `v${at}`, run: SHELL, weight: 1 })) } })],
];

test.each(STATED)(
  '%s is accepted up to %i by the reader and the validator, and rejected beyond that',
  (what, limit, task) => {
    const within = read([task(limit)]);
    expect(within.faults).toEqual([]);
    expect(findDefinitionFault(within.tasks[0]!, calendar)).toBeUndefined();
    const [problem] = read([task(limit + 1)]).faults;
    expect(problem?.field).toContain(what);
  },
);

test('a file can have up to 10,000 tasks', () => {
  expect(read(many(10_000, () => ({}))).tasks).toHaveLength(10_000);
  expect(read(many(10_001, () => ({}))).faults).toMatchObject([{ field: 'tasks' }]);
});
