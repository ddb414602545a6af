import type { RunRecord, TypedResult } from '../scheduler/model/index.js';
import type { LogPage, LogQuery } from '../service/run-logs/lines.js';
import { SchedulerUnavailable } from './errors.js';
import type { SubmittingClient } from './requests.js';

/** A finished run. For a run that succeeded and has no steps, a member sends only the result. */
export type EndedRun = RunRecord | ({ readonly type: 'succeeded' } & TypedResult);

/** The library's access to a cluster: through a node in this process, or over HTTP. */
export interface Connection extends SubmittingClient {
  /**
   * Resolves with the run once it has finished, or with null if there is no such run. Keeps waiting through outages.
   * Rejects with `SchedulerUnavailable` if the connection is closed first.
   */
  ended(runId: string): Promise<EndedRun | null>;
  /** See `Run.heldBack`. */
  heldBack(runId: string): Promise<string | undefined>;
  /** Resolves with null if there is no such run. */
  readLogs(query: LogQuery): Promise<LogPage | null>;
}

export const CLOSED = 'the scheduler is closed';

export function closedBefore(runId: string): SchedulerUnavailable {
  return new SchedulerUnavailable(`the scheduler was closed before ${runId} finished`, false);
}
