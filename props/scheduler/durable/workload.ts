import type { Random } from '../../../runtime/ports.js';
import type { SchedulerRequest, TaskDefinition } from '../../../scheduler/index.js';
import { dedupedRunId, runIdOfSubmission, LIMITS, qualified } from '../../../scheduler/model/index.js';
import { pickOne } from '../../../sim/faults/draws.js';
import type { WorkItem } from '../../../sim/index.js';
import { oneIn } from '../workloads/draws.js';
import { task } from '../workloads/tasks/default-tasks.js';
import { TENANT } from '../workloads/tasks/routed-tasks.js';
import { SCRIPTED_FUNCTION, type Instruction } from './script.js';

type Signal = Extract<SchedulerRequest, { type: 'signal' }>['signal'];

export const DURABLE_CLIENT = 'c3';
const RUNS = 6;
const BRIEF = Object.freeze({ minDurationMs: 5, maxDurationMs: 60 });

/** Draws scripted runs, enough signals for all their waits, cancellations and retries. */
export function drawDurableWork(random: Random, faultMs: number): readonly WorkItem[] {
  const bursts = Array.from({ length: 3 }, () => random.between(1_000, faultMs - 3_000));
  const draws = [
    ...Array.from({ length: RUNS }, () => drawRun),
    drawMailbox,
    drawRetriedRun,
    drawCancelledFanOut,
    drawSignalBurst,
  ];
  const items = draws.flatMap((draw, n) => {
    const startMs = pickOne(random, bursts) + random.between(0, 20);
    const id = qualified(oneIn(random, 5) ? TENANT : '', `flow-${n}`);
    return draw(random, id, n).map((item) => ({ ...item, atMs: startMs + item.atMs }));
  });
  // A late copy arrives after its signal has been consumed, or after its run has ended.
  const copies = items
    .filter(() => oneIn(random, 5))
    .map((item) => ({ ...item, atMs: item.atMs + random.between(0, pickOne(random, [5, 5_000])) }));
  return [...items, ...copies].sort((left, right) => left.atMs - right.atMs);
}

function request(atMs: number, executionId: string, fields: SchedulerRequest, retriesOn?: readonly string[]): WorkItem {
  const message = { type: 'request', executionId, request: fields, ...(retriesOn && { retriesOn }) };
  return { atMs, to: `${DURABLE_CLIENT}/client`, message };
}

function submission(n: number, definition: TaskDefinition): WorkItem {
  return request(0, '', { type: 'submit', submissionId: `s${n}`, task: definition });
}

/** Each signal's value is unique. */
function drawSignals(random: Random, n: number, count: number): readonly Signal[] {
  return Array.from({ length: count }, (_, m) => {
    const value = `m${n}.${m}`;
    return { id: value, name: 'go', value, ...(oneIn(random, 3) && { key: value }) };
  });
}

function drawRun(random: Random, id: string, n: number): readonly WorkItem[] {
  const script = drawScript(random, id, true);
  const keyed = oneIn(random, 3) && { dedupeKey: 'k' };
  const definition = { ...scriptedTask(random, id, script), ...keyed };
  const executionId = runIdOfSubmission(definition, `s${n}`);
  const rounds = script.some(({ op }) => op === 'continue') ? 2 : 1;
  const waits = rounds * script.filter(({ op }) => op === 'receive').length;
  const items = drawSignals(random, n, waits)
    .flatMap((signal) => (signal.key === undefined ? [signal] : [signal, { ...signal, id: `${signal.id}b` }]))
    .map((signal) => {
      const submit = { type: 'submit', submissionId: keyed ? signal.id : `s${n}`, task: definition, signal } as const;
      const atMs = random.between(0, pickOne(random, [200, 3_000]));
      return request(atMs, executionId, oneIn(random, 3) ? submit : { type: 'signal', executionId, signal });
    });
  if (oneIn(random, 3)) items.push(request(random.between(0, 3_000), executionId, { type: 'cancel', executionId }));
  return [submission(n, definition), ...items];
}

/** Short runs take turns at one key. Signals often arrive just as a run ends, and then have to start the next one. */
function drawMailbox(random: Random, id: string, n: number): readonly WorkItem[] {
  const receive = { op: 'receive', timeoutMs: 0 } as const;
  const script = [receive, receive, { op: 'step', ms: pickOne(random, [0, 50, 300]) }] as const;
  const definition = { ...scriptedTask(random, id, script), dedupeKey: 'k', dedupeWhileOpen: true };
  const executionId = dedupedRunId(id, 'k');
  const spanMs = pickOne(random, [5, 500, 2_000]);
  return drawSignals(random, n, 8).flatMap((signal) => {
    const submit = { type: 'submit', submissionId: signal.id, task: definition, signal } as const;
    const atMs = random.between(0, spanMs);
    if (!oneIn(random, 4)) return [request(atMs, executionId, submit, [])];
    // The copies of this signal find different runs under the key.
    return [0, 300, 600].map((ms) => request(atMs + ms, executionId, { type: 'signal', executionId, signal }, []));
  });
}

/** The run fails halfway. Two callers retry it from the failed step, while signals for it keep arriving. */
function drawRetriedRun(random: Random, id: string, n: number): readonly WorkItem[] {
  const [step, receive] = [{ op: 'step', ms: 20 }, { op: 'receive' }] as const;
  const script = [
    step,
    receive,
    step,
    step,
    { op: 'fail' },
    receive,
    receive,
    { op: 'sleep', ms: 300 },
    receive,
  ] as const;
  const keyed = oneIn(random, 2) && { dedupeKey: 'k', dedupeWhileOpen: oneIn(random, 2) };
  const definition = { ...scriptedTask(random, id, script), ...keyed };
  const runId = runIdOfSubmission(definition, `s${n}`);
  const signals = drawSignals(random, n, 4).map((signal, m) => {
    const executionId = keyed && oneIn(random, 2) ? dedupedRunId(id, 'k') : runId;
    const atMs = random.between(0, m < 3 ? 100 : 3_000);
    // A run whose first attempt is lost before it is known to be durable refuses signals, and fails. Its retry needs them.
    return request(atMs, executionId, { type: 'signal', executionId, signal }, ['unknown-run', 'ended', 'not-durable']);
  });
  const retries = ['a', 'b'].map((submissionId) =>
    request(random.between(0, 2_000), runId, {
      type: 'retry-run',
      executionId: runId,
      submissionId,
      fromFailedStep: true,
    }),
  );
  return [submission(n, definition), ...signals, ...retries];
}

/** All children but the first are due only after the simulation, so only their cancellation lets the run end. */
function drawCancelledFanOut(random: Random, id: string, n: number): readonly WorkItem[] {
  const late = task(`${id}-late`, { schedule: { kind: 'delay', delayMs: LIMITS.delayMs } });
  const tasks = [briefChild(id), ...Array.from({ length: random.between(2, 6) }, () => late)];
  const definition = scriptedTask(random, id, [
    { op: 'step', ms: 0 },
    { op: 'fan-out', tasks },
  ]);
  const executionId = runIdOfSubmission(definition, `s${n}`);
  return [submission(n, definition), request(random.between(0, 3_000), executionId, { type: 'cancel', executionId })];
}

/** Concurrent signals are stored in groups, which race between the members. The run may leave some unread. */
function drawSignalBurst(random: Random, id: string, n: number): readonly WorkItem[] {
  const receive = { op: 'receive' } as const;
  const rest = Array.from({ length: random.between(6, 9) }, () => receive);
  // After the sleep, a new attempt reads the whole inbox.
  const definition = scriptedTask(random, id, [receive, { op: 'sleep', ms: pickOne(random, [0, 300, 300]) }, ...rest]);
  const executionId = runIdOfSubmission(definition, `s${n}`);
  const atMs = random.between(1_000, 3_000);
  const signals = drawSignals(random, n, 10).map((signal) =>
    request(atMs + random.between(0, 3), executionId, { type: 'signal', executionId, signal }),
  );
  return [submission(n, definition), ...signals];
}

function briefChild(id: string): TaskDefinition {
  return task(`${id}-brief`, { schedule: { kind: 'now' }, simulate: BRIEF });
}

/** A quarter of the tasks do not say that they are durable. */
function scriptedTask(random: Random, id: string, script: readonly Instruction[]): TaskDefinition {
  const simulate = { minDurationMs: 0, effect: false };
  return {
    ...task(id, { schedule: { kind: 'now' }, maxAttempts: 10, timeoutMs: LIMITS.timeoutMs, simulate }),
    executor: { kind: 'function', name: SCRIPTED_FUNCTION, input: script },
    ...(!oneIn(random, 4) && { durable: true }),
  };
}

function drawScript(random: Random, id: string, isTop: boolean): readonly Instruction[] {
  const step = (): Instruction => ({ op: 'step', ms: pickOne(random, [0, 20, 300, 800]) });
  const sleep = (): Instruction => ({ op: 'sleep', ms: random.between(0, 1_200) });
  const receive = (): Instruction =>
    oneIn(random, 3)
      ? { op: 'receive', timeoutMs: random.between(0, 800) }
      : { op: 'receive', holdsSlot: oneIn(random, 4) };
  const call = (): Instruction => ({
    op: 'call',
    task: oneIn(random, 2)
      ? task(`${id}-plain`, { schedule: { kind: 'now' } })
      : scriptedTask(random, `${id}-child`, drawScript(random, id, false)),
  });
  const fanOut = (): Instruction => {
    const child = oneIn(random, 3) ? briefChild(id) : { ...briefChild(`${id}-ordered`), orderKey: 'children' };
    return { op: 'fan-out', tasks: Array.from({ length: random.between(2, 4) }, () => child) };
  };
  const kinds = isTop ? [step, step, step, sleep, receive, receive, call, fanOut] : [step, step, sleep];
  const script = Array.from({ length: random.between(2, isTop ? 7 : 3) }, () => pickOne(random, kinds)());
  for (const op of isTop ? (['pause', 'continue', 'fail'] as const) : (['fail'] as const)) {
    if (oneIn(random, 5)) script.splice(random.between(1, script.length), 0, { op });
  }
  return script;
}
