import { actor, type Actor } from '../../runtime/actor/actor.js';
import type { Plain } from '../../runtime/schema/data.js';
import { newStoreClient, type Completed, type Settled } from '../../protocols/recipes/client/client.js';
import { flushLane } from '../../protocols/recipes/client/lanes.js';
import { storeHandlers, storeTimedOut, type StoreEvent } from '../../protocols/recipes/client/routing.js';
import { askForTime } from '../clock/cluster-time-user.js';
import { NEWEST_VERSION } from '../model/cluster-versions.js';
import type { SchedulerOptions } from '../options.js';
import { ROLLOUT_CONTROLLER_ACTOR } from '../requests/rollouts.js';
import { REGISTRY_ACTOR } from '../requests/services.js';
import { LOOKUPS_MAX } from '../store/find-run.js';
import { followPausedTasks } from '../store/paused-tasks.js';
import { copyJournal, journalCopied, retryKeyRead, signalKeysRead } from './durable/retry-from-step.js';
import { admissionSettled } from './submit/admission.js';
import { changeTask, listPausedTasks, pauseSettled } from './pauses.js';
import { listQuotas, quotaSettled, setQuota } from './quotas.js';
import { readBack, resultOfWrite, scheduleReadBack } from './schedules/read-back.js';
import {
  declarationSettled,
  declareHandlers,
  followHandlers,
  listWorkers,
  offersRead,
  workersSettled,
} from './workers.js';
import { followDispatcher } from '../dispatcher/reservation/protocol.js';
import { askForSlots, slotsAnswered, slotsTimedOut } from '../dispatcher/reservation/api-side.js';
import { forwardTo } from './needs-dispatcher.js';
import { backfill, backfillSettled } from './schedules/backfill.js';
import { cancel, NO_SUCH_RUN, runSettled, show } from './runs.js';
import { noSchedule, unlessIdIsOverlong } from './overlong-ids.js';
import { debounceSettled } from './submit/debounce.js';
import { createUnlessKeyIsHeld, keySettled } from './submit/reusable-keys.js';
import {
  listSchedules,
  listTicks,
  schedulesSettled,
  ticksSettled,
  resultsSettled,
} from './schedules/list-schedules.js';
import { list, listingSettled } from './lists/listing.js';
import { apiMessages, type ApiContext, type ApiMessage, type ApiState } from './state.js';
import type { ApiContinuation } from './continuations.js';
import { NO_FINISHED_RUN, retryRun, retrySettled } from './submit/retry-run.js';
import {
  changeSchedule,
  changeSettled,
  runSchedule,
  runNowSettled,
  sweepSettled,
} from './schedules/schedule-changes.js';
import { registerSettled } from './schedules/register.js';
import { submissionSettled, submit, submitMany, submitRow } from './submit/submissions.js';
import { askToRetry, callerOf, fail, type Caller } from '../requests/responses.js';
import { runCreator } from './submit/create.js';
import { forgetOutboxRows, listOutboxRows, outboxSettled } from './submit/outbox.js';
import { EMPTY_INBOX, EMPTY_JOURNAL, inboxListed, journalListed, listInbox, listJournal } from './durable/reads.js';
import { NO_RUN_TO_SIGNAL, signalGroupSettled, signalOffered, signalRun, signalSettled } from './durable/signals.js';
import {
  createIfRoom,
  admitWaiting,
  checkSpace,
  refusalSettled,
  SPACE_MIRROR,
  spaceRequestChanged,
  spaceSettled,
} from './submit/capacity.js';
import { inputsSettled } from './lists/listed-inputs.js';

/**
 * The API actor, which runs on every node at the address `scheduler` and handles all client requests. It responds only
 * after the store has committed a change. A client that gets no response can resend the request to any node with the
 * same submission id or dedupe key, and it takes effect only once.
 */
export const api: Actor<ApiState, ApiMessage, SchedulerOptions & Plain> = actor(apiMessages, {
  init: (options: SchedulerOptions & Plain): ApiState => ({
    options,
    store: newStoreClient(options.store),
    clusterVersion: NEWEST_VERSION,
    epochMs: null,
    slotLines: new Map(),
    intake: { waiting: [], inFlight: { bytes: 0 }, isMakingRoom: false, hasWritten: false },
    admissions: new Map(),
    orderLines: new Map(),
    debounceLines: new Map(),
    signalLines: new Map(),
    position: 0,
    given: { count: 0, token: 0 },
  }),
  start(context, state) {
    askForTime(context);
    if (!state.options.assigns) return;
    followDispatcher(context, state.store);
    followPausedTasks(context, state.store);
    followHandlers(context, state);
  },
  on: {
    ...storeHandlers<ApiState, ApiContext>(onStore),
    submit,
    'submit-many': submitMany,
    'submit-row': submitRow,
    'outbox-rows': listOutboxRows,
    'forget-rows': forgetOutboxRows,
    'cluster-time'(_context, state, { epochMs }) {
      state.epochMs = epochMs;
    },
    signal: unlessIdIsOverlong(onceTimeIsKnown(signalRun), ({ executionId }) => ({ ...NO_RUN_TO_SIGNAL, executionId })),
    'read-journal': unlessIdIsOverlong(listJournal, () => EMPTY_JOURNAL),
    'read-inbox': unlessIdIsOverlong(listInbox, () => EMPTY_INBOX),
    'copy-journal': onceTimeIsKnown(copyJournal),
    'change-task': changeTask,
    'paused-tasks': listPausedTasks,
    'declare-handlers': declareHandlers,
    'set-quota': setQuota,
    quotas: unlessIdIsOverlong(listQuotas, () => ({ type: 'quotas', quotas: [] })),
    workers: listWorkers,
    'ask-for-slots': askForSlots,
    'check-space': checkSpace,
    'read-back': readBack,
    'slots-reserved'(context, state, answer) {
      slotsAnswered(context, state, answer, runCreator(context, state));
      flushLane(context, state.store, 'submissions');
    },
    cancel: unlessIdIsOverlong(onceTimeIsKnown(cancel), ({ executionId }) => ({
      type: 'not-cancelled',
      executionId,
      reason: NO_SUCH_RUN,
    })),
    show: unlessIdIsOverlong(show, () => ({ type: 'shown', execution: null })),
    list: unlessIdIsOverlong(list, () => ({ type: 'listed', open: [], done: [], schedules: [] })),
    schedules: unlessIdIsOverlong(listSchedules, () => ({ type: 'schedules', schedules: [] })),
    ticks: unlessIdIsOverlong(listTicks, () => ({ type: 'ticks', ticks: [] })),
    'change-schedule': unlessIdIsOverlong(onceTimeIsKnown(changeSchedule), noSchedule),
    'backfill-schedule': unlessIdIsOverlong(onceTimeIsKnown(backfill), noSchedule),
    rollouts: forwardTo(ROLLOUT_CONTROLLER_ACTOR),
    'change-version': forwardTo(ROLLOUT_CONTROLLER_ACTOR),
    'register-instance': forwardTo(REGISTRY_ACTOR),
    'deregister-instance': forwardTo(REGISTRY_ACTOR),
    instances: forwardTo(REGISTRY_ACTOR),
    'choose-instance': forwardTo(REGISTRY_ACTOR),
    'retry-run': unlessIdIsOverlong(onceTimeIsKnown(retryRun), ({ executionId }) => ({
      type: 'not-retried',
      executionId,
      reason: NO_FINISHED_RUN,
    })),
    'run-schedule': unlessIdIsOverlong(onceTimeIsKnown(runSchedule), noSchedule),
  },
  signals: {
    askTimedOut(context, state, question) {
      slotsTimedOut(context, state, question, runCreator(context, state));
      storeTimedOut(context, state, question, onStore);
    },
  },
});

type Handler<Input> = (context: ApiContext, state: ApiState, input: Input) => void;

/** Defers requests that store a timestamp until the cluster time is known, because the local clock may be far off. */
function onceTimeIsKnown<Request>(handle: Handler<Request>): Handler<Request> {
  return (context, state, request) =>
    state.epochMs === null ? askToRetry(context, callerOf(context)) : handle(context, state, request);
}

function onStore(context: ApiContext, state: ApiState, event: StoreEvent<ApiContinuation>): void {
  if (event.kind === 'changed') {
    if (event.mirror === SPACE_MIRROR) spaceRequestChanged(context, state);
  } else if (state.options.assigns || !scheduleReadBack(context, event.settled)) resume(context, state, event.settled);
  admitWaiting(context, state);
}

type Kind = ApiContinuation['kind'];
type SettledOf<K extends Kind> = Settled<ApiContinuation & { readonly kind: K }>;

/** For each kind of request, the function to call when the store has responded. */
const CONTINUATIONS: { readonly [K in Kind]: Handler<SettledOf<K>> } = Object.freeze({
  create: submissionSettled,
  admission: (context, state, settled) => {
    for (const submission of admissionSettled(context, state, settled)) submissionSettled(context, state, submission);
  },
  outbox: unlessFailed(outboxSettled),
  dedupe: unlessFailed(keySettled),
  debounce: debounceSettled,
  signal: unlessFailed((context, state, settled) => {
    const { submission, isDetaching } = settled.continuation;
    if (isDetaching === true) createUnlessKeyIsHeld(context, state, { ...submission!, triesLeft: LOOKUPS_MAX });
    else signalSettled(context, state, settled);
  }),
  offers: unlessFailed((context, state, settled) => {
    const request = offersRead(context, settled);
    if (request?.kind === 'signal') signalOffered(context, state, request);
    else if (request !== undefined) createIfRoom(context, state, request);
  }),
  'signal-group': signalGroupSettled,
  'copy-journal': unlessFailed(journalCopied),
  'copy-signal-keys': unlessFailed(signalKeysRead),
  'retry-key': unlessFailed(retryKeyRead),
  journal: unlessFailed(journalListed),
  inbox: unlessFailed(inboxListed),
  'retry-read': unlessFailed(retrySettled),
  show: unlessFailed(runSettled),
  cancel: unlessFailed(runSettled),
  cancelled: unlessFailed(runSettled),
  list: listingSettled,
  'listed-inputs': unlessFailed(inputsSettled),
  space: spaceSettled,
  refusal: refusalSettled,
  register: unlessFailed(registerSettled),
  change: unlessFailed(changeSettled),
  'change-read': unlessFailed(changeSettled),
  'run-read': unlessFailed(runNowSettled),
  backfill: unlessFailed(backfillSettled),
  'backfill-read': unlessFailed(backfillSettled),
  'read-back': (context, state, settled) => resume(context, state, resultOfWrite(settled)),
  'unstarted-runs': sweepSettled,
  schedules: schedulesSettled,
  'schedule-results': unlessFailed(resultsSettled),
  ticks: ticksSettled,
  declare: unlessFailed(declarationSettled),
  quota: unlessFailed(quotaSettled),
  'change-task': unlessFailed(pauseSettled),
  'paused-tasks': unlessFailed(pauseSettled),
  workers: unlessFailed(workersSettled),
});

function resume<K extends Kind>(context: ApiContext, state: ApiState, settled: SettledOf<K>): void {
  const kind: K = settled.continuation.kind;
  CONTINUATIONS[kind](context, state, settled);
}

/** Reports a store failure to the caller, and passes every other result to `handle`. */
function unlessFailed<C extends Caller>(handle: Handler<Completed<C>>): Handler<Settled<C>> {
  return (context, state, settled) =>
    settled.kind === 'failed' ? fail(context, settled.continuation, settled) : handle(context, state, settled);
}
