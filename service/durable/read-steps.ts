import type { Plain } from '../../runtime/schema/data.js';
import type { JournalCursor } from '../../scheduler/durable/index.js';
import type { SchedulerAnswer, SchedulerRequest } from '../../scheduler/requests/index.js';
import { describeJournal, type StepSummary } from './describe-journal.js';
import type { JournalRecord } from '../journal/records.js';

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
  const records = pages.flat().filter((record) => typeof record === 'object' && record !== null);
  return {
    steps: describeJournal(records as unknown as readonly JournalRecord[]),
    signals: inbox.messages.flatMap(({ atMs, body }) =>
      body.kind === 'signal' ? [{ name: body.name, payload: body.value, sentMs: atMs }] : [],
    ),
    hasMoreSignals: inbox.hasMore,
  };
}
