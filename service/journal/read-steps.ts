import type { Plain } from '../../runtime/schema/data.js';
import type { JournalCursor } from '../../scheduler/durable/index.js';
import type { SchedulerAnswer, SchedulerRequest } from '../../scheduler/requests/index.js';
import { describeJournal, type StepSummary } from './describe-journal.js';
import type { Ended, JournalRecord } from './records.js';
import { outcomeOf } from './recorded-values.js';

type Read = Extract<SchedulerRequest, { readonly type: 'read-journal' | 'read-inbox' }>;

/** A signal that the run has not received yet. */
export type BufferedSignal = { readonly name: string; readonly payload: Plain; readonly sentMs: number };

export interface RunSteps {
  readonly steps: readonly StepSummary[];
  /** The oldest buffered signals. */
  readonly signals: readonly BufferedSignal[];
  readonly hasMoreSignals: boolean;
}

/**
 * Reads the steps and the buffered signals of a durable run. It reads the whole journal, because a step's outcome can
 * be any number of records after its start. Returns the reason if the journal cannot be read.
 */
export async function readSteps(
  ask: (request: Read) => Promise<SchedulerAnswer>,
  executionId: string,
): Promise<RunSteps | string> {
  const pages: (readonly Plain[])[] = [];
  let cursor: JournalCursor | undefined;
  do {
    const page = await ask({ type: 'read-journal', executionId, ...(cursor && { cursor }) });
    if (page.type !== 'journal') return 'reason' in page ? page.reason : `unexpected response: ${page.type}`;
    pages.push(page.records);
    cursor = page.next;
  } while (cursor !== undefined);
  const inbox = await ask({ type: 'read-inbox', executionId });
  if (inbox.type !== 'inbox') return `unexpected response: ${inbox.type}`;
  // A worker in another language can store records of any form.
  const records = pages
    .flat()
    .filter((record) => typeof record === 'object' && record !== null) as unknown as readonly JournalRecord[];
  const steps = describeJournal(records);
  const unread = await readEndedChildren(ask, executionId, steps, inbox);
  return {
    steps: unread.length === 0 ? steps : describeJournal(records.concat(unread)),
    signals: inbox.messages.flatMap(({ atMs, body }) =>
      body.kind === 'signal' ? [{ name: body.name, payload: body.value, sentMs: atMs }] : [],
    ),
    hasMoreSignals: inbox.hasMore,
  };
}

/** A child's outcome stays in the inbox while its parent waits for room or for a worker. Returns its future record. */
async function readEndedChildren(
  ask: (request: Read) => Promise<SchedulerAnswer>,
  executionId: string,
  steps: readonly StepSummary[],
  firstPage: SchedulerAnswer,
): Promise<Ended[]> {
  const waiting = steps.filter(({ kind, state }) => kind === 'call' && state === 'WAITING');
  const names = new Map(waiting.map(({ childRunId, name }) => [childRunId, name]));
  const ended: Ended[] = [];
  for (let page = firstPage; page.type === 'inbox';) {
    for (const { atMs, body } of page.messages)
      if (body.kind === 'child-ended' && names.has(body.executionId))
        ended.push({ type: 'ended', kind: 'call', step: names.get(body.executionId)!, atMs, ...outcomeOf(body) });
    const after = page.messages.at(-1)?.sequence;
    if (!page.hasMore || after === undefined || ended.length >= names.size) break;
    page = await ask({ type: 'read-inbox', executionId, after });
  }
  return ended;
}
