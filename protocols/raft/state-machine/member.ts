import type { Actor, AnyActorDefinition } from '../../../runtime/actor/actor.js';
import type { Context } from '../../../runtime/actor/context.js';
import { warn } from '../../../runtime/actor/turn.js';
import type { Message } from '../../../runtime/schema/data.js';
import { plainEqual } from '../../../runtime/schema/plain-value.js';
import { combineMessages, messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import { mostUpToDate } from '../election/transfer.js';
import type { RaftActor } from '../raft.js';
import { lastIndex, termAt } from '../log/log.js';
import type { AnyStateMachine } from '../machine.js';
import { raftMessages, type RaftMessage, type RaftMessageOf } from '../messages.js';
import { narrateTurn } from '../narration/narration.js';
import type { RaftParameters } from '../parameters.js';
import { failProposal, findLateRequest, findReuse, onPropose } from '../proposals.js';
import { answerOf, applyCommitted } from '../replication/commit.js';
import { abandonBackgroundSnapshot } from '../snapshots/background.js';
import { takeSnapshot } from '../snapshots/compaction.js';
import { memberAddress, sendingMember, type RaftState, type RaftTurn } from '../state.js';
import { DEFAULT_KEEP_MS, DEFAULT_MAX_BYTES, findCallerId, makeRoom } from './caller-ids.js';
import { armChores, scheduleChores, type MemberState } from './chores.js';
import { ANNOUNCEMENT, announceVersion, isVersionDue, raiseVersion } from './cluster-version.js';
import { compareHashes, onHashState, reportHash, requestHashes, type Comparison } from './comparison.js';
import { findNondeterminism, signatureOf, type AnyDefinition, type Signature } from './definition.js';
import { checkIntroduction, onFounders } from './founders.js';
import { readIdClock, tickIfDue } from './id-clock.js';
import { updateSlack } from './pauses.js';
import { isProvisional, ownState } from './replica.js';
import { dropOldResults } from './stored-results.js';
import { isCall, type Call } from './requests.js';
import {
  hasEntriesBeforeUpgrade,
  isUpgradeDue,
  needsUpgrade,
  replicaOfMember,
  unconfirmedPeers,
  continueUpgrade,
  type Upgrade,
} from './upgrade.js';

const upgradeMessages = messages('raft', {
  'upgrade-due': {},
  /** A leader asks a peer whether it runs this definition. Only a peer that does responds. */
  'confirm-definition': { signature: t.plain },
  'definition-confirmed': {},
  /** A leader asks for the hash of the state after the entry `index`. */
  'hash-state': { index: t.int, seed: t.int },
  'state-hashed': { index: t.int, seed: t.int, hash: t.int, calls: t.array(t.string) },
});
type MemberMessage = RaftMessage | MessageOf<typeof upgradeMessages>;

/** The pause between the steps of an upgrade or of a hash. */
const STEP_PAUSE_MS = 5;

/** Adds to a Raft actor what a `stateMachine` needs: upgrades, comparisons, the admission of commands, and a clean stop. */
export function extendMember(raft: RaftActor, machine: AnyStateMachine, definition: AnyDefinition): RaftActor {
  const own = signatureOf(definition);
  const turnOf = (context: Context<MemberMessage>, state: RaftState): RaftTurn => {
    narrateTurn(context, state);
    return { context, state, machine };
  };
  const member: Actor<MemberState, MemberMessage, RaftParameters> = {
    ...(raft as AnyActorDefinition & Pick<Actor<MemberState, Message, RaftParameters>, 'at'>),
    messages: combineMessages('raft', raftMessages, upgradeMessages),
    init: (params) => extendState(definition, raft.init(params)),
    recover: (durable, params) => extendState(definition, raft.recover!(durable, params)),
    start(context, state, params) {
      raft.start!(context, state, params);
      const suspect = findNondeterminism(definition);
      if (suspect !== undefined) warn(context, 'nondeterminism', suspect);
      scheduleChores(context, state);
    },
    on: withChores({
      ...raft.on,
      propose: (context, state, message) => onCommand(turnOf(context, state), definition, own, message),
      'upgrade-due'(context, state) {
        if (context.sender === context.self) onUpgradeDue(context, turnOf(context, state), definition, own);
      },
      'confirm-definition'(context, state, { signature }) {
        const peer = sendingMember(context, state);
        if (plainEqual(signature, own)) context.reply({ type: 'definition-confirmed' });
        else if (plainEqual(signature, ANNOUNCEMENT) && state.peers.includes(peer))
          state.upgrade.announcedMs.set(peer, context.nowMs());
      },
      'definition-confirmed'(context, state) {
        const peer = sendingMember(context, state);
        if (state.peers.includes(peer)) state.upgrade.confirmedMs.set(peer, context.nowMs());
      },
      introduce(context, state, message) {
        // Every founder introduces itself to all others, so the first leader has their announcements before any command.
        const peer = sendingMember(context, state);
        if (peer !== '') announceVersion(turnOf(context, state), [peer]);
        checkIntroduction(turnOf(context, state), message);
      },
      founders: (context, state, { members, disk }) => onFounders(turnOf(context, state), members, disk),
      'hash-state'(context, state, { index, seed }) {
        const turn = turnOf(context, state);
        onHashState(turn, own, { index, seed });
        reportHash(turn, state.comparison);
      },
      'state-hashed'(context, state, { index, seed, hash, calls }) {
        const sender = context.sender === context.self ? state.self : sendingMember(context, state);
        if (sender === '' || !plainEqual({ index, seed }, { ...state.comparison.request })) return;
        state.comparison.hashes.set(sender, { hash, calls });
        compareHashes(turnOf(context, state), state.comparison, index, state.upgrade);
      },
    }),
    signals: {
      ...withChores(raft.signals ?? {}),
      stopping: (context, state) => onStopping(turnOf(context, state), own),
    },
  };
  return member as AnyActorDefinition as RaftActor;
}

function withChores<Table extends object>(handlers: Table): Table {
  type Handler = (context: Context<MemberMessage>, state: MemberState, input: unknown) => unknown;
  const wrap =
    (handler: Handler): Handler =>
    (context, state, input) => {
      handler(context, state, input);
      scheduleChores(context, state);
    };
  return Object.fromEntries(Object.entries(handlers).map(([name, handler]) => [name, wrap(handler)])) as Table;
}

function extendState(definition: AnyDefinition, state: RaftState): MemberState {
  const first = replicaOfMember(state).agreed === null ? ownState(definition.init(), 'init') : null;
  const upgrade: Upgrade = {
    first,
    confirmedMs: new Map(),
    announcedMs: new Map(),
    differedAt: -1,
    writing: undefined,
  };
  const comparison: Comparison = { nextAtMs: 0, request: undefined, hashes: new Map(), named: new Set() };
  return Object.assign(state, { upgrade, comparison, pauses: { dueMs: Infinity, untilMs: 0 } });
}

function onUpgradeDue(
  context: Context<MemberMessage>,
  turn: RaftTurn,
  definition: AnyDefinition,
  own: Signature,
): void {
  const state = turn.state as MemberState;
  const { upgrade } = state;
  updateSlack(turn, state.pauses);
  state.pauses.dueMs = Infinity;
  if (state.peers.includes(state.leader)) announceVersion(turn, [state.leader]);
  const isRaising = isVersionDue(turn, upgrade.announcedMs);
  const isDue = isRaising || isUpgradeDue(turn, upgrade);
  if (isRaising || !isDue) upgrade.writing = undefined;
  if (isRaising) raiseVersion(turn);
  else if (isDue) continueUpgrade(turn, upgrade, own);
  replicaOfMember(state).isBeingEncoded = upgrade.writing?.writer !== undefined;
  if (!isDue && needsUpgrade(state)) {
    for (const peer of state.peers)
      context.send(`${peer}/${state.actorPath}`, { type: 'confirm-definition', signature: own });
  }
  const { agreed } = replicaOfMember(state);
  if (agreed !== null) upgrade.first = null;
  const lacking = agreed?.commands.filter((name) => !own.commands.includes(name)) ?? [];
  if (lacking.length > 0 && state.leader !== '' && state.applied === lastIndex(state.log))
    warn(context, 'lacking', `this member stops if another one calls a command that it lacks: ${lacking.join(', ')}`);
  if (!isDue) tickIfDue(turn, definition.keepRequestIdsMs ?? DEFAULT_KEEP_MS);
  if (!isDue) requestHashes(turn, state.comparison);
  reportHash(turn, state.comparison);
  compactAfterUpgrade(turn, own);
  dropOldResults(state);
  if (isDue || replicaOfMember(state).hashing.running !== undefined) armChores(context, state, STEP_PAUSE_MS);
}

/** Drops the entries before an upgrade, because later code, as on a new member, may be unable to replay them. */
function compactAfterUpgrade(turn: RaftTurn, own: Signature): void {
  const { state } = turn;
  const replica = replicaOfMember(state);
  const { upgradedAt } = replica;
  if (!hasEntriesBeforeUpgrade(state)) return;
  const isBusy = state.taking !== undefined || state.durableIndex < state.applied;
  // A follower that still needs those entries would have to get the state a second time.
  const isNeeded = [...state.progress].some(
    ([peer, { match }]) => match < upgradedAt && state.inContact.includes(peer),
  );
  if (isBusy || isNeeded || isProvisional(replica, own.version)) return;
  state.obsoleteIndex = upgradedAt;
  takeSnapshot(turn);
}

type Refusal = Pick<RaftMessageOf<'propose-failed'>, 'error' | 'reason' | 'detail'>;

/**
 * The leader admits a command only after it has applied the entries of earlier terms. So an earlier copy of the command is
 * either waiting in `proposals`, or has been applied.
 */
function onCommand(turn: RaftTurn, definition: AnyDefinition, own: Signature, message: RaftMessageOf<'propose'>): void {
  const { context, state } = turn;
  const { requestId, command } = message;
  const fail = (refusal: Refusal): void => failProposal(turn, context.replyTo(), requestId, refusal);
  if (!isCall(command))
    return fail({ error: 'invalid', detail: 'command: expected { name, value }, or use raftClient()' });
  const isDuplicate = state.replica.requests.has(requestId) || state.proposals.has(requestId);
  if (state.role !== 'leader' || isDuplicate) return onPropose(turn, message);
  const hasCallerId = command.hasCallerId === true;
  const first = hasCallerId ? findCallerId(replicaOfMember(state).callerIds, requestId) : undefined;
  if (first !== undefined) {
    const reuse = findReuse(turn, message, first);
    return reuse === undefined ? context.answer(context.replyTo(), answerOf(turn, requestId, first)) : fail(reuse);
  }
  const refusal = findRefusal(turn, own, command) ?? (hasCallerId ? findLackOfRoom(turn, definition) : undefined);
  if (refusal !== undefined) return fail(refusal);
  onPropose(turn, hasCallerId ? { ...message, command: { ...command, atMs: readIdClock(turn) } } : message);
}

const NEARLY_FULL = 0.8;

function findLackOfRoom(turn: RaftTurn, definition: AnyDefinition): Refusal | undefined {
  const { context, state } = turn;
  const { keepRequestIdsMs: keepMs = DEFAULT_KEEP_MS, maxRequestIdBytes: maxBytes = DEFAULT_MAX_BYTES } = definition;
  const { callerIds } = replicaOfMember(state);
  if (makeRoom(callerIds, NEARLY_FULL * maxBytes, readIdClock(turn) - keepMs)) return undefined;
  const remedy = `raise maxRequestIdBytes (${maxBytes}) or lower keepRequestIdsMs (${keepMs}) in stateMachine()`;
  const warning = `the kept request ids use over ${100 * NEARLY_FULL}% of their space, and new ones are refused when it is full; ${remedy}`;
  warn(context, 'request-ids', warning);
  if (callerIds.bytes < maxBytes) return undefined;
  const detail = `the group has no room for a new requestId until older ones expire; ${remedy}`;
  return { error: 'unavailable', reason: 'request-ids-full', detail };
}

/**
 * Returns why a command must not be appended. A refusal by `apply` would be stored as the request's result, so a retry
 * under the same id could never succeed.
 */
function findRefusal(turn: RaftTurn, own: Signature, { name, after }: Call): Refusal | undefined {
  const state = turn.state as MemberState;
  const { upgrade } = state;
  const { agreed, hasVersion15 } = replicaOfMember(state);
  const unavailable = (detail: string): Refusal => ({ error: 'unavailable', detail });
  // An entry of an earlier term may still change `agreed`.
  if (termAt(state.log, state.applied) !== state.term || agreed === null)
    return unavailable(`${state.self} has just become the leader`);
  if (isVersionDue(turn, upgrade.announcedMs)) return unavailable('the group is switching to cluster version 15');
  if (isUpgradeDue(turn, upgrade)) return unavailable(`the leader is replicating version ${own.version} of the state`);
  if (!own.commands.includes(name)) return unavailable(`the leader ${state.self} has no command named ${name}`);
  if (!agreed.commands.includes(name)) {
    const missing = unconfirmedPeers(turn, hasVersion15 ? upgrade.confirmedMs : upgrade.announcedMs).join(', ');
    return unavailable(
      `the command ${name} is available after the upgrade; waiting for ${missing} to run the same code`,
    );
  }
  return findLateRequest(state, after);
}

/** Hands over leadership, and takes a snapshot so that the next version migrates the latest state. */
function onStopping(turn: RaftTurn, own: Signature): void {
  const { context, state } = turn;
  const successor = state.role === 'leader' ? mostUpToDate(state) : '';
  if (successor !== '') context.send(memberAddress(state, successor), { type: 'timeout-now', term: state.term });
  applyCommitted(turn, { inOneTurn: true });
  const isNewer = state.applied > (state.snapshot?.head.index ?? 0);
  if (!isNewer || isProvisional(replicaOfMember(state), own.version)) return;
  abandonBackgroundSnapshot(turn);
  takeSnapshot(turn, { inOneTurn: true });
}
