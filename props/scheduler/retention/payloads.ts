import type { Random } from '../../../runtime/ports.js';
import type { Plain } from '../../../runtime/schema/data.js';
import type { TaskDefinition, WorkInput } from '../../../scheduler/index.js';
import { functionCall, storedValue, submittedRunId } from '../../../scheduler/model/index.js';
import { pickOne } from '../../../sim/faults/draws.js';
import type { Scenario, WorkItem } from '../../../sim/index.js';
import { simulateTaskWork } from '../index.js';
import { requester, type Cluster } from '../workloads/client-workload.js';
import { oneIn } from '../workloads/draws.js';
import { task } from '../workloads/tasks/default-tasks.js';

/** The task whose runs are submitted one by one, after the faults and all other runs have ended. */
export const LATE_TASK = 'late';
/** The task whose submissions replace each other's inputs. */
export const DEBOUNCED_TASK = 'debounced';
const ECHO_TASK = 'echo';

const BRIEF = Object.freeze({ minDurationMs: 5, maxDurationMs: 100 });

/** Draws an input of about `bytes` that names its submission: a string, an object, or an object with bytes. */
function drawInput(random: Random, submissionId: string, bytes: number): Plain {
  const text = `${submissionId} "é"\n`.padEnd(bytes, 'x');
  return pickOne<Plain>(random, [text, { text }, { text, rows: [1, null] }, { text, blob: Uint8Array.of(1, 2) }]);
}

/** Submits several times the store's capacity, in bursts and with options that move a run through the store. */
export function drawPayloads(random: Random, cluster: Cluster, capacityBytes: number): readonly WorkItem[] {
  const { faultMs, endMs } = cluster;
  const ask = requester(random, cluster);
  const items: WorkItem[] = [];
  const submit = (atMs: number, fields: Partial<TaskDefinition> & { readonly id: string }, bytes: number) => {
    const submissionId = `s${items.length}`;
    const executor = functionCall('work', { value: drawInput(random, submissionId, bytes) });
    const definition = { ...task(fields.id, { schedule: { kind: 'now' }, simulate: BRIEF }), executor, ...fields };
    const request = { type: 'submit', submissionId, task: definition } as const;
    items.push(ask(atMs, request));
    return request;
  };
  for (let atMs = 1_500; atMs < faultMs; atMs += pickOne(random, [0, 0, 1, 300, 1_200])) {
    const bytes = pickOne(random, [0, 200, 3_000, 9_000, capacityBytes / 10]);
    const request = submit(atMs, drawKind(random, `key${items.length}`), bytes);
    const executionId = submittedRunId(request.task.id, request.submissionId);
    const laterMs = (): number => atMs + random.between(1, 6_000);
    if (oneIn(random, 3)) items.push(ask(laterMs(), request));
    if (oneIn(random, 3)) items.push(ask(laterMs(), { type: 'show', executionId }));
    if (oneIn(random, 10)) items.push(ask(laterMs(), { type: 'cancel', executionId }));
    if (oneIn(random, 10)) items.push(ask(laterMs(), { type: 'list', limit: 3 }));
  }
  for (let n = 0; n < 12; n++) submit(endMs - 7_000 + 400 * n, { id: LATE_TASK }, capacityBytes / 10);
  return items;
}

function drawKind(random: Random, dedupeKey: string): Partial<TaskDefinition> & { readonly id: string } {
  const { simulate } = task('retried', { schedule: { kind: 'now' }, simulate: { ...BRIEF, failFirst: 1 } });
  return pickOne(random, [
    { id: ECHO_TASK },
    { id: 'plain' },
    { id: 'keyed', dedupeKey },
    { id: 'retried', simulate },
    { id: 'ordered', orderKey: 'key' },
    { id: 'acme:delayed', schedule: { kind: 'delay', delayMs: 6_000 } },
    { id: 'delayed', schedule: { kind: 'delay', delayMs: 8_000 } },
    { id: DEBOUNCED_TASK, dedupeKey: 'key', debounceMs: 2_000 },
  ]);
}

export const simulatePayloadWork: NonNullable<Scenario['simulateWork']> = (work) => {
  const outcome = simulateTaskWork(work);
  const { taskId, executor } = work.input as unknown as WorkInput;
  if (taskId !== ECHO_TASK || executor.kind !== 'function') return outcome;
  return { ...outcome, result: { ok: true, ...storedValue(executor.input, executor.inputTypes) } };
};
