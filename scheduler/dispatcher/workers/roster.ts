import type { KeyValue } from '../../../protocols/coordinator/index.js';
import { entriesOf, type Change } from '../../../protocols/recipes/client/mirror.js';
import { plainEqual } from '../../../protocols/store/index.js';
import { addressOf, type Address } from '../../../runtime/actor/address.js';
import { assert } from '../../../runtime/assert.js';
import { announcementType, decode, type Announcement } from '../../model/run/records.js';
import { fits, functionType, workTypeOf, subscribesTo, type Demand } from '../../model/routing/offer.js';
import { ownerOf, ringOf, type Ring } from '../../model/routing/ring.js';
import { DEFAULT_QUEUE } from '../../model/routing/route.js';
import type { TaskDefinition } from '../../model/task.js';
import { isRemoteWorker, RUNNER_ACTOR, SESSIONS_ACTOR, type RunnerRequest } from '../../model/worker-messages.js';
import { observe } from '../../observations.js';
import { lastPartOf, workerOfKey } from '../../store/keys.js';
import { addTo, MIRRORS, type LeaderWith } from '../base-state.js';
import type { DispatcherContext } from '../messages.js';
import { releaseQueues, releaseWorkerGates, type Queues } from '../queues/heads.js';

/*
 * The roster lists the workers that accept runs. It is built from their registrations, and matches tasks to workers.
 */

/** The actor that responds to liveness probes for a worker. All remote workers on one member share that actor. */
export interface Probed {
  readonly address: Address<RunnerRequest>;
  /** The session that the actor had when the worker registered. */
  readonly session: string;
}

export interface KnownWorker {
  readonly name: string;
  readonly entry: KeyValue;
  readonly announcement: Announcement;
  /** The worker accepts unrouted tasks of these types. Null means all types. */
  readonly unroutedTypes: ReadonlySet<string> | null;
  readonly probed: Probed;
}

export interface FreeWorker extends KnownWorker {
  /** Includes prefetch capacity. */
  slotsFree: number;
  prefetch: number;
}

export interface Roster {
  workers: readonly KnownWorker[];
  /** The actors to probe, by address. Each has the session from its newest registration. */
  probed: ReadonlyMap<string, Probed>;
  hasRemoteWorkers: boolean;
  /** Incremented when a worker joins, leaves, or changes its labels, queues or task types. */
  generation: number;
  /** How many runs are assigned to each worker, according to the watch cache. */
  readonly held: Map<string, number>;
  /** Some queues are blocked until a worker is free. Maps each blocking key to the workers that can unblock it. */
  readonly awaited: Map<string, readonly string[]>;
  /** A cache of consistent-hash rings, keyed by their member names. */
  readonly rings: Map<string, Ring>;
  /** Maps each missing handler function to the time when it will be reported. Infinity means already reported. */
  readonly missingHandlers: Map<string, number>;
}

type Parts = { readonly roster: Roster; readonly queues: Queues };

const RINGS_MAX = 256;

export function newRoster(): Roster {
  return {
    workers: [],
    probed: new Map(),
    hasRemoteWorkers: false,
    generation: 0,
    held: new Map(),
    awaited: new Map(),
    rings: new Map(),
    missingHandlers: new Map(),
  };
}

export function countHeld({ held }: Roster, changes: readonly Change[]): void {
  for (const { key, before, after } of changes) {
    if ((before === undefined) === (after === undefined)) continue;
    const count = addTo(held, workerOfKey(key), after === undefined ? -1 : 1);
    assert(count >= 0, 'a run leaves a worker only after it was counted there');
  }
}

/**
 * Call when worker registrations have changed. If any worker's labels, queues or task types have changed, all queues
 * that wait for a worker are checked again.
 */
export function updateRoster({ store, leadership: { roster, queues } }: LeaderWith<Parts>): void {
  const before = roster.workers;
  const known = new Map(before.map((worker) => [worker.entry.key, worker]));
  roster.workers = [...entriesOf(store, MIRRORS.workers).values()].flatMap((entry): KnownWorker[] => {
    const same = known.get(entry.key);
    const worker = same?.entry.modRevision === entry.modRevision ? same : readWorker(entry);
    // A worker that has left has no offer.
    return worker?.announcement.offer === undefined ? [] : [worker];
  });
  roster.hasRemoteWorkers = roster.workers.some(({ name }) => isRemoteWorker(name));
  const newest = new Map<string, KnownWorker>();
  for (const worker of roster.workers) {
    const { address } = worker.probed;
    if (worker.entry.modRevision > (newest.get(address)?.entry.modRevision ?? 0)) newest.set(address, worker);
  }
  roster.probed = new Map([...newest].map(([address, { probed }]) => [address, probed]));
  if (before.length === roster.workers.length && before.every((one, at) => offersSame(one, roster.workers[at]!)))
    return;
  roster.generation++;
  releaseWorkerGates(queues, [...roster.awaited.keys()]);
  roster.awaited.clear();
}

function readWorker(entry: KeyValue): KnownWorker | undefined {
  const announcement = decode(announcementType, entry)?.value;
  if (announcement === undefined || announcement.session === '' || announcement.slots === 0) return undefined;
  const { offer = {}, host, session } = announcement;
  const name = lastPartOf(entry.key);
  // The tasks of a namespace count as routed.
  const types = subscribesTo(offer, DEFAULT_QUEUE) && offer.namespace === undefined ? offer.types : [];
  const probed =
    host === undefined
      ? { address: addressOf<RunnerRequest>(name, RUNNER_ACTOR), session }
      : { address: addressOf<RunnerRequest>(host.node, SESSIONS_ACTOR), session: host.session };
  return { name, entry, announcement, unroutedTypes: types === undefined ? null : new Set(types), probed };
}

function offersSame(one: KnownWorker, other: KnownWorker): boolean {
  return (
    one === other ||
    (one.name === other.name && plainEqual(one.announcement.offer ?? null, other.announcement.offer ?? null))
  );
}

/** Whether a worker accepts tasks of this type that have no routing rule. */
export function acceptsUnrouted({ unroutedTypes }: KnownWorker, type: string): boolean {
  return unroutedTypes === null || unroutedTypes.has(type);
}

/** Whether a worker may run a task, ignoring shards. False if the worker has not published what it accepts. */
export function matches({ name, announcement }: KnownWorker, demand: Demand): boolean {
  return announcement.offer !== undefined && fits(name, announcement, demand);
}

export function matchingWorkers({ workers }: Roster, demand: Demand): readonly string[] {
  return workers.filter((worker) => matches(worker, demand)).map(({ name }) => name);
}

/** Returns the names of the workers that may run a task. For a sharded task, that is only the shard's owner. */
export function candidatesFor(roster: Roster, demand: Demand): readonly string[] {
  const fitting = matchingWorkers(roster, demand);
  const shard = demand.route?.shard;
  if (shard === undefined) return fitting;
  const { rings } = roster;
  const members = fitting.join();
  const ring = rings.get(members) ?? ringOf(fitting);
  if (rings.size >= RINGS_MAX) rings.clear();
  rings.set(members, ring);
  const owner = ownerOf(ring, shard);
  return owner === undefined ? [] : [owner];
}

/**
 * Returns a key that blocks a queue. The queue is unblocked when one of these workers is free, or when the roster
 * changes.
 */
export function awaitWorkers(roster: Roster, names: readonly string[], ownGate?: string): string {
  const gate = ownGate ?? `workers/${roster.generation}/${names.join()}`;
  roster.awaited.set(gate, names);
  return gate;
}

/** Unblocks the queues that are waiting for a slot on one of these workers. */
export function releaseAwaiting({ roster: { awaited }, queues }: Parts, free: readonly KnownWorker[]): void {
  for (const [gate, names] of awaited) {
    if (!free.some(({ name }) => names.includes(name))) continue;
    awaited.delete(gate);
    releaseWorkerGates(queues, [gate]);
  }
}

/** Unblocks the queues that are blocked on these limit or shard keys, and removes the keys from `roster.awaited`. */
export function releaseGates({ roster, queues }: Parts, gates: readonly string[]): void {
  for (const gate of gates) roster.awaited.delete(gate);
  releaseQueues(queues, gates);
}

/* A run waits indefinitely for its handler or executor. The wait is reported, so that a misspelt name does not go unnoticed. */

/** An application may need this long to register its handlers. */
const REPORT_AFTER_MS = 30_000;
const TRACKED_MAX = 1_000;

/** Call when a due run matches no worker. */
export function noteMissingHandler({ missingHandlers }: Roster, { executor }: TaskDefinition, nowMs: number): void {
  const type = workTypeOf(executor);
  if (missingHandlers.has(type)) return;
  if (missingHandlers.size < TRACKED_MAX) missingHandlers.set(type, nowMs + REPORT_AFTER_MS);
}

/**
 * Call periodically. Reports each missing handler once. A handler that returns and disappears again is reported again.
 */
export function reportMissingHandlers(context: DispatcherContext, roster: Roster): void {
  for (const [type, reportAtMs] of roster.missingHandlers) {
    if (roster.workers.some(({ announcement }) => announcement.offer?.types?.includes(type) !== false)) {
      roster.missingHandlers.delete(type);
    } else if (reportAtMs <= context.nowMs()) {
      roster.missingHandlers.set(type, Infinity);
      const prefix = functionType('');
      if (type.startsWith(prefix)) observe(context, { type: 'handler-missing', name: type.slice(prefix.length) });
      else observe(context, { type: 'executor-missing', name: type });
    }
  }
}
