// The application's users and its operator. This process never crashes, so it knows everything that they were told.
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RunFailure } from '../../../../tasks/index.js';
import { FAULT_MS, type Job, type Operation } from '../../application/application.js';
import { report } from '../../application/observations.js';
import { application } from '../environment.js';
import { audit, drain } from './audit.js';
import { Caller, unfinished } from './hosts.js';
import { endedRuns, runJob } from './jobs.js';
import { finishOperations, operate, resumeTasks, setFaultPoints } from './operator.js';
import { pruneArchive } from './pruning.js';
import { isInstalled } from '../../application/packages.js';
import { RACE_EXERCISES, type Exercise } from '../../application/themes.js';

/** The user gives up if no run has ended for this long. A compensation counts too, because each may wait 30 s. */
const STALL_MS = 60_000;
/**
 * Long enough for the store to drop all runs: the shortened hour of `replacements/history-limits.ts`, and time to clean
 * up.
 */
const HISTORY_MS = 4 * 60_000;
/** A store that needs space can forget a run this long after its end. */
const RECEIPT_MS = 62_000;
/** These exercises may take `HISTORY_MS`. They wait for retention, for late requests, or for seconds after each of many store failures. */
const SLOW_EXERCISES: readonly Exercise[] = [
  'retention',
  'stoppedWorkflows',
  'archivedRuns',
  'outbox',
  'failingAppends',
  'failingSessions',
];

const jobs: Job[] = [];
/** The work that starts only after the faults. */
const calmWork: (() => Promise<unknown>)[] = [];
const exercises: Exercise[] = [];
const runningJobs: Promise<unknown>[] = [];
const operations: Promise<unknown>[] = [];

// The simulator sends the workload as messages.
process.on('message', (text: string) => {
  const item = JSON.parse(text) as Job | Operation;
  if (item.kind === 'exercise') exercises.push(item.exercise);
  else if (item.kind === 'job') {
    jobs.push(item);
    if (item.awaitsCalm) calmWork.push(() => runJob(item));
    else runningJobs.push(runJob(item));
  } else {
    // The deadlines of signals can only be checked without faults, so the user fills the cart a second time.
    if (item.kind === 'cart') calmWork.push(() => operate(item));
    operations.push(operate(item));
  }
});

// The receiver of failure notifications.
createServer((request, response) => {
  const key = String(request.headers['idempotency-key']);
  const reportAlert = (body: unknown): void => report({ type: 'alerted', runId: (body as RunFailure).runId, key });
  const reportInvalidBody = (error: unknown): void => {
    // Any other error means that the connection broke.
    if (error instanceof SyntaxError) report({ type: 'mismatch', message: "a webhook's body is not JSON" });
  };
  json(request)
    .then(reportAlert, reportInvalidBody)
    .then(
      () => response.end(),
      () => undefined,
    );
}).listen(80);

/** Runs `work`. If no run ends for `stallMs`, it ends the simulation with a list of what is unfinished. */
async function withinDeadline(work: () => Promise<void>, stallMs = STALL_MS): Promise<void> {
  let progress = { count: endedRuns.size, atMs: performance.now() };
  const timer = setInterval(() => {
    if (endedRuns.size > progress.count) progress = { count: endedRuns.size, atMs: performance.now() };
    if (performance.now() > progress.atMs + stallMs) void giveUpUnlessCompensating();
  }, 2_000);
  await work();
  clearInterval(timer);
}

async function giveUpUnlessCompensating(): Promise<void> {
  const awaited = [...[...unfinished].map(({ text }) => text), 'the audit'];
  const asked = application.apps.map((host) => new Caller('operator', host).insist('hasCompensatedWithin', STALL_MS));
  const answers = await Promise.race([Promise.all(asked), sleep(1_000, [false])]);
  if (!answers.includes(true)) report({ type: 'user-finished', unfinished: awaited });
}

/** Lets the relay of `app1` see the rows that it has held back, once the store has forgotten their runs. */
async function deliverLateRows(): Promise<void> {
  const host = new Caller('operator', 'app1');
  if (!(await host.insist('hasLateRows'))) return;
  await sleep(RECEIPT_MS);
  await withinDeadline(async () => {
    await drain();
    await host.insist('deliverLateRows');
    await drain();
  });
}

/** Runs an exercise on the application's first host. The races need a store that delays requests. */
async function exercise(name: Exercise): Promise<void> {
  await setFaultPoints(RACE_EXERCISES.some((race) => race === name) ? { 'store.delay-request': 30 } : {});
  await new Caller(name, application.apps[0]).insist('exercise', name);
}

// The phases of a seed: faults, calm, audit and exercises.
await sleep(FAULT_MS);
await withinDeadline(async () => {
  await Promise.all([...operations, finishOperations()]);
  await resumeTasks();
  await Promise.all([...runningJobs, ...calmWork.map((start) => start())]);
  await drain();
});
if (application.outlivesHistory) await sleep(HISTORY_MS);
if (application.cluster?.delaysRows) await deliverLateRows();
await withinDeadline(() => audit(jobs));
for (const name of exercises)
  await withinDeadline(() => exercise(name), SLOW_EXERCISES.includes(name) ? HISTORY_MS : STALL_MS);
if (application.outlivesHistory && isInstalled('node-sqlite3-wasm')) await pruneArchive();
report({ type: 'user-finished', unfinished: [] });
