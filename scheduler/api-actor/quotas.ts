import type { Operation } from '../../protocols/coordinator/index.js';
import { readStore, transact, type Completed } from '../../protocols/recipes/client/client.js';
import { isNamespace, NAMESPACE_FORM } from '../model/namespaces/names.js';
import { validateQuota, quotaIn } from '../model/namespaces/quota.js';
import { KEYS, lastPartOf, quotaKey } from '../store/keys.js';
import { put } from '../store/operations.js';
import { countOpen } from './submit/admission.js';
import type { ApiContext, ApiState } from './state.js';
import { callerOf, reject, respond } from '../requests/responses.js';
import type { RequestOf } from '../requests/messages.js';
import { entriesIn } from '../store/pages.js';
import { needsDispatcher } from './needs-dispatcher.js';
import type { Named, QuotaContinuation } from './continuations.js';

/** Quotas per page. Each needs one count operation, and a read allows at most 128 operations. */
const PAGE = 100;

export function setQuota(context: ApiContext, state: ApiState, { namespace, quota }: Named): void {
  const reason = validateRequest(state, namespace) ?? validateQuota(quota);
  const caller = { submissionId: '', ...callerOf(context) };
  if (reason !== undefined) return reject(context, caller, reason);
  const key = quotaKey(namespace);
  const change: Operation = Object.keys(quota).length === 0 ? { kind: 'delete', key } : put(key, quota);
  const request: QuotaContinuation = { kind: 'quota', step: 'set', namespace, quota, replyTo: context.replyTo() };
  transact(context, state.store, { compare: [], then: [change], else: [] }, request);
}

function validateRequest({ options }: ApiState, namespace: string): string | undefined {
  if (!isNamespace(namespace)) return `namespace: use ${NAMESPACE_FORM}`;
  return options.assigns ? undefined : `quota: ${needsDispatcher('a quota')}`;
}

export function listQuotas(context: ApiContext, { options, store }: ApiState, request: RequestOf<'quotas'>): void {
  const { namespace, after } = request;
  if (!options.assigns) return context.reply({ type: 'quotas', quotas: [] });
  const from = after === undefined ? KEYS.quotas : `${quotaKey(after)}\0`;
  const reading: Operation =
    namespace === undefined
      ? { kind: 'range', prefix: KEYS.quotas, limit: PAGE, from }
      : { kind: 'get', key: quotaKey(namespace) };
  readStore(context, store, [reading], { kind: 'quota', step: 'read', replyTo: context.replyTo() });
}

export function quotaSettled(context: ApiContext, { store }: ApiState, settled: Completed<QuotaContinuation>): void {
  const { continuation: request, results } = settled;
  if (request.step === 'set') {
    return respond(context, request, { type: 'quota-set', namespace: request.namespace, quota: request.quota });
  }
  if (request.step === 'read') {
    const { entries, more } = entriesIn(results);
    const page = entries.map((entry) => ({ namespace: lastPartOf(entry.key), quota: quotaIn(entry) }));
    if (page.length === 0) return respond(context, request, { type: 'quotas', quotas: [] });
    const counts = page.map(({ namespace }) => countOpen(namespace));
    return readStore(context, store, counts, { ...request, step: 'count', page, more });
  }
  const counts = results.map((result) => (result.kind === 'range' ? result.count : 0));
  const quotas = request.page.map((named, index) => ({ ...named, openNow: counts[index] ?? 0 }));
  const last = request.more ? quotas.at(-1) : undefined;
  respond(context, request, { type: 'quotas', quotas, ...(last === undefined ? {} : { next: last.namespace }) });
}
