import { expect, test } from 'vitest';
import { MAIL, Member } from '../api-actor/member.fixture.js';
import { functionCall } from '../model/values/opaque.js';
import { inputKey, KEYS } from './keys.js';

const input = { text: 'needle'.padEnd(20_000, 'x') };
const executor = functionCall('noop', { value: input });
const delayed = { executor, schedule: { kind: 'delay', delayMs: 100 } };

function keysWithInput(member: Member): readonly string[] {
  return member
    .read('')
    .flatMap(({ key, value, modRevision }) =>
      JSON.stringify(value).includes('needle') ? `${key} ${modRevision}` : [],
    );
}

test('a large input is written once while its run waits, runs and ends', () => {
  const member = new Member(1);
  const steps = [() => member.send('a', delayed), () => member.passMs(200), () => member.endOldestWork()];
  expect(new Set(steps.flatMap((step) => (step(), keysWithInput(member)))).size).toBe(1);
  expect(member.ask('n1/scheduler', { type: 'show', executionId: 'mail=a' }).execution.task.executor).toEqual(executor);
});

test.each([
  ['a large one', 'other'.padEnd(20_000, 'x'), [inputKey('mail=a')]],
  ['a small one', 'other', []],
])('a debounced submission replaces a large input with %s', (_size, value, keys) => {
  const member = new Member(1);
  const debounced = { dedupeKey: 'k', debounceMs: 1_000 };
  const replacing = functionCall('noop', { value });
  member.send('a', { ...debounced, executor });
  member.passMs(100);
  member.send('b', { ...debounced, executor: replacing });
  member.passMs(100);
  expect(member.read(KEYS.inputs).map(({ key }) => key)).toEqual(keys);
  const { execution } = member.ask('n1/scheduler', { type: 'show', executionId: 'mail=a' });
  expect(execution.task.executor).toEqual(replacing);
});

test('a list of large inputs comes in pages of limited size', () => {
  const member = new Member(0);
  const large = functionCall('noop', { value: 'x'.repeat(440_000) });
  for (let n = 0; n < 25; n++) member.send(`s${n}`, { executor: large });
  const list = (query: object) => member.ask('n1/scheduler', { type: 'list', limit: 100, ...query });
  const countWhole = ({ open }) => open.filter(({ task }) => task.executor.input === large.input).length;
  const first = list({ state: 'PENDING' });
  expect([first, list({ state: 'PENDING', before: first.next })].map(countWhole)).toEqual([19, 6]);
  expect([list({}).open.length, countWhole(list({}))]).toEqual([25, 19]);
});

test('a run whose input is missing fails, and its handler is not called', () => {
  const member = new Member();
  member.send('a', delayed);
  member.write([{ kind: 'delete', key: inputKey('mail=a') }]);
  member.passMs(200);
  expect(member.running).toEqual([]);
  expect(member.ask('n1/scheduler', { type: 'show', executionId: 'mail=a' }).execution.state).toBe('FAILED');
});

test.each(['{', '{"__proto__":1}', '[1e999]', '[\n1]', '', '['.repeat(99) + ']'.repeat(99)])(
  'hand-written opaque text %j stays harmless',
  (value) => {
    const member = new Member();
    member.send('a', { executor: functionCall('noop', { value, types: ['json'] }) });
    member.endOldestWork();
    expect(member.ask('n1/scheduler', { type: 'list', limit: 1 }).done).toMatchObject([{ state: 'SUCCEEDED' }]);
  },
);

test('a submission cannot claim to have a detached input', () => {
  const member = new Member();
  const task = { ...MAIL, executor: functionCall('noop', { value: 1, types: ['detached'] }) };
  expect(member.ask('n1/scheduler', { type: 'submit', submissionId: 'a', task })).toMatchObject({ type: 'rejected' });
  expect(member.read(KEYS.openRuns)).toEqual([]);
});
