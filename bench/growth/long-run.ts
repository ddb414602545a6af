import { schedulerRaftScenario } from '../../props/scenarios/scheduler/basic.js';
import { factOf, SINK_NODE } from '../../props/scheduler/index.js';
import type { ActorSpec, Program } from '../../runtime/actor/actor.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import { DEFAULT_SCHEDULER_OPTIONS, type SchedulerOptions } from '../../scheduler/options.js';
import { runner } from '../../scheduler/worker/index.js';
import { NEWEST_VERSION } from '../../scheduler/model/index.js';
import type { FaultPlan, Monitor, RunResult, Setup } from '../../sim/index.js';
import { RunInProgress } from '../../sim/world/run-in-progress.js';
import { steadyLoad } from './steady-load.js';
import { sizesOf, type Sizes } from './sizes.js';

export interface LongRun {
  readonly forMs: number;
  readonly submitEveryMs: number;
  /** How many finished runs to keep, and how many log entries to accumulate before a snapshot. */
  readonly kept: number;
  readonly samples: number;
  /** The interval between faults, counted in memory samples. The faults rotate through pause, partition and crash. */
  readonly faultEverySamples: number;
}

/**
 * Heartbeat intervals, timeouts and polling intervals are multiplied by this factor. Otherwise a week-long simulation
 * would spend most of its CPU time on heartbeats and polling.
 */
export const STRETCH = 10;
const MEMBERS = ['n1', 'n2', 'n3'];
const FAULT_MS = 3000 * STRETCH;

/** Runs three Raft members under a steady load, and samples the size of all their state at regular intervals. */
export function runLong(
  wanted: LongRun,
  sampled: (samples: readonly Sizes[]) => void,
  moreActors: readonly ActorSpec[] = [],
): { readonly samples: readonly Sizes[]; readonly effects: number; readonly result: RunResult } {
  let effects = 0;
  // A cluster that has stopped running tasks does not grow, so it would wrongly pass this benchmark. This check
  // therefore fails if no task applies a side effect for a long time. It replaces the scenario's usual checks, which
  // would keep a record of every run in memory.
  const workGoesOn = (): Monitor => {
    let lastMs = 0;
    const findRest = (nowMs: number): string | undefined =>
      nowMs - lastMs > 10 * (FAULT_MS + wanted.submitEveryMs) ? `no effect from ${lastMs} to ${nowMs} ms` : undefined;
    return {
      observe(record) {
        if (factOf(record, 'effect-applied') === undefined) return undefined;
        const rest = findRest(record.atUs / 1000);
        effects++;
        lastMs = record.atUs / 1000;
        return rest;
      },
      end: ({ simulatedMs }) => findRest(simulatedMs),
    };
  };
  const { gauge: _, ...usual } = schedulerRaftScenario;
  const member: Program = (node, params) => [
    ...usual.programs['member']!(node, params).map(withLongSession),
    ...moreActors,
  ];
  const programs = { ...usual.programs, member };
  const scenario = {
    ...usual,
    programs,
    faultMs: wanted.forMs,
    properties: { always: { 'work-goes-on': workGoesOn } },
  };
  const spec = { seed: 1, setup: setupOf(wanted), plan: planOf(wanted) };
  const run = RunInProgress.begin(scenario, spec, { maxSteps: 1e12 }, { calendar: createCalendar() });
  const samples: Sizes[] = [];
  while (samples.length < wanted.samples) {
    run.advance({ atMs: Math.floor(((samples.length + 1) * wanted.forMs) / wanted.samples) });
    samples.push(sizesOf(run, MEMBERS.length));
    sampled(samples);
  }
  const result = run.result();
  return { samples, effects, result };
}

function setupOf({ forMs, submitEveryMs, kept }: LongRun): Setup {
  const { planEveryMs, reapEveryMs, campaignEveryMs, auditEveryMs, auditGraceMs, clockEveryMs, store } =
    DEFAULT_SCHEDULER_OPTIONS;
  const scheduler = {
    ...stretched({ planEveryMs, reapEveryMs, campaignEveryMs, auditEveryMs, auditGraceMs, clockEveryMs }),
    store: stretched(store),
    auditsExecutions: false,
    retentionMs: Math.floor(forMs / 7),
    dedupeKeyMs: Math.floor(forMs / 7),
    retentionCount: kept,
  };
  const coordinator = {
    ...stretched({ heartbeatMs: 100, forwardTimeoutMs: 3000 }),
    electionTimeoutMs: stretched({ min: 1000, max: 2000 }),
    compactAfterEntries: 5 * kept,
    keepEntries: kept,
  };
  const params = {
    members: MEMBERS,
    options: { scheduler, coordinator },
    clientTimeoutMs: FAULT_MS,
    newestVersion: NEWEST_VERSION,
  };
  return {
    nodes: [
      ...MEMBERS.map((id) => ({ id, program: 'member', params, role: 'server' as const })),
      { id: 'c1', program: 'client', params, role: 'client' },
      { id: SINK_NODE, program: 'sink', params: null, role: 'sink' },
    ],
    workload: steadyLoad('c1/client', forMs, submitEveryMs, STRETCH),
    storage: { segmentBytes: 1024 * kept, checkpointBytes: 4096 * kept },
  };
}

/**
 * Multiplies the TTL of the worker's session lease by `STRETCH`, like the other timeouts. There is no option for that
 * TTL, so this function changes the initial state of the `runner` actor.
 */
function withLongSession(spec: ActorSpec): ActorSpec {
  if (spec.definition !== runner) return spec;
  const init = (options: SchedulerOptions): unknown => {
    const state = runner.init(options);
    return { ...state, ttlMs: state.ttlMs * STRETCH };
  };
  return { ...spec, definition: { ...spec.definition, init } };
}

function stretched(timesMs: Readonly<Record<string, number>>): Record<string, number> {
  return Object.fromEntries(Object.entries(timesMs).map(([name, ms]) => [name, ms * STRETCH]));
}

/**
 * Builds the fault plan. Only the last member is ever crashed, because restarting the other members would hide their
 * memory leaks.
 */
function planOf({ forMs, samples, faultEverySamples }: LongRun): FaultPlan {
  const faults = Array.from({ length: Math.ceil(samples / faultEverySamples) - 1 }, (_, n) => {
    const node = MEMBERS[(n + Math.floor(n / 3)) % MEMBERS.length]!;
    const kinds = [
      { fault: 'pause', target: { kind: 'node', node }, params: {} },
      {
        fault: 'partition',
        target: { kind: 'links', from: [node], to: MEMBERS.filter((id) => id !== node) },
        params: {},
      },
      { fault: 'crash', target: { kind: 'node', node: MEMBERS.at(-1)! }, params: { loss: 'power' } },
    ] as const;
    // The fault starts right after a sample and ends before the next.
    const ms = Math.floor(((n + 1) * faultEverySamples * forMs) / samples) + 1;
    return { name: `fault-${n + 1}`, at: { ms }, forMs: FAULT_MS, ...kinds[n % kinds.length]! };
  });
  return { faults };
}
