import type { Random } from '../../../runtime/ports.js';
import { declaredId } from '../../../scheduler/model/index.js';
import { DEFAULT_SIMULATE, type SchedulerOptions, type TaskDefinition } from '../../../scheduler/index.js';
import { pickOne } from '../../../sim/faults/draws.js';
import type { PlannedFault, WorkItem } from '../../../sim/index.js';
import { requester, type Cluster } from './client-workload.js';
import { task, cron } from './tasks/default-tasks.js';
import { oneIn } from './draws.js';

/** Generates retention limits that are reached within seconds instead of days. */
export function drawShortHistory(random: Random): Partial<SchedulerOptions> {
  const bounds = [{ retentionCount: random.between(1, 30) }, { retentionBytes: random.between(1_000, 20_000) }, {}];
  return {
    retentionMs: pickOne(random, [5_000, 12_000, 86_400_000, 86_400_000]),
    retentionLeastMs: pickOne(random, [2_000, 4_000]),
    dedupeKeyMs: pickOne(random, [14_000, 22_000, 86_400_000]),
    pruneEveryMs: pickOne(random, [300, 1_500]),
    ...pickOne(random, bounds),
  };
}

const BRIEF = Object.freeze({ minDurationMs: 5, maxDurationMs: 5 });

function everySecond(id: string): TaskDefinition {
  return task(id, { schedule: cron('0/1 * * * * *', { misfire: 'skip', overlap: 'allow' }), simulate: BRIEF });
}

/** Generates every kind of history: runs, ticks, dedupe keys with and without a TTL, and a removed schedule. */
export function drawHistory(random: Random, cluster: Cluster): readonly WorkItem[] {
  const { faultMs, endMs, canDispatch } = cluster;
  const ask = requester(random, cluster);
  const once = (id: string, fields: Partial<TaskDefinition> = {}): TaskDefinition => ({
    ...task(id, { schedule: { kind: 'now' }, simulate: BRIEF }),
    ...fields,
  });
  const submit = (atMs: number, definition: TaskDefinition, submissionId = `at-${atMs}`): WorkItem =>
    ask(atMs, { type: 'submit', submissionId, task: definition });
  const keyed = [1, 2, 3, 4, 5].map((n) => once(`keyed-${n}`, { dedupeKey: 'key' }));
  const expiring = canDispatch
    ? [1, 2].map((n) => once(`expiring-${n}`, { dedupeKey: 'key', dedupeForMs: random.between(1_000, 3_000) }))
    : [];
  // This run takes longer than `retentionLeastMs`. Its dedupe key must still be kept until it ends.
  const exclusive = once('exclusive', {
    dedupeKey: 'key',
    dedupeWhileOpen: true,
    simulate: { ...DEFAULT_SIMULATE, minDurationMs: 6_000, maxDurationMs: 6_000 },
  });
  const items = Array.from({ length: canDispatch ? 10 : 0 }, (_, n) => submit(1_000 + 1_500 * n, exclusive));
  for (let atMs = 500; atMs < endMs - 15_000; atMs += random.between(1, 700)) {
    const definition = pickOne(random, [once('plain'), once('plain'), pickOne(random, keyed), ...expiring]);
    items.push(oneIn(random, 10) ? submit(atMs, once('declared'), declaredId('hash')) : submit(atMs, definition));
  }
  // A burst of runs, too many to delete in one transaction.
  const burstMs = random.between(1_000, faultMs / 2);
  const burst = canDispatch && oneIn(random, 4) ? 250 : 0;
  for (let n = 0; n < burst; n++) items.push(submit(burstMs, once('burst'), `s${n}`));
  // Requests are repeated because some of them fail.
  const create = (id: string) => [1_000, 1_700, 2_400].map((atMs) => submit(atMs, everySecond(id), 's0'));
  const schedules = (['pause', 'remove'] as const).flatMap((change) => [
    ...create(`to-${change}`),
    ...[0, 1].map(() => ask(random.between(4_000, 8_000), { type: 'change-schedule', taskId: `to-${change}`, change })),
  ]);
  return [...items, ...schedules, ...create('ticking')];
}

/**
 * In a fifth of the seeds, makes all clocks jump ahead. The jump is longer than the scheduler's deduplication window
 * for submissions.
 */
export function drawLeap(random: Random): readonly PlannedFault[] {
  if (!oneIn(random, 5)) return [];
  const at = { ms: random.between(5_000, 15_000) };
  return [{ name: 'leap', fault: 'clock-jump', at, target: { kind: 'all' }, params: { offsetMs: 130_000 } }];
}
