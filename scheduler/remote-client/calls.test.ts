import { expect, it } from 'vitest';
import type { JournalReply } from '../model/durable/protocol.js';
import type { WorkInput } from '../model/executors/work.js';
import type { WorkerRequest, WorkerResponse } from './protocol.js';
import { newRemoteWorker, type RemoteWorkerPort } from './state.js';
import { callJournal, receiveResponse, wakeWorker } from './worker.js';

it('a call that the member refuses fails alone, and the session continues', () => {
  const sent: { id: number; request: WorkerRequest }[] = [];
  const replies: JournalReply[] = [];
  let workId = 0;
  const ignore = (): void => undefined;
  const port: RemoteWorkerPort = {
    nowMs: () => 0,
    random: () => 0,
    send: (id, _address, request) => void sent.push({ id, request }),
    startWork: (id) => void (workId = id),
    journalReplied: (_id, reply) => void replies.push(reply),
    ...{ abandon: ignore, setTimer: ignore, abortWork: ignore, cancelWork: ignore, emit: ignore },
  };
  const worker = newRemoteWorker({ name: 'w', addresses: 1, slots: 1, offer: {} }, 0);
  const respond = (response: WorkerResponse): void => {
    wakeWorker(port, worker);
    receiveResponse(port, worker, sent.at(-1)!.id, response);
  };
  const attempt = { executionId: 'a=1', fencingToken: 7 };
  respond({ type: 'session', session: '@w', epoch: 1, member: 'n1', leaseMs: 15_000 });
  respond({ type: 'commands', cursor: 1, commands: [{ kind: 'start', work: attempt as WorkInput }] });
  for (const callId of [1, 2]) callJournal(port, worker, workId, { kind: 'read', ...attempt, callId });
  const refusal = { type: 'refused', code: 'invalid', message: 'malformed' } as const;
  respond(refusal);
  respond(refusal);
  expect(sent.flatMap(({ request }) => (request.type === 'call' ? request.calls.length : []))).toEqual([2, 1, 1]);
  expect(replies).toEqual([{ kind: 'refused', ...attempt, callId: 2, code: 'invalid', message: 'malformed' }]);
  expect(worker.handle).not.toBeNull();
});
