// Starts the writers, lets their work pile up, and then helps every run to its end.
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { Scheduler, type Run } from '../../../tasks/index.js';
import { observe } from '../../../sim/process/observe.js';
import { insist } from './insist.js';
import { CONNECTION, readPlan, TOKEN, largeValue, VALUES, type Writer } from './plan.js';
import { registerSaga, registerWorkflow } from './tasks.js';

/** For this long, the task `sink` is paused and no run gets its `review` signal. */
const PILE_UP_MS = 20_000;
/** After this long, the user reports the work that is still open. */
const DEADLINE_MS = 900_000;
const SCHEDULES = 6;
/** How many runs each writer submits. Default: `VALUES`. */
const RUNS: Partial<Record<Writer, number>> = {
  checkpoints: 4 * VALUES,
  ticks: SCHEDULES,
  workflows: VALUES / 3,
  steps: VALUES / 2,
  'concurrent-steps': VALUES / 3,
  'steps-after-signal': VALUES / 2,
  'child-inputs': 2,
  'child-results': VALUES / 3,
  grandchildren: 1,
  compensations: VALUES / 2,
  oversized: 1,
  'order-keys': VALUES / 3,
  'second-signals': VALUES / 3,
  sagas: VALUES / 2,
};

const scheduler = new Scheduler({ ...CONNECTION, concurrency: 0, log() {} });
const workflow = registerWorkflow(scheduler);
const saga = registerSaga(scheduler);
/** The task of the writers `inputs`, `ticks` and `child-inputs`. Its runs fill the store while it is paused. */
const sink = scheduler.task('sink');
/** The work that the user is still waiting for. */
const unfinished = new Set<string>();
/** The runs that have asked for their signal. */
const asked = new Set<string>();

/** Reports the store's size every second, until the simulation ends. */
async function measure(): Promise<never> {
  const headers = { authorization: `Bearer ${TOKEN}` };
  for (;;) {
    const status = await fetch(`${CONNECTION.url}/api/v1/status`, { headers, signal: AbortSignal.timeout(5_000) })
      .then((response) => response.json() as Promise<{ capacity?: { used: number } }>)
      .catch(() => undefined);
    if (status?.capacity !== undefined) observe({ type: 'store-measured', bytes: status.capacity.used });
    await sleep(1_000);
  }
}

/**
 * Signals the waiting runs one at a time, alternating between the oldest and the newest. A full store lends its spare
 * capacity to one run, and a signalled run must finish even if one that still waits has borrowed it.
 */
async function review(): Promise<never> {
  for (let count = 0; ; count++) {
    const runId = [...asked].at(count % 2 === 0 ? 0 : -1);
    if (runId === undefined) await sleep(200);
    else {
      const run = scheduler.run(runId);
      unfinished.add(`the signalled run ${runId}`);
      await signal(run, 'review', null);
      await insist(() => run.result());
      unfinished.delete(`the signalled run ${runId}`);
      asked.delete(runId);
    }
  }
}

function signal(run: Run<unknown>, name: string, sent: unknown): Promise<unknown> {
  return insist(() => run.signal(name, sent, { key: name }));
}

/** The writer `ticks`: a schedule piles up runs of the paused `sink`, and is removed soon after the resume. */
async function tick(id: string): Promise<void> {
  await insist(() => sink.schedule(id, { cron: '* * * * * *', overlap: 'allow' }, largeValue()));
  await sinkResumed;
  await sleep(5_000);
  await insist(() => scheduler.schedules.remove(id));
}

/** Submits one run of a writer, sends it the signals or the cancellation that it waits for, and reports its end. */
async function submit(writer: Writer, key: string, index: number): Promise<void> {
  const run = await insist((): Promise<Run<unknown>> => {
    if (writer === 'inputs') return sink.submit(largeValue(), { key });
    if (writer === 'workflows') return workflow.submit(null, { key });
    if (writer === 'sagas') return saga.submit(null, { key });
    const task = scheduler.task(writer, { retry: { maxAttempts: 50, initialMs: 20_000 } });
    if (writer === 'results') return task.submit(key, { key });
    return writer === 'order-keys' ? task.submit(index, { key, orderKey: `k${index}` }) : task.submit(null, { key });
  });
  const ended = insist(() => run.result()).then(() => 'succeeded', String);
  if (writer === 'signals') await signal(run, 'page', largeValue());
  if (writer === 'steps-after-signal') await sleep(3_000).then(() => signal(run, 'start', null));
  for (const name of writer === 'second-signals' ? ['first', 'second'] : [])
    await sleep(PILE_UP_MS + 500 * index).then(() => signal(run, name, null));
  if (writer === 'compensations') await sinkResumed.then(() => insist(() => run.cancel()));
  observe({ type: 'run-ended', writer, key, outcome: await ended });
}

async function write(writer: Writer, index: number): Promise<void> {
  const key = `${writer}-${index}`;
  unfinished.add(key);
  await (writer === 'ticks' ? tick(key) : submit(writer, key, index));
  unfinished.delete(key);
}

// A run posts its id here to ask for its signal.
createServer((request, response) => {
  text(request).then(
    (runId) => response.end(String(asked.add(runId).size)),
    () => undefined,
  );
}).listen(80);
await insist(() => scheduler.start());
await insist(() => sink.pause());
void measure();
const sinkResumed = sleep(PILE_UP_MS).then(() => insist(() => sink.resume()));
void sinkResumed.then(review);
const writes = readPlan().writers.flatMap((writer) =>
  Array.from({ length: RUNS[writer] ?? VALUES }, (_, index) => write(writer, index)),
);
const isLate = await Promise.race([Promise.all(writes).then(() => false), sleep(DEADLINE_MS, true)]);
observe({ type: 'user-finished', unfinished: isLate ? [...unfinished].slice(-5) : [] });
