import { expect, test } from 'vitest';
import { taskOf } from '../../single-node.fixture.js';
import { KEYS, lastPartOf } from '../../store/keys.js';
import { WholeNode } from '../../whole-node.fixture.js';

test('a key deduplicates submissions until it expires, and is deleted once its run has ended too', () => {
  const node = new WholeNode();
  const submit = (submissionId: string, dedupeKey = 'k', dedupeForMs = 5_000): string => {
    const task = { ...taskOf('a', { kind: 'delay', delayMs: 3_600_000 }), dedupeKey, dedupeForMs };
    const answer = node.request({ type: 'submit', submissionId, task });
    return answer?.type === 'accepted'
      ? `${answer.executionId}${answer.isDuplicate ? ' again' : ''}`
      : JSON.stringify(answer);
  };
  expect([submit('1'), submit('other', 'long', 3_600_000)]).toEqual(['a=1', 'a=other']);
  node.passMs(4_500, 100);
  expect(submit('2')).toBe('a=1 again');
  node.passMs(600, 100);
  expect(['2', '3', '4', '1'].map((id) => submit(id))).toEqual(['a=1 again', 'a=3', 'a=3 again', 'a=1 again']);
  node.request({ type: 'cancel', executionId: 'a=3' });
  node.passMs(250_000, 200);
  expect(node.read(KEYS.expiringKeys).map(({ key }) => lastPartOf(key))).toEqual(['a~long']);
});

test('a dedupeWhileOpen key survives retention, and is deleted after its run has finished', () => {
  const node = new WholeNode();
  const submit = (submissionId: string): unknown => {
    const waiting = { route: { labels: ['nobody-has-this'] }, dedupeKey: 'k', dedupeWhileOpen: true };
    const answer = node.request({
      type: 'submit',
      submissionId,
      task: { ...taskOf('a', { kind: 'now' }), ...waiting },
    });
    return answer?.type === 'accepted' ? answer.executionId : answer;
  };
  expect(submit('1')).toBe('a=1');
  node.passMs(130_000, 200);
  expect(submit('2')).toBe('a=1');
  node.request({ type: 'cancel', executionId: 'a=1' });
  expect(['2', '3', '4'].map(submit)).toEqual(['a=1', 'a=3', 'a=3']);
  node.request({ type: 'cancel', executionId: 'a=3' });
  node.passMs(250_000, 200);
  expect(node.read(KEYS.expiringKeys)).toEqual([]);
});
