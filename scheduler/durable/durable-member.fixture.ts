import type { Message, Plain } from '../../runtime/schema/data.js';
import { MAIL, Member } from '../api-actor/member.fixture.js';
import type { DurableEnd, JournalCall, JournalReply } from '../model/durable/protocol.js';
import type { RunRecord } from '../model/run/records.js';
import type { AttemptResult, WorkInput } from '../model/executors/work.js';
import type { JournalReplies } from '../model/worker-messages.js';
import type { SchedulerAnswer, SchedulerRequest } from '../requests/messages.js';

export const ORDER = { ...MAIL, id: 'order', durable: true };

type WithoutId<Call> = Call extends unknown ? Omit<Call, 'executionId' | 'fencingToken' | 'callId'> : never;

/** A member whose executor is the test. */
export class DurableMember extends Member {
  #lastId = 0;

  request(request: SchedulerRequest): SchedulerAnswer {
    const answer = this.ask('n1/scheduler', request) as SchedulerAnswer;
    this.passMs(20, 2);
    return answer;
  }
  /** Submits a run, and returns its first attempt. */
  start(submissionId: string, task: object = ORDER): WorkInput {
    this.request({ type: 'submit', submissionId, task } as SchedulerRequest);
    return this.attemptOf(`order=${submissionId}`)!;
  }
  attemptOf(runId: string): WorkInput | undefined {
    return this.node.works.map(({ input }) => input as WorkInput).find((work) => work.executionId === runId);
  }
  /** Makes a call, and returns a function that finds its reply. */
  call({ executionId, fencingToken }: WorkInput, fields: WithoutId<JournalCall>): () => JournalReply | undefined {
    const callId = ++this.#lastId;
    this.node.tell('n1/runner', {
      type: 'journal-calls',
      calls: [{ executionId, fencingToken, callId, ...fields }],
    } as Message);
    this.passMs(20, 2);
    return () =>
      this.node.sent
        .flatMap(({ message }) => (message.type === 'journal-replies' ? (message as JournalReplies).replies : []))
        .find((reply) => reply.callId === callId);
  }
  finish(work: WorkInput, result: AttemptResult): void {
    const at = this.node.works.findIndex(({ input }) => (input as WorkInput).fencingToken === work.fencingToken);
    this.node.node.workDone(this.node.works.splice(at, 1)[0]!.workId, result);
    this.passMs(40, 2);
  }
  end(work: WorkInput, durable: DurableEnd, error = 'waits'): void {
    this.finish(work, { ok: false, error, mayHaveHappened: true, durable });
  }
  signal(executionId: string, id: string, value: Plain = id, fields: object = {}): SchedulerAnswer {
    return this.request({ type: 'signal', executionId, signal: { id, name: 'review', value, ...fields } });
  }
  show(executionId: string): RunRecord {
    return (this.request({ type: 'show', executionId }) as { readonly execution: RunRecord }).execution;
  }
  /** Reads all pages of an inbox through the API. */
  inbox(executionId: string): Extract<SchedulerAnswer, { type: 'inbox' }>['messages'] {
    const messages = [];
    for (let hasMore = true; hasMore;) {
      const page = this.request({ type: 'read-inbox', executionId, after: messages.at(-1)?.sequence ?? 0 });
      if (page.type !== 'inbox') throw new Error(JSON.stringify(page));
      messages.push(...page.messages);
      ({ hasMore } = page);
    }
    return messages;
  }
}
