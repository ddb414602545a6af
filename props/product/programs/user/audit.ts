// Reads the history after all jobs have ended. The properties compare the responses with what happened.
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { itemAt } from '../../../required.js';
import type { Job } from '../../application/application.js';
import { report } from '../../application/observations.js';
import { application } from '../environment.js';
import type { Search } from '../host/calls.js';
import { Caller, waitUntil } from './hosts.js';
import { endedRuns, TRANSIENT } from './jobs.js';
import { members, waitForOutbox } from './operator.js';

const auditor = new Caller('audit');

/** Waits for the runs that no user awaits, and then submits more than a small store can hold at one time. */
export async function drain(): Promise<void> {
  await waitForOutbox();
  let emptyPolls = 0;
  // A run that moves between states can be missing from one poll, so two in a row must be empty.
  await waitUntil(async () => {
    const lists = await Promise.all(
      (['PENDING', 'RUNNING'] as const).map((state) => auditor.insist('list', { state })),
    );
    const [open] = lists.flatMap(({ runs }) => runs);
    emptyPolls = open === undefined ? emptyPolls + 1 : 0;
    return emptyPolls > 1 ? undefined : `the end of ${open?.runId}`;
  });
  const { capacityBytes } = application;
  // Seven fifths of a small store fit only if it drops finished runs. Any other store must just accept new work.
  const sizes = capacityBytes === undefined ? [0] : Array<number>(7).fill(capacityBytes / 5);
  for (const size of sizes) await auditor.insist('fill', size);
}

/**
 * Lists all runs, tries searches, and reads each ended run and the statistics. It checks nothing itself: every call is
 * reported, and the properties check the replies.
 */
export async function audit(jobs: readonly Job[]): Promise<void> {
  // Responses of the HTTP API can be a second old.
  await sleep(1_000);
  report({ type: 'phase', phase: 'audit' });
  report({ type: 'clock-read', wallMs: Date.now() });
  const { runs } = await auditor.insist('list', {});
  const sample = runs[randomInt(runs.length || 1)];
  // The name and the error match parts of `durable1` and `100% refused`, in another case.
  const searches: Search[] = [
    ...(['SUCCEEDED', 'FAILED', 'CANCELLED'] as const).map((state) => ({ state })),
    { namespace: 'acme' },
    { name: 'URABLE' },
    { error: '100% REFUSED' },
    { attributes: { plan: 'beta' } },
    { key: jobs.find(({ options }) => options.key)?.options.key ?? 'none' },
    ...(sample ? [{ task: sample.task }, { sinceMs: sample.endedMs }, { untilMs: sample.endedMs }] : []),
  ];
  const anySearch = (): Search => itemAt(searches, randomInt(searches.length));
  const combined = Array.from({ length: application.cluster ? 2 : 5 }, () => ({ ...anySearch(), ...anySearch() }));
  // Cluster seeds are slow, so they try only a third of the searches that have no state.
  const chosen = searches.filter(({ state }) => !application.cluster || state !== undefined || randomInt(3) === 0);
  const notifications = runs.filter(({ task }) => task.endsWith('.on-failure'));
  const withoutEmptyRange = combined.filter(({ sinceMs, untilMs }) => !sinceMs || !untilMs);
  const jobAt = (path: string): Job | undefined => jobs.find(({ id }) => id === path);
  await Promise.all([
    ...notifications.slice(0, 1).map(({ runId }) => auditor.retrying(TRANSIENT, 'logs', runId, {})),
    ...[...chosen, ...withoutEmptyRange].map((search) => auditor.insist('list', search)),
    ...[...endedRuns].map(([runId, path]) => auditRun(runId, path, jobAt(path))),
  ]);
  if (application.hasDatabase) await auditor.insist('effects');
  for (const route of ['history/tasks', 'history/series', 'status']) await anyMember(route)?.once('http', 'GET', route);
  report({ type: 'phase', phase: 'audited' });
}

/** Reads a run's result again. For a job's own run, it also reads the record, the log and the steps. */
async function auditRun(runId: string, path: string, job: Job | undefined): Promise<void> {
  const reader = new Caller(path);
  await reader.insist('result', runId);
  if (job === undefined) return;
  if (job.program.input.size < 1_000) await anyMember(path)?.once('record', runId);
  const log = await reader.retrying(TRANSIENT, 'logs', runId, {});
  if (log?.ranges.length)
    await reader.retrying(TRANSIENT, 'logs', runId, randomInt(2) === 0 ? { tail: 2 } : { attempt: 1 });
  if (job.program.statements.length > 0) await anyMember(path)?.once('steps', runId);
}

/** Undefined if the members have no HTTP API. */
function anyMember(path: string): Caller | undefined {
  return application.settings === 'folder' ? undefined : new Caller(path, members[randomInt(members.length)]);
}
