import type { Random } from '../../../runtime/ports.js';
import { LIMITS, type SchedulerAnswer, type SchedulerRequest, type TaskDefinition } from '../../../scheduler/index.js';
import { declaredId, EXECUTION_STATES, inNamespace, submittedRunId } from '../../../scheduler/model/index.js';
import { pickOne } from '../../../sim/faults/draws.js';
import type { WorkItem } from '../../../sim/index.js';
import { task } from './tasks/default-tasks.js';
import { oneIn, pickSome, sometimes } from './draws.js';
import { invalidRequests } from './invalid-requests.js';
import { backfilling, localOperation } from './operator.js';
import { scripted } from './tasks/scripted-work.js';
import { drawVariedSchedule, drawVariedTask, withDrawnQueue } from './tasks/varied-tasks.js';
import { submissionsOf } from './workload.js';

export interface Cluster {
  readonly members: number;
  readonly faultMs: number;
  readonly endMs: number;
  readonly epochMs: number;
  /** Whether the cluster can have a dispatcher. False on the gossip coordinator. */
  readonly canDispatch: boolean;
}

export const NAMESPACE = 'acme';
export const TRACEPARENT = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01';
const TRACES = Object.freeze([
  { traceparent: TRACEPARENT },
  { traceparent: TRACEPARENT, tracestate: 'a=1', baggage: 'tenant=acme' },
  { traceparent: 'malformed' },
]);
const FIRST_MS = 500;
/** The schedule that is paused, resumed, removed and registered again. */
const OPERATED = 'operated';

type Expected = readonly SchedulerAnswer['type'][];

export function requester(random: Random, { members }: Cluster) {
  return (atMs: number, request: SchedulerRequest, expected?: Expected): WorkItem =>
    localOperation(atMs, random.between(1, members), request, expected);
}

/** Generates tasks with random options, every kind of command for them, and invalid requests. */
export function drawCommands(random: Random, cluster: Cluster): readonly WorkItem[] {
  const ask = requester(random, cluster);
  const invalid = pickSome(random, invalidRequests(OPERATED, cluster.epochMs), 12).map((request) =>
    ask(random.between(FIRST_MS, cluster.endMs - 5_000), request, ['rejected', 'no-schedule']),
  );
  const draws = [drawSubmissions, drawEndlessRuns, drawSchedules, drawQuotas, drawRollout, drawCrowd];
  return [...draws.flatMap((draw) => draw(random, cluster)), ...invalid];
}

function drawSubmissions(random: Random, cluster: Cluster): readonly WorkItem[] {
  const { faultMs, canDispatch } = cluster;
  const ask = requester(random, cluster);
  return Array.from({ length: 14 }, (_, n) => {
    const plain = drawVariedTask(random, `varied-${n}`);
    const queued = canDispatch ? withDrawnQueue(random, plain) : plain;
    const hasQuota = canDispatch && oneIn(random, 4);
    const definition = inNamespace(queued, hasQuota ? NAMESPACE : '');
    // Some tasks are submitted after the faults are healed. Those tasks must start promptly.
    const firstMs = oneIn(random, 5) ? faultMs + random.between(10_000, 14_000) : random.between(FIRST_MS, faultMs);
    return Array.from({ length: random.between(1, 4) }, (_, copy) => {
      const atMs = firstMs + pickOne(random, [0, 0, 30, 1_500]) * copy;
      const submission = { submissionId: `s${oneIn(random, 4) ? 0 : copy}`, task: definition };
      const executionId = submittedRunId(definition.id, submission.submissionId);
      const request = {
        type: 'submit',
        ...submission,
        ...sometimes(random, 3, { trace: pickOne(random, TRACES) }),
      } as const;
      const cancel = ask(atMs + random.between(0, 2_000), { type: 'cancel', executionId });
      const submit = ask(atMs, request, hasQuota ? undefined : ['accepted']);
      return pickOne(random, [[submit], [submit], [submit], [submit, cancel], [submit, submit]]);
    });
  }).flat(2);
}

/**
 * Generates a run that ends only when cancelled. The cancel request is repeated after the faults are healed, so that at
 * least one request succeeds.
 */
function drawEndlessRuns(random: Random, cluster: Cluster): readonly WorkItem[] {
  const ask = requester(random, cluster);
  const simulate = { minDurationMs: 100_000, maxDurationMs: 100_000 };
  const endless = task('endless', {
    schedule: { kind: 'now' },
    simulate,
    timeoutMs: 200_000,
    leaseMs: pickOne(random, [1_500, 3_000, 7_000]),
  });
  const atMs = random.between(FIRST_MS, cluster.faultMs / 2);
  const cancel = { type: 'cancel', executionId: submittedRunId(endless.id, 's0') } as const;
  const repeats = [3_000, 7_000, 11_000].flatMap((afterMs) =>
    Array.from({ length: cluster.members }, (_, n) => localOperation(cluster.faultMs + afterMs, n + 1, cancel)),
  );
  return [
    ask(atMs, { type: 'submit', submissionId: 's0', task: endless }),
    ask(random.between(atMs, cluster.faultMs), cancel),
    ...repeats,
  ];
}

function drawSchedules(random: Random, cluster: Cluster): readonly WorkItem[] {
  const ask = requester(random, cluster);
  const [steady, operated] = [
    drawVariedSchedule(random, 'steady', cluster.epochMs),
    drawVariedSchedule(random, OPERATED, cluster.epochMs),
  ];
  const change = (how: 'pause' | 'resume' | 'remove'): SchedulerRequest => ({
    type: 'change-schedule',
    taskId: OPERATED,
    change: how,
  });
  const items = [steady, steady, operated].map((schedule) =>
    ask(random.between(FIRST_MS, 4_000), { type: 'submit', submissionId: 'first', task: schedule }),
  );
  for (let atMs = 1_000; atMs < cluster.faultMs + 5_000; atMs += random.between(1, 3_000)) {
    const submissionId = oneIn(random, 2) ? declaredId(`${atMs}`) : `at-${atMs}`;
    const edition = { ...operated, description: pickOne(random, ['', 'second edition']) };
    const register = { type: 'submit', submissionId, task: edition } as const;
    const run = { type: 'run-schedule', taskId: OPERATED, submissionId } as const;
    const span = { taskId: OPERATED, agoMs: random.between(0, 10_000), spanMs: 6_000 };
    const command = ask(
      atMs,
      pickOne(random, [change('pause'), change('resume'), change('remove'), register, register, run]),
    );
    items.push(oneIn(random, 7) ? backfilling(atMs, random.between(1, cluster.members), span) : command);
  }
  // This one-off run has the same task id as a schedule, but does not replace the schedule.
  const once = { ...steady, schedule: { kind: 'now' } } as const;
  const oneOff = { type: 'submit', submissionId: 'beside', task: once, keepsSchedule: true } as const;
  return [ask(random.between(4_000, cluster.faultMs), oneOff), ...items];
}

function drawQuotas(random: Random, cluster: Cluster): readonly WorkItem[] {
  const ask = requester(random, cluster);
  const quotas = [{}, { open: 2 }, { open: 100, atOnce: 3 }, { starts: 20, perMs: 1_000 }];
  return [NAMESPACE, NAMESPACE, NAMESPACE, 'zeta'].map((namespace) =>
    ask(random.between(FIRST_MS, cluster.faultMs), { type: 'set-quota', namespace, quota: pickOne(random, quotas) }),
  );
}

/**
 * Generates a rollout in which only version `v2` matches the task's attributes. An operator rolls back and resumes
 * `v2`, and also sends invalid requests for other versions.
 */
function drawRollout(random: Random, cluster: Cluster): readonly WorkItem[] {
  const ask = requester(random, cluster);
  const other = { kind: 'shell', command: 'true' } as const;
  const versions = [
    { name: 'american', executor: other, when: { region: ['us'] } },
    { name: 'hashed', executor: other, hash: { of: 'customer', from: 0, to: 99 } },
    {
      name: 'v2',
      executor: pickOne(random, [other, { kind: 'function', name: 'simulated', input: null }]),
      weight: 70,
    },
  ];
  const rollout = { name: 'versioned', stable: 'v1', versions, rollBack: null };
  const plain = {
    ...task('versioned', { schedule: { kind: 'now' } }),
    executor: scripted({ result: 1 }),
    attributes: { region: 'eu' },
    rollout,
  };
  const definition = inNamespace(plain, pickOne(random, ['', NAMESPACE]));
  const name = definition.id;
  const atMs = (): number => random.between(FIRST_MS, cluster.faultMs);
  const change = (version: string, how: 'roll-back' | 'resume'): SchedulerRequest => ({
    type: 'change-version',
    name,
    version,
    change: how,
  });
  return [0, 1, 2, 3].flatMap((n) => [
    ask(atMs() >> 1, { type: 'submit', submissionId: `s${n}`, task: definition }),
    ask(atMs(), change('v2', pickOne(random, ['roll-back', 'resume']))),
    ask(atMs(), pickOne(random, [change('v1', 'roll-back'), change('v9', 'resume')]), ['rejected']),
    ask(atMs() + 3_000, { type: 'rollouts', ...sometimes(random, 2, { name }) }),
  ]);
}

/**
 * In a third of the seeds, generates many waiting, retrying and finished runs. They do not fit in one page of a range
 * read from the store.
 */
function drawCrowd(random: Random, cluster: Cluster): readonly WorkItem[] {
  if (!oneIn(random, 3)) return [];
  const ask = requester(random, cluster);
  const brief = { minDurationMs: 1, maxDurationMs: 1, effect: false };
  const far = task('far', { schedule: { kind: 'delay', delayMs: LIMITS.delayMs }, simulate: brief });
  const restless = {
    ...task('restless', { schedule: { kind: 'now' }, simulate: { ...brief, failFirst: 5 } }),
    executor: scripted({}),
  };
  const queued = [{ ...far, id: 'far-urgent', priority: 8 }, inNamespace(far, 'zeta')];
  const atMs = random.between(3_000, cluster.faultMs / 2);
  const submitMany = (definition: TaskDefinition, count: number): readonly WorkItem[] =>
    Array.from({ length: count }, (_, n) =>
      ask(atMs + 5 * Math.floor(n / 8), { type: 'submit', submissionId: `s${n}`, task: definition }),
    );
  const hurried = { ...restless, retry: { ...restless.retry, initialMs: 20, maxMs: 20 } };
  const needles = [
    ask(atMs + 2_000, { type: 'submit', submissionId: 's0', task: { ...far, id: 'needle' } }),
    ...[4_000, 9_000, 20_000].map((afterMs) => ask(atMs + afterMs, { type: 'list', limit: 5, task: 'needle' })),
  ];
  const lists = Array.from({ length: 12 }, (_, n) =>
    ask(atMs + 60 + 25 * n, {
      type: 'list',
      limit: pickOne(random, [5, 1_000]),
      ...sometimes(random, 3, { state: 'PENDING' as const }),
    }),
  );
  return [
    ...[far, ...(cluster.canDispatch ? queued : [])].flatMap((definition) =>
      submitMany(definition, random.between(50, 90)),
    ),
    ...submitMany(hurried, cluster.canDispatch ? 80 : 6),
    ...lists,
    // Hide one run of the task `needle` behind 2,100 others. A list request for that task then reaches its limit on
    // scanned records.
    ...(cluster.canDispatch && oneIn(random, 3) ? [...submitMany({ ...far, id: 'haystack' }, 2_100), ...needles] : []),
  ];
}

/** Generates every kind of read request about the tasks in `commands`, throughout the simulation. */
export function drawQueries(random: Random, cluster: Cluster, commands: readonly WorkItem[]): readonly WorkItem[] {
  const ask = requester(random, cluster);
  const submissions = submissionsOf({ nodes: [], workload: commands });
  const taskIds = [...new Set(submissions.map((submission) => submission.task.id))];
  const scheduleIds = submissions.flatMap(({ task: { id, schedule } }) => (schedule.kind === 'cron' ? [id] : []));
  const queries = pickSome(random, submissions, 40).map(({ atMs, submissionId, task: { id, dedupeKey } }) => {
    const executionId = dedupeKey !== '' && oneIn(random, 2) ? `${id}~${dedupeKey}` : submittedRunId(id, submissionId);
    const afterMs = random.between(0, pickOne(random, [100, 3_000, 20_000]));
    return ask(Math.min(atMs + afterMs, cluster.endMs - 1_000), { type: 'show', executionId });
  });
  for (let atMs = FIRST_MS; atMs < cluster.endMs - 1_000; atMs += random.between(1, 1_400)) {
    const namespace = sometimes(random, 5, { namespace: pickOne(random, [NAMESPACE, 'zeta']) });
    const list: SchedulerRequest = {
      type: 'list',
      limit: pickOne(random, [2, 10, 1_000]),
      ...sometimes(random, 2, { state: pickOne(random, [...EXECUTION_STATES, 'PENDING']) }),
      ...(namespace ??
        sometimes(random, 3, { task: pickOne(random, taskIds) }) ??
        sometimes(random, 8, { workflows: true })),
    };
    const taskId = pickOne(random, [...scheduleIds, 'none']);
    const requests: readonly SchedulerRequest[] = [
      list,
      list,
      list,
      { type: 'schedules', limit: pickOne(random, [1, 100]), ...(namespace ?? sometimes(random, 3, { task: taskId })) },
      { type: 'ticks', taskId, limit: pickOne(random, [2, 100]) },
      pickOne(random, [{ type: 'quotas', ...namespace }, { type: 'quotas', after: NAMESPACE }, { type: 'workers' }]),
    ];
    queries.push(ask(atMs, pickOne(random, requests)));
  }
  return queries;
}
