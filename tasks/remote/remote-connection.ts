import type { RunRecord, TypedResult } from '../../scheduler/model/index.js';
import type { SchedulerRequest } from '../../scheduler/requests/index.js';
import type { SchedulerReply } from '../../service/client/scheduler-client.js';
import { isOldCluster, OLD_CLUSTER, type ClusterAge } from '../../service/control/old-releases.js';
import type { LogPage, LogQuery } from '../../service/run-logs/lines.js';
import { closedBefore, type Connection, type EndedRun } from '../connection.js';
import { TaskRejected } from '../errors.js';
import { randomSubmissionIds, unwrapReply } from '../requests.js';
import { rowOf, type Verb } from '../../service/client/request-table.js';
import type { RequestQueue } from './request-queue.js';

type ResultResponse =
  | ({ readonly type: 'succeeded' } & TypedResult)
  | { readonly type: 'shown'; readonly execution: RunRecord | null };

type Hello = ClusterAge & { readonly coordinator: string; readonly namespace?: string };

/** A connection to a cluster's HTTP API. */
export class RemoteConnection implements Connection {
  readonly nextSubmissionId = randomSubmissionIds();
  namespace: string | undefined;

  constructor(protected readonly queue: RequestQueue) {}

  ask({ type: verb, ...fields }: SchedulerRequest): Promise<SchedulerReply> {
    // A request for a service's instances is a long poll if it has `unlike`, which stands for the list that the caller knows.
    const kind = verb === 'instances' && 'unlike' in fields ? 'watch' : rowOf(verb as Verb).kind;
    return this.queue.call({ verb, ...fields }, kind) as Promise<SchedulerReply>;
  }

  async ended(executionId: string): Promise<EndedRun | null> {
    const outcome = await this.queue.call({ verb: 'result', executionId }, 'watch');
    // A watch is retried until the cluster refuses it or the connection is closed.
    if (!outcome.ok && outcome.refusal === undefined) throw closedBefore(executionId);
    const response = unwrapReply(outcome) as ResultResponse;
    return response.type === 'shown' ? response.execution : response;
  }

  async heldBack(executionId: string): Promise<string | undefined> {
    const response = unwrapReply(await this.queue.call({ verb: 'held-back', executionId }, 'read'));
    return (response as { readonly reason: string | null }).reason ?? undefined;
  }

  async readLogs(query: LogQuery): Promise<LogPage | null> {
    const response = unwrapReply(await this.queue.call({ verb: 'logs', ...query }, 'read'));
    return (response as { readonly page: LogPage | null }).page;
  }

  /** Checks that the cluster responds, accepts the token and is not too old. Resolves with the name of its coordinator. */
  async hello(): Promise<string> {
    const hello = unwrapReply(await this.queue.call({ verb: 'hello' }, 'read')) as Hello;
    if (isOldCluster(hello)) throw new TaskRejected(OLD_CLUSTER);
    this.namespace = hello.namespace;
    return hello.coordinator;
  }
}
