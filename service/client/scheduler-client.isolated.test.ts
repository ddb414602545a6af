import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Message } from '../../runtime/schema/data.js';
import type { ClientMessage } from '../../runtime/node/index.js';
import { REQUEST_TIMEOUT_MS } from './replies.js';
import { SchedulerClient } from './scheduler-client.js';
import { taskOf } from '../../scheduler/single-node.fixture.js';

let asked: Message[];
let answer: (questionId: number, message: ClientMessage) => void;
let client: SchedulerClient;

beforeEach(() => {
  vi.useFakeTimers();
  asked = [];
  client = new SchedulerClient({
    connect(answered) {
      answer = answered;
      return { address: 'n1.local/client-1', ask: (_path, message) => asked.push(message), close: () => undefined };
    },
  });
});
afterEach(() => void vi.useRealTimers());

const CANCEL = { type: 'cancel', executionId: 'x' } as const;
const cancelled = { type: 'cancelled', executionId: 'x' };
const unavailable = { type: 'scheduler-failed', error: 'unavailable', mayHaveHappened: false };

it('retries while the cluster is unavailable, and reports only the final result', async () => {
  const reply = client.ask(CANCEL);
  answer(1, unavailable);
  expect(client.waitingCount).toBe(1);
  vi.advanceTimersByTime(1000);
  expect(asked).toEqual([CANCEL, CANCEL]);
  answer(2, cancelled);
  expect(await reply).toEqual({ ok: true, result: cancelled });
  expect(client.waitingCount).toBe(0);
});

it('never retries a request that may have taken effect', async () => {
  const reply = client.ask(CANCEL);
  answer(1, { ...unavailable, mayHaveHappened: true });
  expect(await reply).toMatchObject({ ok: false, mayHaveHappened: true });
  expect(asked).toHaveLength(1);
});

it('times out on schedule, regardless of retries', async () => {
  const reply = client.ask(CANCEL);
  const startMs = performance.now();
  let gaveUpMs = Infinity;
  void reply.then(() => (gaveUpMs = performance.now()));
  while (gaveUpMs === Infinity) {
    answer(asked.length, unavailable);
    await vi.advanceTimersByTimeAsync(100);
  }
  expect(gaveUpMs - startMs).toBeLessThanOrEqual(REQUEST_TIMEOUT_MS);
  expect(await reply).toMatchObject({ ok: false, error: expect.stringContaining('unavailable') });
});

it.each([
  [CANCEL, true],
  [{ type: 'show', executionId: 'x' } as const, false],
])('reports whether an unanswered request may have taken effect: %o', async (request, mayHaveHappened) => {
  const silent = client.ask(request);
  vi.advanceTimersByTime(REQUEST_TIMEOUT_MS);
  expect(await silent).toMatchObject({ ok: false, error: expect.stringContaining('no response'), mayHaveHappened });
  const interrupted = client.ask(request);
  client.close();
  expect(await interrupted).toMatchObject({ ok: false, error: expect.stringContaining('closed'), mayHaveHappened });
  expect(await client.ask(request)).toMatchObject({ ok: false, mayHaveHappened: false });
  expect(asked).toHaveLength(2);
});

it('reports why the API actor did not accept the request', async () => {
  const reply = client.ask(CANCEL);
  answer(1, { type: 'dead-letter', reason: 'no-such-actor', to: 'n1/scheduler', detail: '' });
  expect(await reply).toMatchObject({ ok: false, error: expect.stringContaining('no-such-actor') });
});

it('times out each request separately, and leaves no timer behind', async () => {
  const endedMs: number[] = [];
  const startMs = performance.now();
  for (const pauseMs of [0, 130, 7_000]) {
    await vi.advanceTimersByTimeAsync(pauseMs);
    void client.ask(CANCEL).then(() => endedMs.push(performance.now() - startMs - REQUEST_TIMEOUT_MS));
  }
  await vi.advanceTimersByTimeAsync(REQUEST_TIMEOUT_MS);
  expect(endedMs).toEqual([0, 130, 7_130]);
  void client.ask(CANCEL);
  answer(asked.length, cancelled);
  expect(vi.getTimerCount()).toBe(0);
});

it('times out on schedule if the last retry gets no response', async () => {
  const ended = vi.fn();
  void client.ask(CANCEL).then(ended);
  await vi.advanceTimersByTimeAsync(REQUEST_TIMEOUT_MS - 410);
  answer(1, unavailable);
  await vi.advanceTimersByTimeAsync(410);
  expect(asked).toHaveLength(2);
  expect(ended).toHaveBeenCalledOnce();
});

it.each([REQUEST_TIMEOUT_MS, 3_600_000])('does not time out because the process was stalled for %i ms', async (ms) => {
  const reply = client.ask(CANCEL);
  const now = performance.now.bind(performance);
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + ms);
  vi.advanceTimersByTime(5_000);
  clock.mockRestore();
  answer(1, cancelled);
  expect(await reply).toEqual({ ok: true, result: cancelled });
});

const submit = (submissionId: string, name = 'mail') =>
  client.ask({
    type: 'submit',
    submissionId,
    task: { ...taskOf('mail'), executor: { kind: 'function', name, input: submissionId } },
  });

it('sends consecutive submissions of one task as one request, and keeps the order of requests', () => {
  for (const [id, name] of [['1'], ['2'], ['3', 'other']]) void submit(id!, name);
  void client.ask(CANCEL);
  expect(asked).toMatchObject([{ runs: [{ input: '1' }, { input: '2' }] }, { runs: [{ input: '3' }] }, CANCEL]);
});

it('gives each submission of a batch its own response, and retries only the unavailable ones', async () => {
  const replies = ['1', '2', '3', '4'].map((id) => submit(id));
  await vi.advanceTimersByTimeAsync(0);
  const rejected = { type: 'rejected', submissionId: '2', reason: 'too large' };
  const others = [rejected, unavailable, unavailable].map((one, n) => ({ index: n + 1, answer: one }));
  answer(1, { type: 'submitted-many', others });
  expect(await replies[0]).toMatchObject({ result: { type: 'accepted', executionId: 'mail=1', isDuplicate: false } });
  expect(await replies[1]).toEqual({ ok: true, result: rejected });
  vi.advanceTimersByTime(1000);
  expect(asked.slice(1)).toMatchObject([{ submissionId: '3' }, { submissionId: '4' }]);
});

it('sends the submissions of a refused batch separately', async () => {
  for (const id of ['1', '2']) void submit(id);
  await vi.advanceTimersByTimeAsync(0);
  answer(1, { type: 'dead-letter', reason: 'invalid-message', detail: '' } as ClientMessage);
  expect(asked.slice(1)).toMatchObject([{ submissionId: '1' }, { submissionId: '2' }]);
});

it('during an outage, a new request is not sent, and a write in flight may have happened', async () => {
  const [outage, findOutage] = ['no majority', vi.fn()];
  const connect = () => ({ ask: (_path, message) => asked.push(message), close: () => undefined });
  const isolated = new SchedulerClient({ connect }, findOutage);
  const inFlight = isolated.ask(CANCEL);
  findOutage.mockReturnValue(outage);
  expect(await isolated.ask(CANCEL)).toEqual({ ok: false, error: outage, mayHaveHappened: false });
  await vi.advanceTimersByTimeAsync(REQUEST_TIMEOUT_MS / 2);
  expect([await inFlight, asked]).toEqual([{ ok: false, error: outage, mayHaveHappened: true }, [CANCEL]]);
});

it.each([true, false])('an invalid request is a refusal only if it had no effect: %s', async (mayHaveHappened) => {
  const reply = client.ask(CANCEL);
  answer(1, { type: 'watch-events' });
  answer(1, { type: 'scheduler-failed', error: 'invalid', mayHaveHappened });
  const { refusal, ...failure } = await reply;
  expect([failure, refusal]).toMatchObject([{ mayHaveHappened }, mayHaveHappened ? undefined : 'invalid']);
});
