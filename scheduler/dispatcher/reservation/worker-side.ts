import type { StoreClient } from '../../../protocols/recipes/client/client.js';
import type { Context } from '../../../runtime/actor/context.js';
import { dispatcherNode, dispatcherOf, type EndedAttempt } from './protocol.js';

type WorkerContext = Pick<Context<{ readonly type: 'tell-ended' }>, 'nowMs' | 'send' | 'setTimer'>;

/** The fields of a worker's state that this module uses. */
interface FreedSlots {
  readonly store: StoreClient;
  /** Attempts that have ended but are not yet reported to the dispatcher. `endedWorkMs` is the longest duration. */
  readonly ended: EndedAttempt[];
  endedWorkMs: number;
  readonly remote?: { readonly name: string };
}

type Attempt = {
  readonly execution: { readonly executionId: string };
  readonly token: number;
  readonly startedMs: number;
};

/** Tells the dispatcher that an attempt's slot is free. Attempts that end at the same time share one message. */
export function freeSlot(context: WorkerContext, state: FreedSlots, { execution, token, startedMs }: Attempt): void {
  state.endedWorkMs = Math.max(state.endedWorkMs, context.nowMs() - startedMs);
  const count = state.ended.push({ executionId: execution.executionId, token });
  if (count === 1) context.setTimer('ended', 0, { type: 'tell-ended' });
}

export function sendEnded(context: WorkerContext, state: FreedSlots): void {
  const [attempts, workMs] = [state.ended.splice(0), state.endedWorkMs];
  state.endedWorkMs = 0;
  const node = dispatcherNode(state.store);
  const sender = state.remote && { worker: state.remote.name };
  if (node !== undefined) context.send(dispatcherOf(node), { type: 'work-ended', attempts, workMs, ...sender });
}
