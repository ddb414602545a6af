import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { MAX_BATCH_LINES } from '../../control/wire.js';
import { grantRoles, ServedNode, tokenOf } from '../served-node.fixture.js';
import { linesOf, openLines, postLines, taskOf } from '../../../tasks/remote/line-client.fixture.js';

const node = new ServedNode();
const PRODUCER = tokenOf('producer');
const LATER = { schedule: { kind: 'delay', delayMs: 3_600_000 } };
const COUNTED = { type: 'succeeded', result: { shops: ['Wien', null], sold: 2.5, isOpen: false } };

beforeAll(() => node.start({ maxSessions: 4 }));
afterAll(() => node.remove());

const post = (requests: readonly object[], token = PRODUCER) => postLines(node.url(), token, requests);
const submit = (task: object, submissionId = 's') => ({ verb: 'submit', submissionId, task });
const result = (executionId: string) => ({ verb: 'result', executionId });

it('a batch reports each request separately, and repeating it creates no second run', async () => {
  const batch = [submit(taskOf('batch')), submit({ id: 'no-task' }), { verb: 'cancel', executionId: 'batch=s' }];
  for (const isDuplicate of [false, true]) {
    expect(await post(batch)).toMatchObject([
      { ok: true, result: { type: 'accepted', executionId: 'batch=s', isDuplicate } },
      { ok: false, refusal: 'invalid', mayHaveHappened: false },
      { ok: false, refusal: 'forbidden', error: expect.stringContaining('needs the role operator') },
    ]);
  }
});

it('reports the results of successful, failed and unknown runs', async () => {
  await post([submit(taskOf('good')), submit(taskOf('bad', 'fail'))]);
  expect(await post(['good=s', 'bad=s', 'unknown=s'].map(result))).toMatchObject([
    { result: COUNTED },
    { result: { type: 'shown', execution: { state: 'FAILED' } } },
    { result: { type: 'shown', execution: null } },
  ]);
});

it('holds a result until the run ends, and answers the other requests of its batch', async () => {
  await post([submit(taskOf('held', 'count', LATER))]);
  const held = await openLines(node.url(), PRODUCER, [result('held=s'), { verb: 'show', executionId: 'held=s' }]);
  await post([{ verb: 'cancel', executionId: 'held=s' }], tokenOf('operator'));
  expect(await linesOf(held)).toMatchObject([{ result: { execution: { state: 'CANCELLED' } } }, { ok: true }]);
});

it('delivers every result when more requests are sent than may be in flight', async () => {
  const ids = Array.from({ length: 1_500 }, (_, n) => `n${n}`);
  await post(ids.map((id) => submit(taskOf('many'), id)));
  const results = await post(ids.map((id) => result(`many=${id}`)));
  expect(results.map((line) => line['result'])).toEqual(ids.map(() => COUNTED));
  const audited = () =>
    node.logged
      .map(({ about }) => about as Record<string, string> | undefined)
      .reduce((sum, about) => sum + (about?.['task'] === 'many' ? Number(about['count']) : 0), 0);
  await expect.poll(audited, { timeout: 30_000 }).toBe(ids.length);
});

it('carries bytes in both directions', async () => {
  const input = { file: Uint8Array.of(0, 255), text: 'AP8=' };
  await post([submit(taskOf('bytes', 'count', { executor: { kind: 'function', name: 'count', input } }))]);
  const [shown] = await post([{ verb: 'show', executionId: 'bytes=s' }]);
  expect(shown).toHaveProperty('result.execution.task.executor.input', input);
});

it('refuses a batch with too many lines', async () => {
  await expect(post(Array(MAX_BATCH_LINES + 1).fill({ verb: 'hello' }))).rejects.toThrow(/^413 .*send fewer/);
});

it('one token cannot take more than half of the streams, and revoking it ends them', async () => {
  await post([submit(taskOf('revoked', 'count', LATER))]);
  const held = await Promise.all(
    Array.from({ length: 8 }, () => openLines(node.url(), PRODUCER, [result('revoked=s')])),
  );
  await expect(post([{ verb: 'hello' }])).rejects.toThrow(/^429 /);
  grantRoles(node.file('tokens.json'), ['reader']);
  onTestFinished(() => grantRoles(node.file('tokens.json')));
  for (const response of held) expect(await linesOf(response)).toMatchObject([{ id: null, refusal: 'unauthorized' }]);
  expect(await post([{ verb: 'hello' }], tokenOf('reader'))).toMatchObject([{ result: { role: 'reader' } }]);
});
