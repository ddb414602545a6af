import type { Random } from '../../../../runtime/ports.js';
import type { SchedulerRequest, TaskDefinition } from '../../../../scheduler/index.js';
import { submittedRunId } from '../../../../scheduler/model/index.js';
import { pickOne } from '../../../../sim/faults/draws.js';
import type { WorkItem } from '../../../../sim/index.js';
import { requester, TRACEPARENT, type Cluster } from '../client-workload.js';
import { DATAFLOW_CASES, NEVER_MS, step, subWorkflow, work, workflowTask } from './dataflow-cases.js';
import { task } from '../tasks/default-tasks.js';
import { oneIn, pickSome, sometimes } from '../draws.js';
import { localOperation } from '../operator.js';
import { RETRY_CASES } from './retried-runs.js';
import { scripted } from '../tasks/scripted-work.js';

export const CASE_SUBMISSION = 'case';
/** The task that is retried with a different input. */
export const REPLAYED = 'replayed';
export const REPLAY_INPUT = Object.freeze({ result: 'replayed' });

/**
 * Generates workflows with known outcomes, retries of some of them, and workflows that are cancelled while their steps
 * run.
 */
export function drawDataflow(random: Random, cluster: Cluster): readonly WorkItem[] {
  const { faultMs } = cluster;
  const ask = requester(random, cluster);
  const submit = (definition: TaskDefinition, untilMs: number): WorkItem => {
    const trace = sometimes(random, 3, { trace: { traceparent: TRACEPARENT } });
    const request = { type: 'submit', submissionId: CASE_SUBMISSION, task: definition, ...trace } as const;
    return ask(random.between(1_000, untilMs), request, ['accepted']);
  };
  const cases = pickSome(random, Object.entries(DATAFLOW_CASES), 22).map(([id, { steps }]) =>
    submit(
      {
        ...workflowTask(id, steps),
        ...sometimes(random, 4, pickOne(random, [{ priority: 7 }, { limit: { key: 'steps', atOnce: 3 } }])),
      },
      faultMs,
    ),
  );
  const retries = pickSome(random, Object.entries(RETRY_CASES), 4).flatMap(
    ([id, { steps, fixed, repeat, retried }]) => {
      const executionId = submittedRunId(id, CASE_SUBMISSION);
      const retry = {
        type: 'retry-run',
        executionId,
        submissionId: 'retry-1',
        ...(repeat && { repeat, keepOthers: true }),
        ...(fixed && { task: workflowTask(id, fixed) }),
      } as const;
      const expected = retried === 'refused' ? (['not-retried', 'rejected'] as const) : undefined;
      return [
        submit(workflowTask(id, steps), faultMs / 2),
        ...[faultMs / 2, faultMs, faultMs + 6_000].map((atMs) => ask(atMs - random.between(0, 3_000), retry, expected)),
      ];
    },
  );
  const lists = [0, 1, 2, 3].map(() =>
    ask(random.between(1_000, faultMs), {
      type: 'list',
      limit: 3,
      workflows: true,
      ...sometimes(random, 2, { state: 'RUNNING' as const }),
    }),
  );
  return [
    ...cases,
    ...retries,
    ...lists,
    ...drawReplays(random, cluster),
    ...drawCancelled(random, cluster),
    ...drawEndless(random, cluster),
    ...drawBroadcasts(random, cluster),
  ];
}

/** Retries a plain task with a different input, and sends invalid retries that must be refused. */
function drawReplays(random: Random, cluster: Cluster): readonly WorkItem[] {
  const ask = requester(random, cluster);
  const plain = { ...task(REPLAYED, { schedule: { kind: 'now' } }), executor: scripted({}) };
  const executionId = submittedRunId(REPLAYED, 's0');
  const retry = { type: 'retry-run', executionId, submissionId: 'retry-refused', fresh: true } as const;
  const shell = { kind: 'shell', command: 'true' } as const;
  const versions = [{ name: 'v2', weight: 50, executor: pickOne(random, [shell, plain.executor]) }];
  const refused: readonly SchedulerRequest[] = [
    { ...retry, executionId: `${submittedRunId('retried-chain', CASE_SUBMISSION)}+a` },
    { ...retry, task: { ...plain, id: 'another' } },
    { ...retry, task: workflowTask(REPLAYED, [step('a', [])]) },
    { ...retry, task: { ...plain, timeoutMs: 0 } },
    { ...retry, task: { ...plain, executor: shell }, input: 1 },
    { ...retry, task: { ...plain, rollout: { name: REPLAYED, stable: 'v1', versions, rollBack: null } }, input: 1 },
  ];
  return [
    ask(random.between(1_000, 5_000), { type: 'submit', submissionId: 's0', task: plain }),
    ask(cluster.faultMs, { ...retry, submissionId: 'retry-1', input: REPLAY_INPUT, fresh: true }),
    ...refused.map((request) =>
      ask(random.between(1_000, cluster.faultMs + 5_000), request, ['not-retried', 'rejected']),
    ),
  ];
}

const ENDLESS = Object.freeze({
  simulate: { ...work().simulate, minDurationMs: NEVER_MS / 2, maxDurationMs: NEVER_MS / 2 },
});

/** Generates workflows that end only when cancelled, so that the test notices if the scheduler loses a cancellation. */
function drawEndless(random: Random, cluster: Cluster): readonly WorkItem[] {
  const ask = requester(random, cluster);
  return ['endless-1', 'endless-2'].flatMap((id) => {
    const definition = workflowTask(id, [step('a', [], ENDLESS), step('b', [], ENDLESS)]);
    const cancel = { type: 'cancel', executionId: submittedRunId(id, 's0') } as const;
    const atMs = random.between(1_000, cluster.faultMs - 4_000);
    return [
      ask(atMs, { type: 'submit', submissionId: 's0', task: definition }),
      ...[1_000, 2_000, 3_000].map((laterMs) => ask(atMs + laterMs, cancel)),
      // Cancel again after the faults are healed, because all earlier cancellations may have failed.
      ...[1, 2, 3].map((member) => localOperation(cluster.faultMs + 8_000, member, cancel)),
    ];
  });
}

/** Generates workflows that are cancelled or reach their deadline while their steps run. */
function drawCancelled(random: Random, cluster: Cluster): readonly WorkItem[] {
  const ask = requester(random, cluster);
  return ['cancelled', 'cancelled-saga', 'cut-short'].flatMap((id) => {
    const undo = id === 'cancelled-saga' && { undo: work() };
    const steps = [
      step('a', [], { ...ENDLESS, ...undo }),
      step('b', [], { ...ENDLESS, ...sometimes(random, 2, { forEach: { step: '', list: [1, 2], atOnce: 1 } }) }),
    ];
    const timeoutMs = random.between(2_000, 6_000);
    const inner = [subWorkflow('inner', [], steps, { timeoutMs })];
    const atMs = random.between(1_000, cluster.faultMs - 3_000);
    const definition = id === 'cut-short' ? workflowTask(id, inner) : { ...workflowTask(id, steps), timeoutMs };
    const cancel = { type: 'cancel', executionId: submittedRunId(id, 's0') } as const;
    const cancels = id === 'cut-short' ? [] : [0, 1].map(() => ask(atMs + random.between(0, 2_000), cancel));
    return [ask(atMs, { type: 'submit', submissionId: 's0', task: definition }), ...cancels];
  });
}

/** Generates broadcast steps that run long enough for a worker to leave the cluster before they finish. */
function drawBroadcasts(random: Random, cluster: Cluster): readonly WorkItem[] {
  const slow = { simulate: { ...work().simulate, minDurationMs: 1_500, maxDurationMs: 2_500 } };
  const broadcast = { atOnce: random.between(1, 3), graceMs: pickOne(random, [0, 500]) };
  const steps = [step('a', [], work({}, oneIn(random, 2) ? 3 : 0)), step('b', [], slow)];
  const each = oneIn(random, 2)
    ? step('each', [], { ...slow, broadcast })
    : subWorkflow('each', [], steps, { broadcast });
  const ask = requester(random, cluster);
  return [2_000, 7_000, 12_000].map((atMs) =>
    ask(atMs, { type: 'submit', submissionId: `at-${atMs}`, task: workflowTask('broadcast', [each]) }),
  );
}
