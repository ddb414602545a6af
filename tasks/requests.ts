import {
  schedulerRequests,
  type SchedulerAnswer,
  type SchedulerRequest,
  type Signal,
} from '../scheduler/requests/index.js';
import { submittedRunId, type TaskDefinition, type StoredValue } from '../scheduler/model/index.js';
import type { RequestFailure, SchedulerReply } from '../service/client/scheduler-client.js';
import { SchedulerUnavailable, TaskRejected } from './errors.js';
import { withoutUndefined } from '../service/client/without-undefined.js';

/* Sends the library's requests to the scheduler's API actor, and turns its replies into results or errors. */

/** While the outcome of an idempotent request is unknown, a connection resends it for up to this many timeouts. */
export const UNKNOWN_OUTCOME_TIMEOUTS = 3;

/** Sends requests to the scheduler's API actor, and generates submission ids. */
export interface SubmittingClient {
  /** Sends a request, and retries while the cluster is unavailable. Never rejects. */
  ask(request: SchedulerRequest): Promise<SchedulerReply>;
  nextSubmissionId(): string;
  /** The namespace that the client's token is confined to, if the client has asked the cluster. */
  readonly namespace?: string | undefined;
}

/**
 * Returns a source of submission ids that start with `prefix`. The ids increase, so that the store inserts each id next
 * to the previous one. Random ids would have poor locality.
 */
export function submissionIds(prefix: string): () => string {
  let submissions = 0;
  return () => prefix + (submissions++).toString(36).padStart(6, '0');
}

/** Like `submissionIds`, with a random prefix that distinguishes the ids from those of every other client. */
export function randomSubmissionIds(): () => string {
  // Twelve URL-safe characters, of which the first must be a letter or digit.
  const base64 = btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(9))));
  return submissionIds(base64.replaceAll('+', '-').replaceAll('/', '_').replace(/^[-_]/, '0'));
}

/** The run that a submission created, or the existing run with the same `key`. The id is '' for a schedule. */
export interface Accepted {
  readonly executionId: string;
  readonly isDuplicate: boolean;
}

/** Submits a run, or creates or replaces a schedule. A durable run gets `signal` in the same request. */
export async function submitTask(
  client: () => SubmittingClient,
  task: TaskDefinition,
  signal?: Signal,
): Promise<Accepted> {
  const submissionId = client().nextSubmissionId();
  // `keepsSchedule` lets a run be submitted although a schedule has the same id as its task.
  const request = { type: 'submit', submissionId, task, keepsSchedule: true } as const;
  const answer = await sendSubmission(client, task.id, signal === undefined ? request : { ...request, signal });
  // A request is resent after a timeout. It may then find the run from its own first try, which is not a duplicate.
  // Only the end of the id is compared, because a member puts the token's namespace in front.
  const isDuplicate = answer.isDuplicate && !answer.executionId.endsWith(submittedRunId(task.id, submissionId));
  return { executionId: answer.executionId, isDuplicate };
}

/** The options of `Run.retry`. */
export interface RetryRunOptions {
  /**
   * Replaces the input. A different input starts from the top, with new idempotency keys. A durable run with signals or
   * uncompensated effects then needs `fresh` too.
   */
  readonly input?: unknown;
  /** Starts from the top with new idempotency keys, so the effects of the old run can happen again. */
  readonly fresh?: boolean;
  /**
   * The steps of a durable run or a workflow that count as undone. Their effects happen again, with new keys. A refusal may also ask
   * for a signal's name, `same:signals` or `same:values`.
   */
  readonly repeat?: readonly string[];
  /** Overrides a refusal: the effects of the steps outside `repeat` still stand, so they keep their results or keys. */
  readonly keepOthers?: boolean;
  /** Rejects a retry that would start from the top, such as one with a different input. */
  readonly fromFailedStep?: boolean;
}

/** Implements `Run.retry`. The request leaves out the options that have their default values. */
export async function retryRun(
  client: () => SubmittingClient,
  executionId: string,
  stored: StoredValue | undefined,
  { fresh = false, repeat = [], keepOthers = false, fromFailedStep = false }: RetryRunOptions,
): Promise<Accepted> {
  const changes = stored && { input: stored.value, ...(stored.types !== undefined && { inputTypes: stored.types }) };
  const request = {
    type: 'retry-run',
    submissionId: client().nextSubmissionId(),
    executionId,
    ...changes,
    ...(fresh !== false && { fresh }),
    ...(repeat.length !== 0 && { repeat }),
    ...(keepOthers !== false && { keepOthers }),
    ...(fromFailedStep && { fromFailedStep }),
  } as const;
  requireWellFormed(executionId, request);
  return sendSubmission(client, executionId, request);
}

/** Runs a schedule's task once. Resolves with the run id. */
export async function runSchedule(client: () => SubmittingClient, taskId: string): Promise<string> {
  const request = { type: 'run-schedule', submissionId: client().nextSubmissionId(), taskId } as const;
  return (await sendSubmission(client, taskId, request)).executionId;
}

/** Sends a request that the cluster deduplicates. Rejects with `TaskRejected` or `SchedulerUnavailable`. */
export async function sendSubmission(
  client: () => SubmittingClient,
  name: string,
  request: SchedulerRequest,
): Promise<Accepted> {
  const reply = await client().ask(request);
  if (!reply.ok) requireWellFormed(name, request);
  const answer = unwrapReply(reply);
  if (answer.type === 'accepted' || answer.type === 'signalled') return answer;
  const rejection = new TaskRejected(`${name}: ${rejectionReason(answer)}`);
  throw answer.type === 'not-signalled' ? Object.assign(rejection, { code: answer.code }) : rejection;
}

function rejectionReason(answer: SchedulerAnswer): string {
  if (answer.type === 'no-schedule')
    return `there is no schedule ${answer.taskId}; schedules.list() shows the existing ones`;
  return 'reason' in answer ? answer.reason : `unexpected response from the scheduler: ${answer.type}`;
}

/**
 * Throws a `TaskRejected` that names the malformed field, if there is one. To save time, `sendSubmission` calls it only
 * after a request has failed.
 */
function requireWellFormed(name: string, request: SchedulerRequest): void {
  const problem = schedulerRequests.check(request);
  if (problem !== undefined) throw new TaskRejected(`${name}: ${problem.replace(/^[\w-]+\.submit\.task\./, '')}`);
}

/** Unwraps a reply. Throws `TaskRejected` if a member refused the request, and otherwise `SchedulerUnavailable`. */
export function unwrapReply<Result>(reply: { readonly ok: true; readonly result: Result } | RequestFailure): Result {
  if (reply.ok) return reply.result;
  throw 'refusal' in reply
    ? new TaskRejected(reply.error)
    : new SchedulerUnavailable(reply.error, reply.mayHaveHappened);
}

/** Sends a request and expects a response of this type. Rejects with `TaskRejected` or `SchedulerUnavailable`. */
export async function sendRequest<Type extends SchedulerAnswer['type']>(
  client: SubmittingClient,
  given: SchedulerRequest,
  type: Type,
): Promise<Extract<SchedulerAnswer, { type: Type }>> {
  const request = withoutUndefined(given);
  const problem = schedulerRequests.check(request);
  if (problem !== undefined) throw new TaskRejected(problem);
  const answer = unwrapReply(await client.ask(request));
  if (answer.type === type) return answer as Extract<SchedulerAnswer, { type: Type }>;
  throw new TaskRejected(rejectionReason(answer));
}

/** Yields every page of a paginated request. Rejects like `sendRequest`. */
export async function* pagesOf<Type extends 'schedules' | 'quotas'>(
  client: () => SubmittingClient,
  request: Extract<SchedulerRequest, { type: 'schedules' | 'quotas' }> & { readonly type: Type },
): AsyncGenerator<Extract<SchedulerAnswer, { type: Type }>, void> {
  let after: string | undefined;
  do {
    const page = await sendRequest<Type>(client(), { ...request, ...(after && { after }) }, request.type);
    yield page;
    after = (page as { readonly next?: string }).next;
  } while (after !== undefined);
}
