import type { Coordinator } from '../../protocols/coordinator/index.js';
import { DEFAULT_GOSSIP_OPTIONS } from '../../protocols/gossip/index.js';
import { defaultMemberOptions, defaultServerOptions } from '../../protocols/lease/index.js';
import { raftParameters } from '../../protocols/raft/index.js';
import { defaultStoreLimits } from '../../protocols/store/index.js';
import type { Plain, PlainObject } from '../../runtime/schema/data.js';
import type { Random } from '../../runtime/ports.js';
import { DEFAULT_SCHEDULER_OPTIONS, type SchedulerOptions } from '../../scheduler/index.js';
import type { Setup } from '../../sim/setup.js';

/**
 * The randomly chosen configuration of a simulated cluster. `scheduler` overrides `SchedulerOptions`, and `coordinator`
 * overrides the options of the coordination backend (Raft, lease store, etcd or gossip). Null keeps all defaults.
 */
export type DrawnOptions = {
  readonly scheduler: Plain;
  readonly coordinator: Plain;
};

const SHORT_HISTORY_EVENTS = 40;
const LONG_RESYNC_MS = 30_000;
const DEFAULTS: DrawnOptions = Object.freeze({ scheduler: null, coordinator: null });

/**
 * Randomises the scheduler's timeouts and limits. Half of the seeds use all the defaults. In the rest, each option has
 * either its default or an unfavourable value that a user could still configure. Even with such values, the guarantees
 * must hold and the cluster must recover in the time allowed after the faults end.
 */
export function drawOptions(random: Random, coordinator: Coordinator['name'], members = 3): DrawnOptions {
  const scheduler = drawSchedulerOptions(random, coordinator, members);
  const drawn = { scheduler, coordinator: drawCoordinatorOptions(random, coordinator) };
  return random.between(0, 1) === 0 ? DEFAULTS : drawn;
}

/**
 * Replaces the drawn intervals of cache reloads and clock updates with long ones. On Raft, short ones cause more steps
 * than the workload does, so `drawShortIntervals` applies them for a few seconds. Rare reloads also expose a cache that
 * has missed a change.
 */
export function withLongIntervals(options: DrawnOptions): DrawnOptions {
  const drawn = options.scheduler as PlainObject | null;
  if (drawn === null) return options;
  const store = { ...(drawn['store'] as PlainObject), resyncMs: LONG_RESYNC_MS };
  return { ...options, scheduler: { ...drawn, store, clockEveryMs: DEFAULT_SCHEDULER_OPTIONS.clockEveryMs } };
}

export function hasLongIntervals(setup: Setup): boolean {
  return optionsOf(setup).store.resyncMs === LONG_RESYNC_MS;
}

/** In half of the seeds, keys and receipts are deleted as soon as they have expired. Finished runs are kept. */
export function drawEagerCleanup(random: Random): PlainObject {
  return random.between(0, 1) === 0 ? {} : { retentionLeastMs: 100, pruneEveryMs: 700 };
}

export function optionsOf({ nodes }: Setup): SchedulerOptions {
  const { options } = (nodes[0]?.params ?? {}) as { readonly options?: DrawnOptions };
  return { ...DEFAULT_SCHEDULER_OPTIONS, ...(options?.scheduler as PlainObject | null) };
}

/** Whether the store keeps so little history that a revision is compacted within seconds. */
export function hasShortHistory({ nodes }: Setup): boolean {
  const { options } = (nodes[0]?.params ?? {}) as { readonly options?: DrawnOptions };
  const coordinator = options?.coordinator as { readonly store?: { readonly limits?: PlainObject } } | null;
  return coordinator?.store?.limits?.['historyEvents'] === SHORT_HISTORY_EVENTS;
}

function drawSchedulerOptions(random: Random, coordinator: string, members: number): Plain {
  const defaults = DEFAULT_SCHEDULER_OPTIONS;
  const { store } = defaults;
  const pick = (usual: number, ...hostile: readonly number[]): number => pickOption(random, usual, hostile);
  const drawn = {
    store: {
      askTimeoutMs: pick(store.askTimeoutMs, 250, 3_000),
      retryMs: pick(store.retryMs, 10, 500),
      giveUpMs: pick(store.giveUpMs, 3_000),
      // Nodes cache store data, update it from watch events, and reload it every `resyncMs`. A short interval makes
      // reloads race with those events.
      resyncMs: pick(store.resyncMs, 250, 1_000),
    },
    // The cron tasks alone keep two slots busy. Use at least 2 slots per member, or 6 if there is only one member, so
    // that other tasks can run too.
    slots: pick(defaults.slots, members === 1 ? 6 : 2),
    planEveryMs: pick(defaults.planEveryMs, 100, 2_000),
    reapEveryMs: pick(defaults.reapEveryMs, 50, 1_500),
    reapGraceMs: pick(defaults.reapGraceMs, 50, 1_500),
    campaignEveryMs: pick(defaults.campaignEveryMs, 1_000),
    clockEveryMs: pick(defaults.clockEveryMs, 300),
    clockPatienceMs: pick(defaults.clockPatienceMs, 3_000),
    auditEveryMs: pick(defaults.auditEveryMs, 300),
    pruneEveryMs: pick(defaults.pruneEveryMs, 1_000),
    // Do not go below 40 s. Finished runs must stay in the store long enough for a crashed node to restart and report
    // them.
    retentionMs: pick(defaults.retentionMs, 40_000),
    // Simulated attempts ignore aborts and can use up the whole grace period, so keep it at 1.5 s or less.
    ...(random.between(0, 2) > 0 && { abortGraceMs: pick(1_500, 0) }),
  } satisfies Partial<SchedulerOptions>;
  // On gossip, workers avoid claiming the same run by waiting for each other's claims to propagate. Lowering
  // `claimSpreadMs` would be a misconfiguration there, so it is varied only on the other coordinators.
  if (coordinator === 'gossip') return drawn;
  return { ...drawn, claimSpreadMs: pick(defaults.claimSpreadMs, 0, 400) };
}

function drawCoordinatorOptions(random: Random, coordinator: Coordinator['name']): Plain {
  const pick = (usual: number, ...hostile: readonly number[]): number => pickOption(random, usual, hostile);
  switch (coordinator) {
    case 'raft': {
      const defaults = raftParameters({ members: ['n1'] });
      const { electionTimeoutMs, heartbeatMs } = defaults;
      const timings = [
        { electionTimeoutMs, heartbeatMs },
        { electionTimeoutMs: { min: 100, max: 200 }, heartbeatMs: 40 },
        { electionTimeoutMs: { min: 200, max: 3_000 }, heartbeatMs: 50 },
      ];
      return {
        ...timings[random.between(0, timings.length - 1)]!,
        forwardTimeoutMs: pick(defaults.forwardTimeoutMs, 300),
        maxEntriesPerAppend: pick(defaults.maxEntriesPerAppend, 1, 8),
        maxAppendsInFlight: pick(defaults.maxAppendsInFlight, 1, 2),
        // With frequent log compaction, members use snapshots both to restart and to catch up.
        compactAfterEntries: pick(defaults.compactAfterEntries, 150),
        keepEntries: pick(defaults.keepEntries, 10),
        snapshotStepBytes: pick(defaults.snapshotStepBytes, 16_384),
      };
    }
    case 'etcd':
      return {
        ...(drawLeaseOptions(random) as object),
        changes: { retryAfterMs: pick(500, 50, 1_500), forgottenAfterMs: pick(3_000, 1_000) },
      };
    case 'lease':
      return drawLeaseOptions(random);
    case 'gossip':
      return {
        registersPerMessage: pick(DEFAULT_GOSSIP_OPTIONS.registersPerMessage, 2),
        gossipIntervalMs: pick(DEFAULT_GOSSIP_OPTIONS.gossipIntervalMs, 30),
        membershipSyncIntervalMs: pick(DEFAULT_GOSSIP_OPTIONS.membershipSyncIntervalMs, 1_000),
        registerSyncIntervalMs: pick(DEFAULT_GOSSIP_OPTIONS.registerSyncIntervalMs, 200),
        stabilisationMs: pick(DEFAULT_GOSSIP_OPTIONS.stabilisationMs, 300),
      };
  }
}

function drawLeaseOptions(random: Random): Plain {
  const pick = (usual: number, ...hostile: readonly number[]): number => pickOption(random, usual, hostile);
  const defaults = defaultMemberOptions;
  const sessionTtlMs = pick(defaults.sessionTtlMs, 1_000, 500);
  const retryAfterMs = pick(defaults.retryAfterMs, 1_000);
  return {
    member: {
      sessionTtlMs,
      // With a longer interval, fewer lost keep-alives are enough to trigger an election.
      keepAliveEveryMs: Math.floor(sessionTtlMs / pick(6, 3)),
      // With a long retry delay, a lost request may be resent after another leader has been elected.
      retryAfterMs,
      retryAtMostMs: Math.max(defaults.retryAtMostMs, retryAfterMs),
    },
    store: {
      limits: { historyEvents: pick(defaultStoreLimits.historyEvents, SHORT_HISTORY_EVENTS, 200) },
      snapshotEvery: pick(defaultServerOptions.snapshotEvery, 50, 300),
      maxEventsPerBatch: pick(defaultServerOptions.maxEventsPerBatch, 1, 8),
    },
  };
}

/** Returns the default half of the time, and otherwise one of the unfavourable values in `hostile`. */
function pickOption(random: Random, defaults: number, hostile: readonly number[]): number {
  const which = random.between(0, 2 * hostile.length - 1);
  return hostile[which] ?? defaults;
}
