import { expect, it } from 'vitest';
import type { WorkerRequest } from './protocol.js';
import { sendReport } from './requests.js';
import { newRemoteWorker, type RemoteWorkerPort } from './state.js';
import { receiveResponse, wakeWorker } from './worker.js';

/** For a minute, only `open` gets a response, and `resume` after `resumeMs`. Returns when the resumes had a heartbeat. */
function heartbeatTimesMs(resumeMs: number): number[] {
  const sent: { atMs: number; id: number; request: WorkerRequest }[] = [];
  let nowMs = 0;
  const ignore = (): void => undefined;
  const port: RemoteWorkerPort = {
    nowMs: () => nowMs,
    random: () => 0,
    send: (id, _address, request) => void sent.push({ atMs: nowMs, id, request }),
    ...{ abandon: ignore, setTimer: ignore, startWork: ignore, abortWork: ignore, cancelWork: ignore, emit: ignore },
  };
  const worker = newRemoteWorker({ name: 'w', addresses: 3, slots: 1, offer: {} }, 0);
  const session = { type: 'session', session: '@w', member: 'n1', leaseMs: 15_000, isRenewed: true } as const;
  for (; nowMs < 60_000; nowMs += 100) {
    wakeWorker(port, worker);
    for (const { atMs, id, request } of sent) {
      if (request.type === 'open' ? atMs === nowMs : request.type === 'resume' && atMs + resumeMs === nowMs)
        receiveResponse(port, worker, id, { ...session, epoch: Math.max(1, worker.epoch) });
    }
  }
  return sent.filter(({ request }) => 'heartbeat' in request).map(({ atMs }) => atMs);
}

it.each([1_000, 6_500])('resumes that take %i ms keep a lease whose other heartbeats are all lost', (resumeMs) => {
  expect(heartbeatTimesMs(resumeMs).at(-1)).toBeGreaterThan(50_000);
});

it('a worker that receives no responses stops renewing its lease when the lease has expired', () => {
  expect(heartbeatTimesMs(Infinity)).toEqual([8_000, 11_000, 14_100]);
});

it('a report asks for the outcomes of repeated results', () => {
  const sent: WorkerRequest[] = [];
  const port = {
    ...{ nowMs: () => 0, setTimer: () => undefined, emit: () => undefined },
    send: (_id: number, _address: number, request: WorkerRequest) => void sent.push(request),
  } as unknown as RemoteWorkerPort;
  const worker = newRemoteWorker({ name: 'w', addresses: 1, slots: 1, offer: {} }, 0);
  const handle = { session: '@w', epoch: 1, member: 'n1' };
  wakeWorker(port, worker);
  receiveResponse(port, worker, worker.lastId, { type: 'session', ...handle, leaseMs: 15_000 });
  sendReport(port, worker, handle);
  expect(sent.at(-1)).toMatchObject({ type: 'report', wantsOutcomes: true });
});
