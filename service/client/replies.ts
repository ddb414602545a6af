import type { InboxMessage } from '../../scheduler/durable/index.js';
import type { RunRecord } from '../../scheduler/model/index.js';
import type { SchedulerAnswer, SchedulerRequest } from '../../scheduler/requests/index.js';

/** The timeout of a request. The scheduler times out sooner, so callers get its more specific error. */
export const REQUEST_TIMEOUT_MS = 20_000;

export interface RequestFailure {
  readonly ok: false;
  readonly error: string;
  /** True if the request may have taken effect despite the failure. */
  readonly mayHaveHappened: boolean;
  /** Set if sending the request again, or to another member, would not help. */
  readonly refusal?: 'unauthorized' | 'forbidden' | 'invalid' | undefined;
}

export type SchedulerReply = { readonly ok: true; readonly result: SchedulerAnswer } | RequestFailure;

export type AskScheduler = (request: SchedulerRequest) => Promise<SchedulerReply>;
export type AnswerOf<Type> = Extract<SchedulerAnswer, { type: Type }>;

export function failure(error: string, mayHaveHappened = false): RequestFailure {
  return { ok: false, error, mayHaveHappened };
}

export function resultOf<Type extends SchedulerAnswer['type']>(
  reply: SchedulerReply,
  type: Type,
): AnswerOf<Type> | undefined {
  return reply.ok && reply.result.type === type ? (reply.result as AnswerOf<Type>) : undefined;
}

class FailedRead extends Error {
  constructor(readonly reply: RequestFailure) {
    super(reply.error);
  }
}

/** Call this inside `orFailure`. */
export function resultOrThrow(reply: SchedulerReply): SchedulerAnswer {
  if (!reply.ok) throw new FailedRead(reply);
  return reply.result;
}

/** Returns a function that looks up a run. Call that function inside `orFailure`. */
export function runFinder(ask: AskScheduler): (runId: string) => Promise<RunRecord | null> {
  return async (executionId) => {
    const reply = await ask({ type: 'show', executionId });
    if (!reply.ok) throw new FailedRead(reply);
    return resultOf(reply, 'shown')?.execution ?? null;
  };
}

/** Reads every page of a run's inbox. Any other response ends the list. */
export async function readWholeInbox(
  ask: (request: Extract<SchedulerRequest, { type: 'read-inbox' }>) => Promise<SchedulerAnswer>,
  executionId: string,
): Promise<InboxMessage[]> {
  const all: InboxMessage[] = [];
  for (;;) {
    const page = await ask({ type: 'read-inbox', executionId, after: all.at(-1)?.sequence ?? 0 });
    if (page.type !== 'inbox') return all;
    all.push(...page.messages);
    if (!page.hasMore || page.messages.length === 0) return all;
  }
}

/** Resolves with the failure of the first lookup that fails in `work`. */
export async function orFailure<Result>(work: () => Promise<Result>): Promise<Result | RequestFailure> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof FailedRead) return error.reply;
    throw error;
  }
}

/** What a bulk change did to one run. */
export type RunOutcome = {
  readonly executionId: string;
  readonly error: string | null;
  readonly retriedAs?: string;
  readonly skipped?: 'already-retried' | 'with-parent';
};

export function outcomeOf(executionId: string, reply: SchedulerReply): RunOutcome {
  if (!reply.ok)
    return { executionId, error: `${reply.error}${reply.mayHaveHappened ? '; the operation may have happened' : ''}` };
  const { result } = reply;
  if ('reason' in result) return { executionId, error: result.reason };
  return { executionId, error: null, ...(result.type === 'accepted' && { retriedAs: result.executionId }) };
}

/**
 * A declaration is sent at most this many times while the cluster does not respond. If it never arrives, each run is
 * amended instead: see `applyingOptions`.
 */
const DECLARE_TRIES = 100;

/** Declares up to `DECLARED_MAX` handlers, and resolves even if the cluster refuses them. */
export async function declareHandlers(
  client: { readonly ask: AskScheduler },
  handlers: Extract<SchedulerRequest, { type: 'declare-handlers' }>['handlers'],
  isClosing: () => boolean,
): Promise<void> {
  for (let tries = 0; tries < DECLARE_TRIES && !isClosing(); tries++) {
    const reply = await client.ask({ type: 'declare-handlers', handlers });
    if (reply.ok || 'refusal' in reply) return;
  }
}
