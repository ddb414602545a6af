import { join } from 'node:path';
import type { TaskDefinition } from '../../scheduler/index.js';
import { DEFAULT_RETRY, DEFAULT_SIMULATE, type RunRecord, type RunState } from '../../scheduler/model/index.js';
import { responseOf, withRuns } from '../../scheduler/api-actor/lists/partial-list.js';
import { withinNamespace } from '../../scheduler/model/namespaces/names.js';
import type { ListQuery } from '../../scheduler/requests/index.js';
import type { Listed } from '../client/run-search.js';
import { packRun } from '../../scheduler/store/packed-run.js';
import type { ArchivedRun } from '../client/node-archive.js';
import { Connection, type Location } from './database/connection.js';
import type { Call } from './database/operations.js';
import { recordOf } from './database/records.js';

export interface RunSketch {
  readonly task: string;
  readonly endedMs: number;
  readonly state?: RunState;
  readonly durationMs?: number;
  readonly error?: string;
  readonly id?: string;
  /** A cron expression, for a run of a schedule. */
  readonly cron?: string;
  readonly definition?: Partial<TaskDefinition>;
}

const OUTCOMES = { FAILED: 'failed', CANCELLED: 'cancelled' } as const;
let made = 0;

/** A finished run with one attempt. */
export function finishedRun(sketch: RunSketch): RunRecord {
  const { task, endedMs, error = '', state = error === '' ? 'SUCCEEDED' : 'FAILED', durationMs = 100, cron } = sketch;
  const startedMs = endedMs - durationMs;
  const rules = { timeZone: 'UTC', misfire: 'run-once', misfireGraceMs: 5_000, overlap: 'skip' } as const;
  const outcome = OUTCOMES[state as keyof typeof OUTCOMES] ?? 'succeeded';
  return {
    executionId: sketch.id ?? (cron === undefined ? `${task}=${(made++).toString(36)}` : `${task}@${startedMs}.1`),
    task: {
      id: task,
      description: '',
      schedule: cron === undefined ? { kind: 'now' } : { kind: 'cron', expression: cron, ...rules },
      executor: { kind: 'function', name: task.replace(/.*:/, ''), input: null },
      retry: DEFAULT_RETRY,
      timeoutMs: 60_000,
      leaseMs: 3_000,
      dedupeKey: '',
      simulate: DEFAULT_SIMULATE,
      ...sketch.definition,
    },
    generation: cron === undefined ? 0 : 1,
    nominalMs: cron === undefined ? 0 : startedMs,
    state,
    createdMs: startedMs - 5,
    notBeforeMs: startedMs - 5,
    attempt: 1,
    claim: null,
    history: [{ attempt: 1, worker: 'n1', startedMs, endedMs, outcome, detail: error }],
    result: null,
    finishedMs: endedMs,
  };
}

export function archived(run: RunRecord): ArchivedRun {
  return { id: run.executionId, record: recordOf(packRun(run) ?? run) };
}

/** Opens an archive on the calling thread. */
export function openArchive(location: Location): { readonly call: Call; close(): Promise<void> } {
  const connection = new Connection(location);
  return { call: ((name, ...args) => connection.run(name, args)) as Call, close: () => connection.close() };
}

/** Writes runs into the SQLite archive of a node that is not running. */
export async function writeArchive(
  dataDirectory: string,
  runs: readonly RunRecord[],
  cluster = 'single',
): Promise<void> {
  const archive = openArchive({ cluster, file: join(dataDirectory, 'archive', 'runs.sqlite') });
  await archive.call('copy', runs.map(archived), Date.now()).finally(() => archive.close());
}

/** Lists finished runs as the API actor would, if the store held `runs`. */
export function storeListing(runs: readonly RunRecord[]): (query: ListQuery) => Promise<Listed> {
  return async (query) => {
    const empty = { query: withinNamespace(query), firstRevision: null, open: [], done: [], schedules: [] };
    return responseOf(withRuns(empty, 'done', runs)) as Listed;
  };
}
