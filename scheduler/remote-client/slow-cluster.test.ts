import { expect, it } from 'vitest';
import type { WorkInput } from '../model/executors/work.js';
import type { WorkerResponse } from './protocol.js';
import { newRemoteWorker, type RemoteWorkerPort } from './state.js';
import { receiveResponse, wakeWorker } from './worker.js';

/** Runs one attempt for two minutes. After the first second, every response takes `latencyMs`. */
function runWith(latencyMs: number): { readonly cancelledMs: number | undefined; readonly epoch: number } {
  const responses: { atMs: number; id: number; response: WorkerResponse }[] = [];
  const start = { kind: 'start', work: { executionId: 'a=1', fencingToken: 7 } as WorkInput } as const;
  let nowMs = 0;
  let cancelledMs: number | undefined;
  const ignore = (): void => undefined;
  const port: RemoteWorkerPort = {
    nowMs: () => nowMs,
    random: () => 0,
    send(id, _address, request) {
      const respond = (response: WorkerResponse, delayMs = nowMs < 1_000 ? 0 : latencyMs): unknown =>
        responses.push({ atMs: nowMs + delayMs, id, response });
      if (request.type === 'heartbeat') respond({ type: 'renewed', isPolling: true });
      else if (request.type !== 'poll')
        respond({ type: 'session', session: '@w', epoch: Math.max(1, worker.epoch), member: 'n1', leaseMs: 15_000 });
      else if (nowMs === 0 && request.cursor === 0) respond({ type: 'commands', cursor: 1, commands: [start] });
      else respond({ type: 'commands', cursor: request.cursor, commands: [] }, request.waitMs);
    },
    cancelWork: () => void (cancelledMs = nowMs),
    ...{ abandon: ignore, setTimer: ignore, startWork: ignore, abortWork: ignore, emit: ignore },
  };
  const worker = newRemoteWorker({ name: 'w', addresses: 3, slots: 1, offer: {} }, 0);
  for (; nowMs < 120_000; nowMs += 100) {
    wakeWorker(port, worker);
    for (const { atMs, id, response } of responses) if (atMs === nowMs) receiveResponse(port, worker, id, response);
  }
  return { cancelledMs, epoch: worker.epoch };
}

it.each([3_100, 4_000, 5_500])(
  'a worker keeps its lease, and resumes only once, when responses take %i ms',
  (latencyMs) => {
    expect(runWith(latencyMs)).toEqual({ cancelledMs: undefined, epoch: 2 });
  },
);

it('a late response counts from when its heartbeat was sent', () => {
  expect(runWith(9_000).cancelledMs).toBe(5_000 + 15_000);
  expect(runWith(Infinity).cancelledMs).toBe(15_000);
});
