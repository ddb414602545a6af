import type { Guarantees } from '../../../protocols/coordinator/index.js';
import type { Random } from '../../../runtime/ports.js';
import { SCHEDULER_ACTOR, type SchedulerRequest, type TaskDefinition } from '../../../scheduler/index.js';
import { KEYS } from '../../../scheduler/store/index.js';
import { pickOne } from '../../../sim/faults/draws.js';
import type { Monitor, Properties, Scenario, Setup } from '../../../sim/index.js';
import { ignoring } from '../../scheduler/ignoring.js';
import { drawWorkflows, simulatedProperties } from '../../scheduler/index.js';
import { auditedRecords } from '../../scheduler/places.js';
import { requester, type Cluster } from '../../scheduler/workloads/client-workload.js';
import { task, cron } from '../../scheduler/workloads/tasks/default-tasks.js';
import {
  drawIntrusions,
  INTRUDER,
  RARE_ZONE,
  TAMPERED,
  UNREADABLE,
  withoutRareZone,
} from '../../scheduler/workloads/intruder.js';
import { withItems } from '../../scheduler/workloads/operator.js';
import { withSchedulerOptions } from '../../scheduler/workloads/tasks/routed-tasks.js';
import { drawVariedTask, withDrawnQueue } from '../../scheduler/workloads/tasks/varied-tasks.js';
import { watching } from '../../watching.js';
import { onAnyCoordinator, withOptions, withParams } from './any-coordinator.js';

const USE_CALENDAR: readonly string[] = Object.freeze(['planner', 'auditor', SCHEDULER_ACTOR]);
const HISTORY: readonly string[] = Object.freeze([KEYS.schedules, KEYS.ticks, KEYS.doneRuns]);

function schedule(id: string, timeZone: string): TaskDefinition {
  return task(id, { schedule: cron('*/2 * * * * *', { timeZone, misfire: 'skip', overlap: 'allow' }) });
}

function setup(random: Random, idle: Setup, cluster: Cluster): Setup {
  const { faultMs, epochMs } = cluster;
  const ask = requester(random, cluster);
  const submit = (atMs: number, definition: TaskDefinition) =>
    ask(atMs, { type: 'submit', submissionId: 's0', task: definition });
  const schedules = [schedule('far-east', RARE_ZONE), schedule(TAMPERED, 'UTC')].flatMap((one) =>
    [1_000, 2_000, 3_000].map((atMs) => submit(atMs, one)),
  );
  const runs = Array.from({ length: 10 }, (_, n) =>
    submit(random.between(1_000, faultMs), withDrawnQueue(random, drawVariedTask(random, `varied-${n}`))),
  );
  const requests: readonly SchedulerRequest[] = [
    ...[1, 2, 3].flatMap((n) =>
      (['show', 'cancel'] as const).map((type) => ({ type, executionId: `${UNREADABLE}=${n}` })),
    ),
    { type: 'submit', submissionId: 's0', task: schedule(UNREADABLE, 'UTC') },
    { type: 'backfill-schedule', taskId: 'far-east', afterMs: epochMs - 1_000, endMs: epochMs - 999 },
    { type: 'list', limit: 100 },
    { type: 'schedules', limit: 10 },
    { type: 'ticks', taskId: UNREADABLE, limit: 10 },
    { type: 'quotas' },
    { type: 'workers' },
    { type: 'instances' },
  ];
  const queries = requests.map((request) => ask(random.between(faultMs / 2, faultMs), request));
  const busy = withItems(idle, [
    ...schedules,
    ...runs,
    ...queries,
    ...drawWorkflows(random, ['c1'], faultMs),
    ...drawIntrusions(random, epochMs, faultMs),
  ]);
  const tuned = withOptions(withParams(busy, { outdated: pickOne(random, [['n1'], ['n2'], ['n2', 'n3']]) }), {
    pruneEveryMs: 3_000,
    slots: 8,
  });
  // Test the audit options on n3 only. The auditor actors on n1 and n2 must keep complete copies of the store, because
  // the checks read those copies.
  const audit = pickOne(random, [{ auditsExecutions: false }, { auditRecordsMax: 30 }, { auditGraceMs: 1_000 }]);
  return { ...tuned, nodes: tuned.nodes.map((node) => (node.id === 'n3' ? withSchedulerOptions(node, audit) : node)) };
}

/**
 * Checks how this release handles history records that it cannot decode. It must report them, and keep them for a
 * release that can decode them.
 */
function unreadableHistoryStays(): Monitor {
  const [written, reported] = [new Set<string>(), new Set<string>()];
  return {
    ...watching(['intruder-wrote', 'record-damaged'], ({ type, key }) => {
      if (HISTORY.some((prefix) => key.startsWith(prefix))) (type === 'intruder-wrote' ? written : reported).add(key);
      return undefined;
    }),
    end(end) {
      const records = auditedRecords(end, 'n1');
      const key = [...written].find((one) => !reported.has(one) || !records.has(one));
      return key && `${key} was ${records.has(key) ? 'never reported' : 'removed'}`;
    },
  };
}

/**
 * Tests the checker itself. The `intruder` actor corrupts a schedule's stored ticks, so that one is invalid and others
 * are missing. The auditor actors must report both problems, because the other properties about ticks depend on such
 * reports.
 */
function auditorsReportTampering(): Monitor {
  const seen = new Set<string>();
  return {
    ...watching(['intruder-tampered', 'tick-unknown', 'tick-unaccounted'], ({ type }) => void seen.add(type)),
    end() {
      return seen.has('intruder-tampered') && seen.size < 3 ? `only ${[...seen].join(', ')} was observed` : undefined;
    },
  };
}

function properties(guarantees: Guarantees): Properties {
  const { always, eventually: { 'executions-have-one-place': _places, ...eventually } = {} } =
    simulatedProperties(guarantees);
  const ofIntruder = (section: Properties['always']): Properties['always'] =>
    ignoring(
      ({ key, taskId }) => taskId === TAMPERED || taskId === UNREADABLE || String(key).includes(UNREADABLE),
      section,
    );
  return {
    always: ofIntruder(always),
    eventually: {
      ...ofIntruder(eventually),
      'unreadable-history-stays': unreadableHistoryStays,
      'auditors-report-tampering': auditorsReportTampering,
    },
    sometimes: { 'schedule-not-understood': () => watching(['schedule-not-understood'], () => true) },
  };
}

/**
 * The store contains records that no member can read, and a schedule that only some members can evaluate. All other
 * work must continue.
 */
export const schedulerForeignRecordsScenario: Scenario = onAnyCoordinator({
  name: 'scheduler-foreign-records',
  coordinators: ['lease', 'etcd', 'raft'],
  setup,
  member(actors, node, params) {
    const isOutdated = (params as { readonly outdated: readonly string[] }).outdated.includes(node);
    return [
      ...actors.map((spec) => (isOutdated && USE_CALENDAR.includes(spec.name) ? withoutRareZone(spec) : spec)),
      INTRUDER,
    ];
  },
  faults: { faults: ['crash', 'pause', 'fault-point'], maxFaults: 3 },
  properties,
});
