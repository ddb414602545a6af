import { ShortLivedMap } from '../../../runtime/collections/short-lived-map.js';
import type { JournalCall, JournalReply } from '../../../scheduler/durable/index.js';
import type { WorkInput } from '../../../scheduler/model/index.js';

export type JournalRequest = WithoutId<JournalCall>;
type WithoutId<Call> = Call extends unknown ? Omit<Call, 'executionId' | 'fencingToken' | 'callId'> : never;

/** Matches the journal calls of a worker's durable attempts with their replies. */
export class JournalLink {
  readonly #waiting = new ShortLivedMap<number, (reply: JournalReply) => void>();
  #lastCallId = 0;

  constructor(private readonly send: (call: JournalCall, work: WorkInput) => void) {}

  /** Returns the call's id. A call that is in flight when its attempt ends gets no reply, so `forget` it then. */
  call(work: WorkInput, request: JournalRequest, replied: (reply: JournalReply) => void): number {
    const callId = ++this.#lastCallId;
    this.#waiting.set(callId, replied);
    this.send({ executionId: work.executionId, fencingToken: work.fencingToken, callId, ...request }, work);
    return callId;
  }

  /** Like `call`. Resolves with undefined if the attempt is aborted first. */
  ask(work: WorkInput, request: JournalRequest, signal: AbortSignal): Promise<JournalReply | undefined> {
    return new Promise((resolve) => {
      if (signal.aborted) return resolve(undefined);
      const abort = (): void => {
        this.forget(callId);
        resolve(undefined);
      };
      signal.addEventListener('abort', abort, { once: true });
      const callId = this.call(work, request, (reply) => {
        signal.removeEventListener('abort', abort);
        resolve(reply);
      });
    });
  }

  replied(reply: JournalReply): void {
    const replied = this.#waiting.get(reply.callId);
    this.forget(reply.callId);
    replied?.(reply);
  }

  forget(callId: number): void {
    this.#waiting.delete(callId);
  }
}
