/**
 * `npm run bench -- history [--hours 24]` simulates one Raft member that runs 100 tasks per second with the default
 * history limits. Exits with 1 if the member falls behind or keeps more history than the limits allow.
 */
import { printTable } from '../bench/tables.js';
import { formatNumber, processOutput } from '../terminal/output.js';
import { schedulerRaftScenario } from '../props/scenarios/scheduler/basic.js';
import { factOf } from '../props/scheduler/index.js';
import { task } from '../props/scheduler/workloads/tasks/default-tasks.js';
import type { RaftState } from '../protocols/raft/index.js';
import { countEntriesWithin } from '../protocols/store/data/entries.js';
import type { Store } from '../protocols/store/index.js';
import { actor, type Program } from '../runtime/actor/actor.js';
import { addressOf } from '../runtime/actor/address.js';
import { createCalendar } from '../runtime/node/calendar.js';
import { messages, t } from '../runtime/schema/schema.js';
import { SCHEDULER_ACTOR, type SchedulerRequest } from '../scheduler/requests/index.js';
import { DEFAULT_SCHEDULER_OPTIONS } from '../scheduler/options.js';
import { KEYS } from '../scheduler/store/index.js';
import { NEWEST_VERSION } from '../scheduler/model/index.js';
import type { Monitor } from '../sim/index.js';
import { RunInProgress } from '../sim/world/run-in-progress.js';
import { flag, parseFlags } from '../bench/flags.js';

const PER_SECOND = 100;
const HOUR_MS = 3_600_000;
const START_MS = 15_000;
const SAMPLE_EVERY_MS = 5_000;
const BRIEF = task('brief', {
  schedule: { kind: 'now' },
  simulate: { minDurationMs: 5, maxDurationMs: 5, effect: false },
});
/**
 * `KEPT_MAX` below limits the number of finished runs in the store. The limit is higher than `retentionCount`, because
 * more runs finish between two cleanups.
 */
const { retentionCount, pruneEveryMs } = DEFAULT_SCHEDULER_OPTIONS;
const KEPT_MAX = retentionCount + (PER_SECOND * (pruneEveryMs + SAMPLE_EVERY_MS)) / 1000;

const accepted = {
  submissionId: t.string,
  taskId: t.string,
  executionId: t.string,
  generation: t.int,
  isDuplicate: t.bool,
};
const submitter = actor(messages('submitter', { second: {}, accepted }), {
  init: () => ({ submitted: 0 }),
  start: (context) => context.setTimer('second', START_MS, { type: 'second' }),
  on: {
    second(context, state) {
      const api = addressOf<SchedulerRequest>(context.node, SCHEDULER_ACTOR);
      for (let n = 0; n < PER_SECOND; n++) {
        context.send(api, { type: 'submit', submissionId: `s${state.submitted++}`, task: BRIEF });
      }
      context.setTimer('second', 1000, { type: 'second' });
    },
    accepted: () => undefined,
  },
});

function startRun(forMs: number, monitor: Monitor): RunInProgress {
  const { gauge: _, ...usual } = schedulerRaftScenario;
  const member: Program = (node, params) => [
    ...usual.programs['member']!(node, params),
    { name: 'submitter', definition: submitter, params: null },
  ];
  const options = { scheduler: { slots: PER_SECOND, auditsExecutions: false }, coordinator: null };
  const params = { members: ['n1'], options, newestVersion: NEWEST_VERSION };
  const setup = { nodes: [{ id: 'n1', program: 'member', params, role: 'server' as const }], workload: [] };
  const scenario = {
    ...usual,
    programs: { member },
    faultMs: forMs,
    properties: { always: { counted: () => monitor } },
  };
  const spec = { seed: 1, setup, plan: { faults: [] } };
  return RunInProgress.begin(scenario, spec, { maxSteps: 1e12 }, { calendar: createCalendar() });
}

function simulateHour(run: RunInProgress, fromMs: number): { readonly kept: number; readonly diskBytes: number } {
  const { actorNode, disk } = run.insideOf(0)!;
  let kept = 0;
  for (let ms = SAMPLE_EVERY_MS; ms <= HOUR_MS; ms += SAMPLE_EVERY_MS) {
    run.advance({ atMs: fromMs + ms });
    const store = (actorNode?.stateOf('raft') as RaftState).replica.machine as Store;
    kept = Math.max(kept, countEntriesWithin(store, { prefix: KEYS.doneRuns }));
  }
  return { kept, diskBytes: [...disk.snapshotBytes().values()].reduce((sum, { length }) => sum + length, 0) };
}

const { hours } = parseFlags('Checks that history stays within its default limits.', {
  hours: flag.number('the simulated time', 24, 1, 1000),
});
const output = processOutput();
let done = 0;
const run = startRun(START_MS + hours * HOUR_MS, {
  observe: (record) => void (done += Number(factOf(record, 'attempt-reported') !== undefined)),
});
run.advance({ atMs: START_MS });
const rows = Array.from({ length: hours }, (_, hour) => {
  done = 0;
  const { kept, diskBytes } = simulateHour(run, START_MS + hour * HOUR_MS);
  output.note(`hour ${hour + 1} of ${hours}: ${formatNumber(done)} tasks, at most ${formatNumber(kept)} kept`);
  if (kept > KEPT_MAX || done < (0.99 * PER_SECOND * HOUR_MS) / 1000) process.exitCode = 1;
  return [hour + 1, done, kept, Math.round(diskBytes / 1e6)].map((figure) => formatNumber(figure));
});
printTable(['hour', 'tasks done', `most kept (limit ${formatNumber(KEPT_MAX)})`, 'MB on disk'], rows);
