import {
  coordinatorAnswers,
  type Coordinator,
  type KeyValue,
  type Operation,
} from '../../protocols/coordinator/index.js';
import {
  newStoreClient,
  readStore,
  STORE_CLIENT_FAULT_POINTS,
  STORE_LOAD_FAULT_POINTS,
  storeTimers,
  transact,
  type StoreClient,
} from '../../protocols/recipes/client/client.js';
import { storeHandlers, storeTimedOut, type StoreEvent } from '../../protocols/recipes/client/routing.js';
import { plainEqual } from '../../protocols/store/index.js';
import { actor, type ActorSpec, type AnyActorDefinition } from '../../runtime/actor/actor.js';
import { addressOf } from '../../runtime/actor/address.js';
import type { Context } from '../../runtime/actor/context.js';
import { combineMessages, messages, t, type MessageOf } from '../../runtime/schema/schema.js';
import { NEWEST_VERSION } from '../../scheduler/model/cluster-versions.js';
import { claimed } from '../../scheduler/model/run/run.js';
import type { RunRecord } from '../../scheduler/model/run/records.js';
import { exampleRun, withHandlers } from '../../scheduler/single-node.fixture.js';
import { endedRunsIn, withEndListed } from '../../scheduler/store/ended-runs.js';
import { claimKey, doneKey, KEYS, openKey } from '../../scheduler/store/keys.js';
import { isAbsent, put } from '../../scheduler/store/operations.js';
import { consumePage, nextPage, startScan, type Reading } from '../../scheduler/store/pages.js';
import { decodePlaced, placeIn } from '../../scheduler/store/places.js';
import { runIn } from '../../scheduler/store/stored-run.js';
import { UPGRADER_ACTOR } from '../../scheduler/upgrade/index.js';
import { storeUpgrader, upgrader } from '../../scheduler/upgrade/upgrader.js';
import { scenario, type Monitor, type Scenario, type Setup } from '../../sim/index.js';
import { findMisplaced } from '../scheduler/places.js';

/*
 * Three members start on a store with every kind of old record. A witness on each member writes those records, starts
 * the upgrader, and inspects the whole store as soon as the upgrader says that it is ready.
 */

const MEMBERS = Object.freeze(['n1', 'n2', 'n3']);
const CLAIM = Object.freeze({ worker: 'n9', session: 's', leaseId: 'l', claimedMs: 1 });
/** The claims' leases last this long after the last start of a witness. */
const CLAIM_MS = 3_000;

function many<T>(task: string, length: number, make: (id: string, n: number) => T): readonly T[] {
  return Array.from({ length }, (_, n) => make(`${task}=${n}`, n));
}

function running(id: string, maxAttempts: number): RunRecord {
  const run = exampleRun(id, 'PENDING', 1);
  return claimed({ ...run, task: { ...run.task, retry: { ...run.task.retry, maxAttempts } } }, CLAIM);
}

const WAITING = many('waits', 40, (id, n) => exampleRun(id, 'PENDING', 1_000 + n));
const RETRIED = many('retried', 3, (id) => running(id, 3));
const EXHAUSTED = many('exhausted', 2, (id) => running(id, 1));
const UNLISTED = many('unlisted', 40, (id, n) => exampleRun(id, 'SUCCEEDED', 1, 2_000 + n));
const LISTED = many('listed', 5, (id, n) => exampleRun(id, 'SUCCEEDED', 1, 3_000 + n));

function oldRecords(): readonly Operation[] {
  const stored = (run: RunRecord): Operation => put(doneKey(run.executionId), run);
  return [
    ...[...WAITING, ...RETRIED, ...EXHAUSTED].map((run) => put(openKey(run.executionId), run)),
    ...[...RETRIED, ...EXHAUSTED].map(({ executionId }) => put(claimKey(executionId), CLAIM)),
    ...UNLISTED.map(stored),
    ...LISTED.flatMap((run) => withEndListed({ compare: [], then: [stored(run)], else: [] }, run).then),
    put(KEYS.dispatcher, { node: 'n9' }),
  ];
}

/** Describes the first record that is not as the scheduler expects it. */
function findUnmigrated(entries: ReadonlyMap<string, KeyValue>): string | undefined {
  const runOf = ({ executionId }: RunRecord): RunRecord | undefined => {
    const [open, done] = [entries.get(openKey(executionId)), entries.get(doneKey(executionId))];
    if (open === undefined) return done && runIn(done)?.value;
    const placed = done === undefined ? entries.get(placeIn(open) ?? '') : undefined;
    return placed && decodePlaced(placed)?.value.execution;
  };
  const isLostOnce = (run: RunRecord | undefined, state: string): boolean =>
    run?.state === state && run.history.map(({ outcome }) => outcome).join() === 'lost';
  const listedIds = [...entries.values()].filter(({ key }) => key.startsWith(KEYS.ended)).flatMap(endedRunsIn);
  const wrong =
    [...WAITING, ...UNLISTED, ...LISTED].find((run) => !plainEqual(runOf(run) ?? null, run)) ??
    RETRIED.find((run) => !isLostOnce(runOf(run), 'PENDING')) ??
    EXHAUSTED.find((run) => !isLostOnce(runOf(run), 'FAILED')) ??
    [...EXHAUSTED, ...UNLISTED, ...LISTED].find(
      ({ executionId }) => listedIds.filter((listed) => listed.executionId === executionId).length !== 1,
    );
  if (wrong !== undefined) return `${wrong.executionId} is lost, changed, or not listed exactly once`;
  if ([...entries.keys()].some((key) => key.startsWith(KEYS.claims))) return 'a claim is left';
  const baseline = entries.get(KEYS.rateBaseline)?.value as { startedMs: number } | undefined;
  return (baseline?.startedMs ?? 0) > 0 ? findMisplaced(entries) : 'rate limits have no last start';
}

const witnessMessages = combineMessages(
  'witness',
  messages('witness', { 'store-ready': { version: t.int }, 'end-claims': {} }),
  storeTimers,
  coordinatorAnswers,
);
type WitnessContext = Context<MessageOf<typeof witnessMessages>>;
type Step = { readonly kind: 'write' | 'end-claims' } | { readonly kind: 'inspect'; readonly reading: Reading };
type Witness = { readonly store: StoreClient<Step>; readonly found: Map<string, KeyValue> };

function request(context: WitnessContext, { store }: Witness, step: Step): void {
  if (step.kind === 'inspect') return readStore(context, store, nextPage(step.reading), step);
  const transaction =
    step.kind === 'write'
      ? { compare: [isAbsent(KEYS.dispatcher)], then: oldRecords(), else: [] }
      : { compare: [], then: [{ kind: 'delete-prefix', prefix: KEYS.claims } as const], else: [] };
  transact(context, store, transaction, step);
}

function onStore(context: WitnessContext, state: Witness, event: StoreEvent<Step>): void {
  if (event.kind !== 'settled') return;
  const { settled } = event;
  const { continuation: step } = settled;
  if (settled.kind === 'failed') return request(context, state, step);
  if (step.kind === 'write') {
    context.send(addressOf(context.node, UPGRADER_ACTOR), { type: 'start-now' });
    context.setTimer('claims', CLAIM_MS, { type: 'end-claims' });
  } else if (step.kind === 'inspect') {
    const { entries, rest } = consumePage(step.reading, settled.results);
    for (const entry of entries) state.found.set(entry.key, entry);
    if (rest !== undefined) request(context, state, { kind: 'inspect', reading: rest });
    else context.observe({ type: 'store-inspected', problem: findUnmigrated(state.found) ?? '' });
  }
}

const witness = actor(witnessMessages, {
  init: (): Witness => ({ store: newStoreClient(), found: new Map() }),
  start: (context, state) => request(context, state, { kind: 'write' }),
  on: {
    ...storeHandlers<Witness, WitnessContext>(onStore),
    'end-claims': (context, state) => request(context, state, { kind: 'end-claims' }),
    'store-ready': (context, state) =>
      request(context, state, { kind: 'inspect', reading: startScan([KEYS.claims, KEYS.all, KEYS.ended]) }),
  },
  signals: { askTimedOut: (context, state, question) => storeTimedOut(context, state, question, onStore) },
});

/** An upgrader that waits for the witness, and observes each response of the store as an `upgrade-step`. */
function observedUpgrader(stores: readonly string[], newest: number): ActorSpec {
  const { start, ...rest } = upgrader as AnyActorDefinition;
  const definition: AnyActorDefinition = {
    ...rest,
    messages: combineMessages('upgrader', rest.messages, messages('start', { 'start-now': {} })),
    on: { ...rest.on, 'start-now': (context, state) => start?.(context, state, null) },
  };
  const cluster = { newest, members: MEMBERS, stores };
  const params = { ...cluster, actors: ['witness'], hasDispatcher: true, isReplica: false };
  return withHandlers({ name: UPGRADER_ACTOR, definition, params }, (handle, context, { type }) => {
    if (type === 'txn-done' || type === 'read-done') context.observe({ type: 'upgrade-step' });
    handle(context);
  });
}

function readyStoreIsMigrated(): Monitor {
  return {
    watches: ['store-inspected'],
    observe: ({ observation }) => (observation['problem'] as string) || undefined,
  };
}

function everyMemberStarts({ nodes }: Setup): Monitor {
  const waiting = new Set(nodes.filter(({ role }) => role === 'server').map(({ id }) => id));
  return {
    watches: ['store-inspected'],
    observe: ({ node }) => void waiting.delete(node),
    end: () => (waiting.size === 0 ? undefined : `the store never became ready on ${[...waiting].join(' and ')}`),
  };
}

export function oldStoreScenario(
  coordinator: Coordinator,
  stores: readonly string[],
  newest = NEWEST_VERSION,
): Scenario {
  const cluster = { members: MEMBERS, stores };
  return scenario({
    name: `old-store-${coordinator.name}-${newest}`,
    programs: {
      member: (node) => [
        ...coordinator.memberActors(node, cluster, null),
        observedUpgrader(stores, newest),
        { name: 'witness', definition: witness, params: null },
      ],
      store: (node) => [
        ...coordinator.storeActors(node, cluster, null),
        { name: UPGRADER_ACTOR, definition: storeUpgrader, params: { newest, ...cluster } },
      ],
    },
    setup: () => ({
      nodes: [
        ...MEMBERS.map((id) => ({ id, program: 'member', params: null, role: 'server' as const })),
        ...stores.map((id) => ({ id, program: 'store', params: null, role: 'store' as const })),
      ],
      workload: [],
    }),
    faultMs: 12_000,
    healMs: 25_000,
    faults: {
      faults: ['crash', 'pause', 'partition', 'drop', 'duplicate', 'unsynced-lost', 'fault-point'],
      reactTo: ['upgrade-step', 'records-migrated'],
      reactAgain: true,
      faultPoints: [...STORE_CLIENT_FAULT_POINTS, ...STORE_LOAD_FAULT_POINTS],
    },
    properties: {
      always: { 'ready-store-is-migrated': readyStoreIsMigrated },
      eventually: { 'every-member-starts': everyMemberStarts },
    },
  });
}
