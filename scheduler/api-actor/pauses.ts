import type { Operation } from '../../protocols/coordinator/index.js';
import { readStore, transact, type Completed, type Transaction } from '../../protocols/recipes/client/client.js';
import { FULL_ID_FORM, isFullTaskId, isIn, qualified } from '../model/namespaces/names.js';
import { observe } from '../observations.js';
import { KEYS, lastPartOf, pausedTaskKey } from '../store/keys.js';
import { isAbsent, isPresent, put } from '../store/operations.js';
import { LIST_LIMIT, type RequestOf } from '../requests/messages.js';
import type { ApiContext, ApiState } from './state.js';
import { callerOf, reject, respond } from '../requests/responses.js';
import { entriesIn } from '../store/pages.js';
import { needsDispatcher } from './needs-dispatcher.js';
import type { Change, PauseContinuation } from './continuations.js';

export function changeTask(context: ApiContext, state: ApiState, { name, change }: Change): void {
  const caller = callerOf(context);
  if (!isFullTaskId(name)) return reject(context, caller, `name: use ${FULL_ID_FORM}`);
  if (!state.options.assigns) return reject(context, caller, needsDispatcher(`cannot ${change} ${name}: this`));
  const key = pausedTaskKey(name);
  const transaction: Transaction =
    change === 'pause'
      ? { compare: [isAbsent(key)], then: [put(key, {})], else: [] }
      : { compare: [isPresent(key)], then: [{ kind: 'delete', key }], else: [] };
  transact(context, state.store, transaction, { kind: 'change-task', name, change, ...caller });
}

export function listPausedTasks(context: ApiContext, state: ApiState, request: RequestOf<'paused-tasks'>): void {
  const { name, namespace, after } = request;
  const cannotBePaused = name !== undefined && !(isFullTaskId(name) && isIn(namespace, name));
  if (!state.options.assigns || cannotBePaused) return context.reply({ type: 'paused-tasks', names: [] });
  const prefix = KEYS.pausedTasks + qualified(namespace ?? '', '');
  const reading: Operation =
    name === undefined
      ? { kind: 'range', prefix, limit: LIST_LIMIT, from: after === undefined ? prefix : `${pausedTaskKey(after)}\0` }
      : { kind: 'get', key: pausedTaskKey(name) };
  readStore(context, state.store, [reading], { kind: 'paused-tasks', replyTo: context.replyTo() });
}

export function pauseSettled(context: ApiContext, _state: ApiState, settled: Completed<PauseContinuation>): void {
  const { kind, continuation, revision, results } = settled;
  if (continuation.kind === 'change-task') {
    const { name, change } = continuation;
    if (kind === 'done')
      observe(context, { type: change === 'pause' ? 'task-paused' : 'task-resumed', name, revision });
    return respond(context, continuation, { type: 'task-changed', name, change, isDuplicate: kind !== 'done' });
  }
  const { entries, more } = entriesIn(results);
  const names = entries.map(({ key }) => lastPartOf(key));
  const next = more ? names.at(-1) : undefined;
  respond(context, continuation, { type: 'paused-tasks', names, ...(next !== undefined && { next }) });
}
