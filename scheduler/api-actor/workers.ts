import { readStore, transact, type Completed } from '../../protocols/recipes/client/client.js';
import { KEYS, lastPartOf, handlerKey } from '../store/keys.js';
import { announcementType, decode, type RunRecord } from '../model/run/records.js';
import type { ApiContext, ApiState } from './state.js';
import { respond, callerOf, reject } from '../requests/responses.js';
import { entriesIn } from '../store/pages.js';
import type { WorkersContinuation, DeclareContinuation, OffersContinuation } from './continuations.js';
import type { Operation } from '../../protocols/coordinator/index.js';
import { entriesOf, isFilled, openMirror } from '../../protocols/recipes/client/mirror.js';
import { plainEqual } from '../../runtime/schema/plain-value.js';
import { OLDEST_VERSION } from '../model/cluster-versions.js';
import {
  handlerOptionsType,
  hasOptionsOf,
  missingOptions,
  missingOrder,
  notAHandler,
  notForSchedules,
  OF_KEY,
  OF_OTHER_WORK,
  OF_SUBMISSION,
  optionsOf,
  WORKFLOW_SUFFIX,
  type HandlerOptions,
} from '../model/handler-options.js';
import { mayBeDurable } from '../model/durable/durable-run.js';
import { durableType } from '../model/routing/offer.js';
import { LIMITS } from '../model/limits.js';
import { namespaceOf } from '../model/namespaces/names.js';
import type { Executor, TaskDefinition } from '../model/task.js';
import { fannedStepOf } from '../model/workflow/fan-out.js';
import { allSteps, graphIdOf, stepsIn } from '../model/workflow/sub-workflows.js';
import { jsonLength } from '../model/values/value-types.js';
import { DECLARED_MAX, type RequestOf } from '../requests/messages.js';
import { put } from '../store/operations.js';

export function listWorkers(context: ApiContext, { store }: ApiState): void {
  const continuation: WorkersContinuation = { kind: 'workers', replyTo: context.replyTo() };
  readStore(context, store, [{ kind: 'range', prefix: KEYS.workers, limit: 0 }], continuation);
}

export function workersSettled(context: ApiContext, _state: ApiState, settled: Completed<WorkersContinuation>): void {
  const workers = entriesIn(settled.results).entries.flatMap((entry) => {
    const { slots = 0, offer = {}, host } = decode(announcementType, entry)?.value ?? {};
    return slots === 0 ? [] : [{ node: lastPartOf(entry.key), slots, offer, ...(host && { member: host.node }) }];
  });
  respond(context, settled.continuation, { type: 'workers', workers });
}

/*
 * A worker declares its handlers' options when it starts, and the latest declaration wins. They stay in the store, so
 * they also apply to the runs that are submitted while no worker is up.
 */

const MIRROR = 'handlers';
const RESYNC_MS = 30_000;
const OPTIONS_LENGTH = 16_384;
/** A key with this after the handler's name says that the handler is not a durable function. */
const PLAIN_SUFFIX = '+plain';

export function followHandlers(context: ApiContext, { store }: ApiState): void {
  openMirror(context, store, MIRROR, KEYS.handlers, { resyncMs: RESYNC_MS });
}

/** A submission must wait until this is true. */
export function knowsHandlers({ options, store }: ApiState): boolean {
  return !options.assigns || isFilled(store, MIRROR);
}

function declaredFor({ store }: ApiState, namespace: string, executor: Executor): HandlerOptions | undefined {
  const declared = entriesOf(store, MIRROR);
  if (declared.size === 0 || executor.kind !== 'function') return undefined;
  const entry = declared.get(handlerKey(namespace, executor.name)) ?? declared.get(handlerKey('', executor.name));
  return entry && decode(handlerOptionsType, entry)?.value;
}

/** Whether the latest worker with the task's function has registered it as a plain handler. */
function isDeclaredPlain(state: ApiState, { id, executor }: TaskDefinition): boolean {
  if (executor.kind !== 'function') return false;
  return declaredFor(state, namespaceOf(id), { ...executor, name: executor.name + PLAIN_SUFFIX }) !== undefined;
}

/** Adds the options of the task's handler. A schedule is stored as it was given, so its runs are amended instead. */
export function withDeclaredOptions(state: ApiState, task: TaskDefinition): TaskDefinition {
  const { id, schedule, dedupeKey } = task;
  const { clusterVersion } = state;
  const namespace = namespaceOf(id);
  const fanned = fannedStepOf(task);
  const declared = schedule.kind === 'cron' ? undefined : declaredFor(state, namespace, (fanned ?? task).executor);
  if (declared === undefined || hasOptionsOf(task, declared)) return task;
  // Each shard gets the other options by an amendment.
  const ofShards = fanned && Object.keys(declared).filter((name) => !OF_SUBMISSION.some((one) => one === name));
  const handler = ofShards === undefined ? declared : optionsOf(declared, ofShards);
  const missing = missingOptions({ ...task, hasKey: dedupeKey !== '' }, handler, namespace);
  // An older member cannot read a second limit. It adds no key option, so one key would be stored in two ways.
  return { ...task, ...optionsOf(missing, clusterVersion > OLDEST_VERSION ? [] : ['outerLimit', ...OF_KEY]) };
}

/** Rejects a task that calls a workflow as if it were a handler. Its run would wait forever, and hold its key. */
export function validateDeclaredKind(state: ApiState, task: TaskDefinition): string | undefined {
  const { executor } = fannedStepOf(task) ?? task;
  if (executor.kind !== 'function') return undefined;
  const asWorkflow = { ...executor, name: executor.name + WORKFLOW_SUFFIX };
  return declaredFor(state, namespaceOf(task.id), asWorkflow) && notAHandler(executor.name);
}

/** Rejects a stored workflow definition whose steps would pause, because the workers have declared other graphs. */
export function validateDeclaredGraph(state: ApiState, task: TaskDefinition): string | undefined {
  const executor = allSteps(stepsIn(task)).find((step) => step.executor.kind === 'function')?.executor;
  if (executor?.kind !== 'function') return undefined;
  const asWorkflow = { ...executor, name: executor.name.slice(0, executor.name.indexOf(WORKFLOW_SUFFIX) + 1) };
  const graphIds = declaredFor(state, namespaceOf(task.id), asWorkflow)?.attributes?.['graphIds']?.split(' ');
  const graphId = graphIdOf(stepsIn(task));
  return graphIds === undefined || graphIds.includes(graphId)
    ? undefined
    : `a deploy has changed the workflow's steps. If the new handlers do all that this run needs, add "${graphId}" to acceptedGraphs and retry; the added steps do not run. Otherwise submit a new run with another key, which repeats every effect`;
}

/** Rejects a schedule or a workflow that would call a handler without the order that the handler has declared. */
export function validateDeclaredOrder(state: ApiState, task: TaskDefinition): string | undefined {
  const isSchedule = task.schedule.kind === 'cron';
  if (!isSchedule && (task.executor.kind !== 'workflow' || fannedStepOf(task) !== undefined)) return undefined;
  const steps = allSteps(stepsIn(task));
  for (const { executor } of [task, ...steps, ...steps.flatMap(({ undo }) => undo ?? [])]) {
    const option = missingOrder(task, declaredFor(state, namespaceOf(task.id), executor) ?? {});
    if (option === undefined || executor.kind !== 'function') continue;
    const ofStep = `the handler has ${option}, which a step cannot have; give it to the workflow, or submit the task from a step`;
    return `${executor.name}: ${isSchedule ? notForSchedules(option) : ofStep}`;
  }
  return undefined;
}

export function declareHandlers(context: ApiContext, state: ApiState, request: RequestOf<'declare-handlers'>): void {
  const { handlers, namespace = '' } = request;
  const caller = callerOf(context);
  const isTooLarge = handlers.some(
    ({ name, options = {} }) => name.length > LIMITS.functionNameLength || jsonLength(options) > OPTIONS_LENGTH,
  );
  if (isTooLarge || handlers.length > DECLARED_MAX)
    return reject(context, caller, `handlers: give at most ${DECLARED_MAX}, with shorter names and options`);
  const stored = entriesOf(state.store, MIRROR);
  const byKey = new Map<string, HandlerOptions | null>();
  for (const { name, options: given, isPlain } of handlers) {
    const [key, options] = [handlerKey(namespace, name), optionsOf(given ?? {}, [...OF_OTHER_WORK, 'outerLimit'])];
    const isWorkflow = name.endsWith(WORKFLOW_SUFFIX);
    if (given !== undefined) byKey.set(key, isWorkflow || Object.keys(options).length > 0 ? options : null);
    if (!isWorkflow) byKey.set(key + WORKFLOW_SUFFIX, null).set(key + PLAIN_SUFFIX, isPlain === true ? {} : null);
  }
  const then = [...byKey].flatMap(([key, options]): Operation[] => {
    if (knowsHandlers(state) && plainEqual(options, stored.get(key)?.value ?? null)) return [];
    return [options === null ? { kind: 'delete', key } : put(key, options)];
  });
  if (then.length === 0 || !state.options.assigns) return context.reply({ type: 'handlers-declared' });
  transact(context, state.store, { compare: [], then, else: [] }, { kind: 'declare', ...caller });
}

export function declarationSettled(context: ApiContext, _: ApiState, settled: Completed<DeclareContinuation>): void {
  respond(context, settled.continuation, { type: 'handlers-declared' });
}

/*
 * Only a durable function can read a signal, and a plain handler would succeed without it. So a run that was submitted
 * by name is marked as durable before it gets a signal, and the signal is refused if no durable function would get it.
 */

type Signalling = OffersContinuation['request'];

const NOT_DURABLE =
  'only a durable function can read a signal, and this run does not have one; deploy the function first, or send no signal';

const STEP_NOT_STARTED =
  "a workflow's step accepts signals once a durable function has started it, and none has yet; send the signal again later";

/** Returns true if the run may get the signal. Otherwise this refuses it, or passes the request to `offersRead` later. */
export function mayHaveReader(context: ApiContext, state: ApiState, request: Signalling, run: RunRecord): boolean {
  const { executionId, task, stepsBefore } = run;
  if (task.durable === true) return true;
  if (task.executor.kind !== 'function' || !mayBeDurable(run)) {
    refuseSignal(context, request, executionId);
    return false;
  }
  // A workflow's steps have no declarations, and the mark would pause a plain step for good.
  if (stepsBefore !== undefined) {
    respond(context, request, { type: 'not-signalled', executionId, code: 'unknown-run', reason: STEP_NOT_STARTED });
    return false;
  }
  if (!isDeclaredPlain(state, task) || (request.kind === 'signal' && request.isOffered === true)) return true;
  // The declaration may be from a worker that a deploy is replacing.
  const [{ replyTo }, workType] = [request, durableType(task.executor.name)];
  const continuation: OffersContinuation = { kind: 'offers', replyTo, executionId, workType, request };
  readStore(context, state.store, [{ kind: 'range', prefix: KEYS.workers, limit: 0 }], continuation);
  return false;
}

/** Returns the request if a worker offers the durable function, and otherwise refuses it. */
export function offersRead(context: ApiContext, settled: Completed<OffersContinuation>): Signalling | undefined {
  const { request, executionId, workType } = settled.continuation;
  const offers = entriesIn(settled.results).entries.map((entry) => decode(announcementType, entry)?.value.offer);
  if (offers.some((offer) => offer?.types?.includes(workType) === true)) return request;
  refuseSignal(context, request, executionId);
  return undefined;
}

function refuseSignal(context: ApiContext, request: Signalling, executionId: string): void {
  respond(context, request, { type: 'not-signalled', executionId, code: 'not-durable', reason: NOT_DURABLE });
}
