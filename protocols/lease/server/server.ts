import { actor, type Actor, type Durable } from '../../../runtime/actor/actor.js';
import { assert } from '../../../runtime/assert.js';
import type { Plain } from '../../../runtime/schema/data.js';
import {
  applyCommand,
  checkpointLeases,
  emptyStore,
  findCommandFault,
  LISTED_MAX,
  readStore,
  revisionToCompact,
  skipToClock,
  timeLeftMs,
  type StoreCommand,
  type StoreLimits,
} from '../../store/index.js';
import { positionField, type StoreAnswer, type StoreRequest } from '../messages.js';
import { execute, observeOpening } from './commands.js';
import {
  onCheckpointTimer,
  onDeadlineTimer,
  keepAlive,
  processDueLeases,
  checkpointTimesLeft,
  restartDeadlines,
} from './lease-clock.js';
import { findReadFault } from './reading.js';
import { serverMessages, type ServerMessage } from './server-messages.js';
import { forgetIdleSessions, takeNext, takeRound } from './sessions.js';
import { continueSnapshot, snapshotIfLong } from './snapshots.js';
import { sizeFields, usageOf } from './state-size.js';
import {
  defaultServerOptions,
  newServer,
  serverOf,
  type LeaseServer,
  type LeaseServerOptions,
  type Replayed,
} from './state.js';
import { entryOfLogged, REPLICATED_CELL, storeOfSnapshot, type LoggedEntry, type ServerSnapshot } from './stored.js';

/**
 * A single-node lease store with etcd's semantics (keys with revisions, transactions, leases and watches) and no
 * replication. Each change is durable in the actor's log before it is visible. On startup, the state is rebuilt from
 * the snapshot and the log.
 */
export const leaseStore: Actor<LeaseServer, ServerMessage, Plain> = actor(serverMessages, {
  init: (params: Plain): LeaseServer => newServer(serverOptions(params)),
  recover: (durable: Durable, params: Plain): LeaseServer => recoverServer(durable, serverOptions(params)),
  start(context, server) {
    observeOpening(context, server);
    restartDeadlines(context, server);
    if (server.options.isDeployed !== true) return;
    // This node is the store's only member.
    const skip = skipToClock(server.store, context.wallMs(), true);
    if (skip !== undefined) execute(context, server, skip);
  },
  on: {
    'store-execute'(context, server, { command, after }) {
      processDueLeases(context, server);
      const requestId = 'requestId' in command ? command.requestId : '';
      const detail = `${command.kind}: the request needs a unique requestId, and only the store can issue "lease-expire"`;
      const outcome =
        requestId === ''
          ? ({ kind: 'failed', error: 'invalid', detail } as const)
          : execute(context, server, command, after);
      const usage = usageOf(server);
      const revision = revisionToCompact(server.store, usage.maxBytes);
      if (revision !== undefined) execute(context, server, { kind: 'compact', requestId: '', revision });
      const position = positionField(requestId, context.storage.lastIndex());
      context.reply<StoreAnswer>({ type: 'store-executed', requestId, outcome, ...sizeFields(usage), ...position });
    },
    'store-read'(context, server, message) {
      processDueLeases(context, server);
      context.reply<StoreAnswer>(readAnswer(server, message));
    },
    'store-keep-alive'(context, server, { leaseId, attempt }) {
      processDueLeases(context, server);
      const ttlMs = server.store.leases.get(leaseId)?.ttlMs;
      const isKept = keepAlive(context, server, leaseId);
      const answer: StoreAnswer =
        isKept && ttlMs !== undefined
          ? { type: 'store-kept', leaseId, attempt, ttlMs }
          : { type: 'store-lease-gone', leaseId, attempt };
      context.reply(answer);
    },
    'store-time-to-live'(context, server, message) {
      processDueLeases(context, server);
      context.reply<StoreAnswer>(timeToLiveAnswer(server, message, timeLeftMs(context, server, message.leaseId)));
    },
    'store-leases'(context, server, { readId }) {
      processDueLeases(context, server);
      const all = [...server.store.leases.keys()];
      const leases = all.slice(0, LISTED_MAX);
      context.reply<StoreAnswer>({ type: 'store-leases-listed', readId, leases, more: all.length > LISTED_MAX });
    },
    'store-watch'(context, server, message) {
      processDueLeases(context, server);
      takeRound(context, server, message);
    },
    'store-watch-next'(context, server, message) {
      processDueLeases(context, server);
      takeNext(context, server, message);
    },
    'leases-due': onDeadlineTimer,
    'checkpoint-due': onCheckpointTimer,
    'snapshot-due': continueSnapshot,
    'sessions-due': forgetIdleSessions,
  },
  signals: {
    durable: snapshotIfLong,
    stopping(context, server) {
      checkpointTimesLeft(context, server, 1);
    },
  },
});

function timeToLiveAnswer(
  server: LeaseServer,
  { readId, leaseId, keys }: Extract<StoreRequest, { type: 'store-time-to-live' }>,
  leftMs: number | undefined,
): StoreAnswer {
  const lease = server.store.leases.get(leaseId);
  if (lease === undefined || leftMs === undefined) return { type: 'store-lease-unknown', readId, leaseId };
  const attached = keys ? [...lease.keys].sort().slice(0, LISTED_MAX) : [];
  return {
    type: 'store-lease-time-left',
    readId,
    leaseId,
    ttlMs: lease.ttlMs,
    remainingMs: leftMs,
    keys: attached,
    more: keys && lease.keys.size > LISTED_MAX,
  };
}

function readAnswer(server: LeaseServer, message: Extract<StoreRequest, { type: 'store-read' }>): StoreAnswer {
  const { readId, operations } = message;
  const problem = findReadFault(operations, server.store.limits);
  if (problem !== undefined) return { type: 'store-read-failed', readId, detail: problem };
  const results = readStore(server.store, operations);
  return { type: 'store-read-done', readId, revision: server.store.revision, results, usage: usageOf(server) };
}

function serverOptions(params: Plain): LeaseServerOptions {
  return { ...defaultServerOptions, ...(params as Partial<LeaseServerOptions> | null) };
}

function recoverServer(durable: Durable, options: LeaseServerOptions): LeaseServer {
  // An empty store would give out the same locks and fencing tokens again.
  if (durable.cells.has(REPLICATED_CELL))
    throw new Error(
      'this node holds the data of a replicated lease store, which a single store cannot take over; ' +
        'run it with replicatedLeaseCoordinator and its earlier `stores`, or start a new store on an empty data directory',
    );
  const snapshot = durable.snapshot as ServerSnapshot | undefined;
  const store = snapshot === undefined ? emptyStore(options.limits) : storeOfSnapshot(snapshot);
  const replayFrom = (snapshot?.logIndex ?? 0) + 1;
  const { firstIndex, entries } = durable.log;
  assert(entries.length === 0 || firstIndex <= replayFrom, 'the log must continue from the snapshot');
  const replayed: Replayed[] = [];
  entries.forEach((entry, offset) => {
    if (firstIndex + offset < replayFrom) return;
    const command = entryOfLogged(entry as LoggedEntry);
    if (command.kind === 'lease-checkpoint') {
      checkpointLeases(store, command);
      replayed.push({ command });
    } else {
      requireAccepted(command, firstIndex + offset, store.limits);
      replayed.push({ command, applied: applyCommand(store, command) });
    }
  });
  return serverOf(options, store, replayed);
}

/**
 * Throws if the current limits reject a command that is being replayed from the log. The command may have been
 * acknowledged to a client, so it must not be dropped silently.
 */
function requireAccepted(command: StoreCommand, index: number, limits: StoreLimits): void {
  const problem = findCommandFault(command, limits);
  if (problem === undefined) return;
  throw new Error(
    `lease store: entry ${index} of the log was accepted, but the current limits reject it (${problem}); ` +
      'limits cannot change after a store is created, so start it with its original limits',
  );
}
