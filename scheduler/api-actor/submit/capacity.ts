import type { Operation } from '../../../protocols/coordinator/index.js';
import { readStore, transact, type Settled } from '../../../protocols/recipes/client/client.js';
import { closeMirror, entriesOf, openMirror } from '../../../protocols/recipes/client/mirror.js';
import { estimatedBytes } from '../../../runtime/codec/message-pack-size.js';
import type { RunRecord } from '../../model/run/records.js';
import { askToRetry, rejectSubmission, type Submitter } from '../../requests/responses.js';
import type { ExpiringKey } from '../../store/expiring-key.js';
import { KEYS, signalKey } from '../../store/keys.js';
import { foundIn, put, readRun } from '../../store/operations.js';
import type { CreateContinuation, FurtherWrites, RefusalContinuation, SpaceContinuation } from '../continuations.js';
import type { ApiContext, ApiState } from '../state.js';
import { accept } from './create.js';
import { IN_FLIGHT_SHARE } from '../../capacity/gate.js';
import { withOpaqueInput } from '../../model/values/opaque.js';
import { routeSubmission } from './stages.js';

/*
 * The store accepts every write, so that a full store can be drained. This is the gate for submissions. They
 * wait here, in order, while the ones in flight could fill the store. If the store is full, the API actor asks
 * retention to remove finished runs, and refuses the submissions only if the store is still full afterwards.
 */

export const STORE_IS_FULL =
  "the cluster's store is full and accepts no new tasks: retry when some runs have finished, add workers, cancel runs " +
  'that you do not need, or raise maxStateBytes (registersMax on gossip) in coordinatorOptions';

export const SPACE_MIRROR = 'space-wanted';

const IN_FLIGHT_BYTES_MAX = 32 * 1024 * 1024;
/** The limit until the response to the first submission reports the store's size, or shows that it has none. */
const UNMEASURED_BYTES = 256 * 1024;
/** The size of a waiting run apart from its work. */
const RECORD_BYTES = 200;
/** Retention needs a leader, and may wait for the archive. */
const RETENTION_TIMEOUT_MS = 8_000;

/** Creates a submission's run as soon as the store has room for it. */
export function createIfRoom(context: ApiContext, state: ApiState, submission: CreateContinuation): void {
  const { waiting } = state.intake;
  if (waiting.length === 0 && hasRoom(state)) return create(context, state, submission);
  waiting.push(submission);
  admitWaiting(context, state);
}

/** Creates the run for a `retry-run` or `run-schedule` request, without checking or changing the task's schedule. */
export function createManualRun(
  context: ApiContext,
  state: ApiState,
  caller: Submitter & Pick<CreateContinuation, 'rivalId'>,
  run: RunRecord,
  further: FurtherWrites = { compare: [], then: [] },
): void {
  const execution = state.options.assigns ? { ...run, task: withOpaqueInput(run.task) } : run;
  const { submissionId, replyTo, rivalId } = caller;
  const then = [...further.then];
  // The transactions of a batch do not see each other's runs. Rivals write the same record, so they are never batched.
  if (rivalId !== undefined && state.options.assigns) {
    const { executionId, createdMs } = run;
    const record: ExpiringKey = { executionId, untilMs: createdMs };
    then.push(put(signalKey(rivalId < executionId ? rivalId : executionId, 'retry'), record));
  }
  createIfRoom(context, state, {
    kind: 'create',
    submissionId,
    execution,
    triesLeft: 0,
    slotFrom: null,
    replyTo,
    manual: { ...further, then },
    ...(rivalId !== undefined && { rivalId }),
  });
}

/** Call after each response of the store. */
export function admitWaiting(context: ApiContext, state: ApiState): void {
  const { intake, options, store } = state;
  const { waiting } = intake;
  if (waiting.length === 0) return;
  let count = 0;
  while (count < waiting.length && hasRoom(state)) create(context, state, waiting[count++]!);
  waiting.splice(0, count);
  if (!store.isFull || intake.isMakingRoom) return;
  intake.isMakingRoom = true;
  if (options.assigns) measure(context, state, 'request', [put(KEYS.spaceWanted, '')]);
  else measure(context, state, 'check');
}

function hasRoom({ store: { isFull, usage }, intake }: ApiState): boolean {
  const assumedBytes = intake.hasWritten ? Infinity : UNMEASURED_BYTES;
  const freeBytes =
    usage === null ? assumedBytes : Math.min(usage.maxBytes - usage.bytes, IN_FLIGHT_SHARE * usage.maxBytes);
  return !isFull && intake.inFlight.bytes < Math.max(1, Math.min(freeBytes, IN_FLIGHT_BYTES_MAX));
}

function create(context: ApiContext, state: ApiState, submission: CreateContinuation): void {
  const { inFlight } = state.intake;
  const { task } = submission.execution;
  const bytes = RECORD_BYTES + estimatedBytes(task.executor) + estimatedBytes(submission.signal ?? null);
  inFlight.bytes += bytes;
  submission.load = { bytes, inFlight };
  routeSubmission(context, state, submission);
}

/** The response to any transaction says whether the store is full. */
function measure(
  context: ApiContext,
  state: ApiState,
  step: SpaceContinuation['step'],
  then: readonly Operation[] = [],
): void {
  transact(context, state.store, { compare: [], then, else: [] }, { kind: 'space', step });
}

export function spaceSettled(context: ApiContext, state: ApiState, settled: Settled<SpaceContinuation>): void {
  const { intake, store } = state;
  if (settled.kind !== 'failed' && settled.continuation.step === 'request' && store.isFull) {
    context.setTimer(SPACE_MIRROR, RETENTION_TIMEOUT_MS, { type: 'check-space' });
    return openMirror(context, store, SPACE_MIRROR, KEYS.spaceWanted);
  }
  intake.isMakingRoom = false;
  if (!store.isFull) return;
  for (const submission of intake.waiting.splice(0)) {
    if (settled.kind === 'failed') askToRetry(context, submission);
    else refuseUnlessStored(context, state, submission);
  }
}

/** Retention deletes the request when it has removed what it can. */
export function spaceRequestChanged(context: ApiContext, state: ApiState): void {
  if (entriesOf(state.store, SPACE_MIRROR).size === 0) checkSpace(context, state);
}

export function checkSpace(context: ApiContext, state: ApiState): void {
  context.cancelTimer(SPACE_MIRROR);
  closeMirror(context, state.store, SPACE_MIRROR);
  measure(context, state, 'check');
}

/** An earlier try of the same submission may have created the run, and a refusal would then be wrong. */
function refuseUnlessStored(context: ApiContext, { store, options }: ApiState, submission: CreateContinuation): void {
  // An outbox row needs its marker before it counts as accepted. The relay submits it again later.
  if (submission.row) return rejectSubmission(context, submission, STORE_IS_FULL);
  // Gossip does not support `keysOnly`.
  const reads = readRun(submission.execution.executionId).map((get) =>
    options.assigns ? { ...get, keysOnly: true } : get,
  );
  readStore(context, store, reads, { kind: 'refusal', submission });
}

export function refusalSettled(context: ApiContext, state: ApiState, settled: Settled<RefusalContinuation>): void {
  const { submission } = settled.continuation;
  if (settled.kind === 'failed') return askToRetry(context, submission);
  const isStored = settled.results.some((result) => foundIn(result) !== undefined);
  if (isStored) accept(context, state, submission, submission.execution.executionId, true);
  else rejectSubmission(context, submission, STORE_IS_FULL);
}
