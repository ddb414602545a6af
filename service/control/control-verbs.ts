import { randomUUID } from 'node:crypto';
import type { RunningNode } from '../../runtime/node/index.js';
import type { SchedulerRequest } from '../../scheduler/requests/index.js';
import { isDeclared } from '../../scheduler/model/index.js';
import { failure } from '../client/replies.js';
import { changeMembers, handOverLeadership, UnsettledChange } from '../membership/member-changes.js';
import type { NodeStatus } from '../status/node-status.js';
import type { LogQuery } from '../run-logs/lines.js';
import { logsOf } from '../run-logs/node-logs.js';
import { SchedulerClient, type RequestFailure } from '../client/scheduler-client.js';
import type { ControlRequestBody, ControlReply, ControlResult, Result } from './control-protocol.js';
import type { MatchingChange } from '../client/matching-runs.js';
import { requireArchive } from '../client/node-archive.js';
import type { TokenRequest } from './token-admin.js';
import type { FindOutage } from '../lifecycle/node-part.js';

type Operation = Extract<ControlRequestBody, { verb: 'task-stats' | 'backup' | 'change-members' | 'hand-over' }>;

/** Executes control requests, whether they arrive over the socket or over HTTP. */
export class ControlVerbs {
  readonly scheduler: SchedulerClient;

  constructor(
    readonly node: RunningNode,
    readonly status: () => NodeStatus,
    private readonly findOutage: FindOutage,
    private readonly dataDirectory?: string,
  ) {
    this.scheduler = new SchedulerClient(node, findOutage);
  }

  /** Executes a request, ignoring its `id`. Never rejects. */
  ask(request: ControlRequestBody & { readonly id?: unknown }): Promise<ControlReply> {
    if (request.verb === 'submit') return this.#submit(request);
    if (request.verb === 'change-matching') return this.#changeMatching(request);
    if (request.verb === 'preview-retry') return this.#previewRetry(request);
    if (request.verb === 'logs') return this.readLogs(request);
    if (request.verb === 'tokens' || request.verb === 'create-token' || request.verb === 'revoke-token')
      return this.#manageTokens(request);
    const { verb: type, id: _id, ...fields } = request;
    if (type === 'status' || type === 'diagnose') return this.#describe(type);
    if (type === 'task-stats' || type === 'backup' || type === 'change-members' || type === 'hand-over')
      return this.#operate(request);
    return this.scheduler.ask({ type, ...fields } as SchedulerRequest);
  }

  async readLogs(query: LogQuery): Promise<{ readonly ok: true; readonly result: Result<'logs'> } | RequestFailure> {
    const reply = await this.scheduler.ask({ type: 'show', executionId: query.executionId });
    if (!reply.ok) return reply;
    const run = reply.result.type === 'shown' ? reply.result.execution : null;
    const [logs, { readLogPage }] = await Promise.all([logsOf(this.node), import('../run-logs/read-page.js')]);
    const page = run === null ? null : await readLogPage(logs, run, query);
    return { ok: true, result: { type: 'logs', page } };
  }

  close(): void {
    this.scheduler.close();
  }

  #submit(request: Extract<ControlRequestBody, { verb: 'submit' }>): Promise<ControlReply> {
    const { submissionId, task, trace, keepsSchedule = false, signal } = request;
    const optional = { ...(signal && { signal }), ...(trace && { trace }) };
    const submission = { type: 'submit', submissionId, task, keepsSchedule, ...optional } as const;
    const wouldBePruned = task.schedule.kind === 'cron' && isDeclared(submissionId);
    return wouldBePruned ? this.#submitUndeclared(submission) : this.scheduler.ask(submission);
  }

  /**
   * Submits a schedule under a random submission id. The CLI's `--once` sends a hash of the definition as the id.
   * Definitions files use the same kind of id, so `prune` could remove the schedule. A random id is safe, because
   * resubmitting an unchanged schedule has no effect.
   */
  async #submitUndeclared(submission: Extract<SchedulerRequest, { type: 'submit' }>): Promise<ControlReply> {
    const { submissionId } = submission;
    const reply = await this.scheduler.ask({ ...submission, submissionId: randomUUID() });
    return reply.ok && 'submissionId' in reply.result ? { ok: true, result: { ...reply.result, submissionId } } : reply;
  }

  async #changeMatching(request: MatchingChange & { verb: unknown; id?: unknown }): Promise<ControlReply> {
    const { verb: _verb, id: _id, ...change } = request;
    const page = await (await import('../client/matching-runs.js')).changeMatching(this.scheduler, change);
    return 'ok' in page ? page : { ok: true, result: { type: 'matching-changed', ...page } };
  }

  async #previewRetry(request: Extract<ControlRequestBody, { verb: 'preview-retry' }>): Promise<ControlReply> {
    const { executionId, repeat, keepOthers } = request;
    const options = { ...(repeat && { repeat }), ...(keepOthers && { keepOthers }) };
    const preview = await this.scheduler.previewRetry(executionId, options);
    return 'ok' in preview ? preview : { ok: true, result: { type: 'retry-preview', ...preview } };
  }

  async #manageTokens(request: TokenRequest): Promise<ControlReply> {
    const outage = this.findOutage();
    if (outage !== undefined) return failure(outage);
    return (await import('./token-admin.js')).manageTokens(this.node, request);
  }

  async #describe(verb: 'status' | 'diagnose'): Promise<ControlReply> {
    if (verb === 'status') return { ok: true, result: { type: 'status', ...this.status() } };
    const { diagnose } = await import('../status/diagnosis.js');
    return { ok: true, result: { type: 'diagnosis', ...(await diagnose(this.node, this.findOutage() === undefined)) } };
  }

  async #operate(request: Operation): Promise<ControlReply> {
    const outage = this.findOutage('store');
    if (outage !== undefined) return failure(outage);
    try {
      return { ok: true, result: await this.#carryOut(request) };
    } catch (error) {
      return failure((error as Error).message, error instanceof UnsettledChange);
    }
  }

  async #carryOut(request: Operation): Promise<ControlResult> {
    if (request.verb === 'task-stats')
      return { type: 'task-stats', ...(await requireArchive(this.node).taskStats(request)) };
    if (request.verb === 'backup') {
      const { takeBackup } = await import('../backup/take-backup.js');
      await takeBackup(this.node, request.file, this.dataDirectory);
      return { type: 'backed-up', file: request.file };
    }
    const { members, ...status } = this.status();
    if (members === undefined)
      throw new Error('only a raft cluster supports membership changes and leadership transfer');
    if (request.verb === 'hand-over') {
      return { type: 'handed-over', leader: await handOverLeadership(this.node, request.to) };
    }
    return { type: 'members-changed', voters: await changeMembers(this.node, members, request, status) };
  }
}
