import { actor, type Actor } from '../../runtime/actor/actor.js';
import type { StoreAnswer } from '../lease/index.js';
import type { Outcome, StoreCommand } from '../store/index.js';
import { attempt, attemptsDue } from './attempts.js';
import { handleAttemptOutcome, handleRecoveryRead } from './responses.js';
import {
  changeMessages,
  newChanges,
  type AskedCommand,
  type Change,
  type ChangeContext,
  type ChangeMessage,
  type ChangeParams,
  type Changes,
} from './state.js';

/**
 * Executes a member's writes on etcd, which does not deduplicate requests. Each write takes effect at most once,
 * however often it is sent, and duplicates get the original result.
 */
export const etcdChanges: Actor<Changes, ChangeMessage, ChangeParams> = actor(changeMessages, {
  init: newChanges,
  recover: (_durable, params: ChangeParams) => newChanges(params),
  start(context, changes) {
    changes.name = context.uniqueId();
  },
  on: {
    'store-execute': (context, changes, { command }) => acceptChange(context, changes, command),
    'store-executed'(context, changes, { requestId, outcome, isFull, usage }) {
      changes.size = { ...(isFull && { isFull }), ...(usage && { usage }) };
      handleAttemptOutcome(context, changes, requestId, outcome);
    },
    'store-read-done': (context, changes, { readId, results }) => handleRecoveryRead(context, changes, readId, results),
    'store-read-failed': (context, changes, { readId }) => handleRecoveryRead(context, changes, readId, undefined),
    'attempt-due': (context, changes) => attemptsDue(context, changes),
  },
});

function acceptChange(context: ChangeContext, changes: Changes, command: StoreCommand): void {
  const requestId = 'requestId' in command ? command.requestId : '';
  if (!('requestId' in command) || requestId === '') {
    return refuse(context, requestId, 'invalid', `${command.kind}: the request needs a unique requestId`);
  }
  const outcome = changes.outcomes.get(requestId);
  if (outcome !== undefined) return replyWith(context, requestId, outcome, changes.size);
  const inFlight = changes.underWay.get(requestId);
  if (inFlight !== undefined) {
    inFlight.asker = context.sender;
    inFlight.askedMs = context.nowMs();
    return;
  }
  const { maxChanges } = changes.params.options;
  if (changes.underWay.size >= maxChanges) {
    return refuse(
      context,
      requestId,
      'unavailable',
      `${maxChanges} changes are already waiting for etcd; try again later`,
    );
  }
  const change = newChange(context, changes, command);
  changes.underWay.set(requestId, change);
  attempt(context, changes, change);
}

function newChange(context: ChangeContext, changes: Changes, command: AskedCommand): Change {
  const { retryAfterMs } = changes.params.options;
  const choosesId = command.kind === 'lease-grant' && (command.leaseId ?? '') === '';
  return {
    command,
    slot: command.kind === 'txn' ? freeSlot(changes) : undefined,
    drawnLeaseId: choosesId ? generateLeaseId(context) : '',
    asker: context.sender,
    askedMs: context.nowMs(),
    next: 'carry-out',
    sent: 0,
    open: 0,
    nextSendMs: 0,
    retryAfterMs,
    attemptIds: [],
    refusal: undefined,
    happened: undefined,
  };
}

/**
 * Returns a marker key (see `markers.ts`) that no write is using. A new key is assumed not to exist (`modRevision` 0),
 * but it may be left over from before a restart. The first transaction that uses such a key fails its comparison, reads
 * the actual revision and is sent again.
 */
function freeSlot(changes: Changes): Change['slot'] {
  const free = changes.freeSlots.pop();
  if (free !== undefined) return free;
  changes.slotsMade += 1;
  return { key: `${changes.params.marksPrefix}${changes.slotsMade}`, modRevision: 0 };
}

/** etcd lease ids are positive 63-bit integers. */
function generateLeaseId(context: ChangeContext): string {
  const random = context.random('lease-ids');
  const high = random.between(1, 0x7fff_ffff);
  return String((BigInt(high) << 32n) | BigInt(random.uint32()));
}

function refuse(context: ChangeContext, requestId: string, error: 'invalid' | 'unavailable', detail: string): void {
  replyWith(context, requestId, { kind: 'failed', error, detail });
}

function replyWith(context: ChangeContext, requestId: string, outcome: Outcome, size?: Changes['size']): void {
  context.reply<StoreAnswer>({ type: 'store-executed', requestId, outcome, ...size });
}
