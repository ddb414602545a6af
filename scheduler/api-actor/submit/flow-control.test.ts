import { expect, test } from 'vitest';
import type { RunRecord } from '../../model/run/records.js';
import type { TaskDefinition } from '../../model/task.js';
import { exampleRun, taskOf } from '../../single-node.fixture.js';
import { KEYS, lastPartOf } from '../../store/keys.js';
import { putInPlace } from '../../store/places.js';
import { WholeNode } from '../../whole-node.fixture.js';

const UNCLAIMED = { route: { labels: ['nobody-has-this'] } };

class Node extends WholeNode {
  /** Submits the task `a` with the submission id as its input. Returns the run id, or the reason for a rejection. */
  submit(submissionId: string, fields: Partial<TaskDefinition>): unknown {
    const executor = { kind: 'function', name: 'noop', input: submissionId } as const;
    const answer = this.request({ type: 'submit', submissionId, task: { ...taskOf('a'), executor, ...fields } });
    return answer?.type === 'accepted' ? answer.executionId : answer?.type === 'rejected' ? answer.reason : answer;
  }
  show(executionId: string): { execution: RunRecord; waitsFor?: string } {
    return this.request({ type: 'show', executionId }) as never;
  }
}

test('a debounced run is postponed up to its maximum wait, and a resent submission changes nothing', () => {
  const node = new Node();
  const submit = (id: string): unknown =>
    node.submit(id, { ...UNCLAIMED, debounceMs: 1_000, debounceMaxWaitMs: 1_500 });
  const stored = (): unknown => {
    const { task, createdMs, notBeforeMs } = node.show('a=1').execution;
    return [task.executor.kind === 'function' && task.executor.input, notBeforeMs - createdMs];
  };
  expect([submit('1'), stored()]).toEqual(['a=1', ['1', 1_000]]);
  node.passMs(800, 100);
  expect([...['2', '3', '2', '1'].map(submit), stored()]).toEqual(['a=1', 'a=1', 'a=1', 'a=1', ['3', 1_500]]);
  node.passMs(800, 100);
  expect([...['4', '5', '3'].map(submit), stored()]).toEqual(['a=4', 'a=4', 'a=1', ['3', 1_500]]);
  node.request({ type: 'cancel', executionId: 'a=4' });
  expect(submit('6')).toBe('a=6');
});

test('a debounced submission does not join a run that has started', () => {
  const node = new Node();
  node.submit('1', { debounceMs: 10 });
  node.passMs(200, 20);
  expect([node.show('a=1').execution.state, node.submit('2', { debounceMs: 10 })]).toEqual(['RUNNING', 'a=2']);
});

test('an ordered run goes behind one that a faster clock has written', () => {
  const node = new Node();
  const ahead = exampleRun('a=ahead', 'PENDING', 9e12);
  node.write(putInPlace({ ...ahead, task: { ...ahead.task, ...UNCLAIMED, orderKey: 'k' } }, 1, 0));
  for (const id of ['2', '1']) node.submit(id, { orderKey: 'k' });
  node.passMs(200, 20);
  expect(node.read(KEYS.queued).map(({ key }) => lastPartOf(key))).toEqual(['a=ahead', 'a=2', 'a=1']);
  node.request({ type: 'cancel', executionId: 'a=ahead' });
  node.passMs(200, 20);
  expect(['a=2', 'a=1'].map((id) => node.show(id))).toMatchObject([
    { execution: { state: 'RUNNING' } },
    { execution: { state: 'PENDING' }, waitsFor: 'a=2' },
  ]);
});

test('a cancelled run keeps its order key until its attempt has stopped', () => {
  const node = new Node({ abortGraceMs: 500 });
  for (const id of ['1', '2']) node.submit(id, { orderKey: 'k', timeoutMs: 60_000 });
  node.passMs(200, 20);
  node.request({ type: 'cancel', executionId: 'a=1' });
  const holderAfter = (ms: number): unknown => (node.passMs(ms, 20), node.read(KEYS.orderLocks)[0]?.value);
  expect([holderAfter(300), holderAfter(3_000)]).toEqual(['a=1', 'a=2']);
});

test('a quota that rejects a run does not block its order key or debounce key', () => {
  const node = new Node();
  const options = [{ orderKey: 'k' }, { debounceMs: 10 }].map((fields) => ({ id: 'acme:a', ...fields }));
  node.request({ type: 'set-quota', namespace: 'acme', quota: { open: 0 } });
  for (const fields of options) expect(node.submit('1', fields)).toContain('its quota allows 0');
  node.request({ type: 'set-quota', namespace: 'acme', quota: {} });
  expect(options.map((fields, index) => node.submit(String(index), fields))).toEqual(['acme:a=0', 'acme:a=1']);
});

test.each([
  ['orderKey', { orderKey: 'k' }],
  ['fairnessKey', { fairnessKey: 'k' }],
  ['debounce', { debounceMs: 10 }],
])('a cluster without a dispatcher refuses %s with the reason', (name, fields) => {
  expect(new Node({ assigns: false }).submit('1', fields)).toContain(`${name}: this field needs a dispatcher`);
});
