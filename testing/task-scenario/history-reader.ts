import { coordinatorAnswers } from '../../protocols/coordinator/index.js';
import {
  DEFAULT_STORE_OPTIONS,
  newStoreClient,
  readStore,
  storeTimers,
  type StoreClient,
} from '../../protocols/recipes/client/client.js';
import { openMirror } from '../../protocols/recipes/client/mirror.js';
import { storeHandlers, storeTimedOut, type StoreEvent } from '../../protocols/recipes/client/routing.js';
import { actor, type Actor } from '../../runtime/actor/actor.js';
import type { Context } from '../../runtime/actor/context.js';
import type { Observation } from '../../runtime/actor/observation.js';
import { combineMessages, messages, type MessageOf } from '../../runtime/schema/schema.js';
import {
  attachInput,
  decodeRun,
  detachedBytesOf,
  doneKey,
  inputAmong,
  KEYS,
  readInput,
} from '../../scheduler/store/index.js';
import type { ExecutionEnded } from './observations.js';
import { expandedRun, runRecordType, type RunRecord } from '../../scheduler/model/index.js';

const own = messages('history-reader', { 'tell-end': { execution: runRecordType } });
const understood = combineMessages('history-reader', own, storeTimers, coordinatorAnswers);
type ReaderMessage = MessageOf<typeof understood>;
type ReaderContext = Context<ReaderMessage>;
type ReaderState = { readonly store: StoreClient<RunRecord> };
type HistoryReader = Actor<ReaderState, ReaderMessage, null>;

/**
 * How long to wait before reporting that a run has ended. It is longer than any network latency, so that the run's side
 * effects are observed first.
 */
const EFFECTS_ARRIVE_MS = 20;
const RESYNC_MS = 60_000;

/**
 * Creates an actor that reports each run that enters the history. Every member has this actor, so a crash cannot hide
 * the end of a run.
 */
export function historyReaderOf(describe: (run: RunRecord) => Observation): HistoryReader {
  return actor(understood, {
    init: (): ReaderState => ({ store: newStoreClient(DEFAULT_STORE_OPTIONS) }),
    start: (context, { store }) => openMirror(context, store, 'done', KEYS.doneRuns, { resyncMs: RESYNC_MS }),
    on: {
      ...storeHandlers<ReaderState, ReaderContext>(onStore),
      'tell-end': (context, _state, { execution }) => context.observe(describe(execution)),
    },
    signals: { askTimedOut: (context, state, question) => storeTimedOut(context, state, question, onStore) },
  });
}

export const historyReader: HistoryReader = historyReaderOf(endOf);

/**
 * Handles the two kinds of store events. A change under the prefix of finished runs reports each run. If a run's input
 * is stored under a separate key, it is read first: the `settled` event brings the result, with the run as its
 * continuation.
 */
function onStore(context: ReaderContext, { store }: ReaderState, event: StoreEvent<RunRecord>): void {
  const report = (run: RunRecord): void => {
    if (detachedBytesOf(run) > 0) readStore(context, store, [readInput(run.executionId)], run);
    else context.setTimer(doneKey(run.executionId), EFFECTS_ARRIVE_MS, { type: 'tell-end', execution: run });
  };
  if (event.kind === 'settled') {
    const { settled } = event;
    const run = settled.continuation;
    return report(settled.kind === 'failed' ? run : expandedRun(attachInput(run, inputAmong(settled.results))));
  }
  for (const { after } of event.changes) {
    const run = after && decodeRun(after)?.value;
    if (run !== undefined) report(run);
  }
}

function endOf(run: RunRecord): ExecutionEnded {
  const { executionId, state, task, undo, nominalMs, createdMs, finishedMs, history } = run;
  const delayMs = task.schedule.kind === 'delay' ? task.schedule.delayMs : 0;
  return {
    type: 'execution-ended',
    executionId,
    state,
    taskId: task.id,
    undo: undo === undefined || undo.state === 'UNDOING' ? null : undo.state,
    dueMs: nominalMs === 0 ? createdMs + delayMs : nominalMs,
    endedMs: finishedMs,
    timeoutMs: task.timeoutMs,
    isWorkflow: task.executor.kind === 'workflow',
    attempts: history,
  };
}
