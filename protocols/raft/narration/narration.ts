import { nodeOf, type NodeId } from '../../../runtime/actor/address.js';
import type { Context } from '../../../runtime/actor/context.js';
import type { Configuration } from '../configuration/configuration.js';
import { entryAt, lastIndex, termAt } from '../log/log.js';
import type { RaftMessage, RaftMessageOf } from '../messages.js';
import type { RaftObservation } from '../../../runtime/observations/raft.js';
import type { RaftState, RaftTurn } from '../state.js';
import { stepMessageOf } from './step-message.js';
import type { Narration, RaftStep, RaftStepName } from './steps.js';

/** The fields of a step that are not derived from the state. */
type StepDetails = Partial<Omit<RaftStep, 'type' | 'step'>>;

function emitStep(context: Context<RaftMessage>, state: RaftState, name: RaftStepName, details?: StepDetails): void {
  const { term, votedFor, commit, log, configuration } = state;
  const { voters, outgoing } = configuration;
  const role = state.role === 'leader' || state.role === 'candidate' ? state.role : 'follower';
  const ofLog = { lastIndex: lastIndex(log), voters, outgoing };
  const step = { type: 'raft-step', step: name, term, votedFor, commit, role, ...ofLog } satisfies RaftStep;
  context.narrate(details === undefined ? step : Object.assign(step, details));
}

/** Traces the initial state, all of which is durable. */
export function narrateStart(context: Context<RaftMessage>, state: RaftState): void {
  if (!context.isNarrated) return;
  state.narration = { term: state.term, writtenLsn: undefined, unsynced: [], hasAppended: false, toSelf: [] };
  emitStep(context, state, 'InitState');
}

/** Installs the hooks that trace the handling of the current message. */
export function narrateTurn(context: Context<RaftMessage>, state: RaftState): void {
  const { narration } = state;
  if (narration === undefined) return;
  narratePreviousTurn(context, state, narration);
  context.narrateBy({
    sends: (to, message) => narrateSend(context, state, nodeOf(to), message as RaftMessage),
    observes: (observation) => narrateObservation(context, state, narration, observation as RaftObservation),
    writes(lsn) {
      narration.writtenLsn = lsn;
    },
  });
}

/**
 * Adds two kinds of event from the previous handler call to the trace. Both are known only after the handler has
 * returned. One is the handler's disk write. The other is a term change caused by an untraced message, such as a
 * Pre-Vote response.
 */
function narratePreviousTurn(context: Context<RaftMessage>, state: RaftState, narration: Narration): void {
  const { term, votedFor } = state;
  narration.hasAppended = false;
  if (term !== narration.term) {
    narration.term = term;
    emitStep(context, state, 'BecomeFollower');
  }
  if (narration.writtenLsn === undefined) return;
  narration.unsynced.push({ lsn: narration.writtenLsn, term, votedFor, index: lastIndex(state.log) });
  narration.writtenLsn = undefined;
}

/** Traces the receipt of a peer message that the member will process. */
export function narrateReceipt({ context, state }: RaftTurn, message: RaftMessage): void {
  const { narration } = state;
  const from = nodeOf(context.sender);
  const shown = narration === undefined ? undefined : stepMessageOf(from, state.self, message);
  if (narration === undefined || shown === undefined) return;
  if (message.type === 'install-snapshot' && !isAnswered(state, message)) return;
  emitStep(context, state, `Receive${NAMES[shown.type]}`, { message: shown });
  narration.term = Math.max(narration.term, shown.term);
}

/**
 * Whether the follower will respond to this snapshot chunk with `append-accepted` or `append-rejected`. It does so for
 * the last chunk, an unneeded chunk, or a chunk from an old term. Only such chunks are traced, because etcd's trace
 * format treats a snapshot as a single message.
 */
function isAnswered(state: RaftState, { term, head, offset, data }: RaftMessageOf<'install-snapshot'>): boolean {
  const isHeld = head.index <= state.commit || termAt(state.log, head.index) === head.term;
  if (term < state.term || isHeld) return true;
  const received = state.incoming?.session === head.session ? state.incoming.received : 0;
  return received === head.size || (offset === received && offset + data.length === head.size);
}

function narrateSend(context: Context<RaftMessage>, state: RaftState, to: NodeId, message: RaftMessage): void {
  const shown = stepMessageOf(state.self, to, message);
  if (shown === undefined) return;
  const progress = message.type === 'append-entries' ? state.progress.get(to) : undefined;
  const known = progress === undefined ? {} : { match: progress.counted, next: progress.next };
  emitStep(context, state, `Send${NAMES[shown.type]}`, { message: shown, ...known });
}

const NAMES = Object.freeze({
  MsgVote: 'RequestVoteRequest',
  MsgVoteResp: 'RequestVoteResponse',
  MsgApp: 'AppendEntriesRequest',
  MsgSnap: 'AppendEntriesRequest',
  MsgAppResp: 'AppendEntriesResponse',
} as const);

function narrateObservation(
  context: Context<RaftMessage>,
  state: RaftState,
  narration: Narration,
  observation: RaftObservation,
): void {
  switch (observation.type) {
    case 'raft-became-candidate':
      narration.term = state.term;
      emitStep(context, state, 'BecomeCandidate');
      return narrateToSelf(context, state, narration, { type: 'vote', term: state.term, granted: true });
    case 'raft-became-pre-candidate':
      if (observation.from === 'candidate') emitStep(context, state, 'BecomeFollower');
      return;
    case 'raft-became-follower':
      narration.toSelf.length = 0;
      if (observation.from !== 'pre-candidate' || narration.term !== state.term)
        emitStep(context, state, 'BecomeFollower');
      narration.term = state.term;
      return;
    case 'raft-became-leader':
      return emitStep(context, state, 'BecomeLeader');
    case 'raft-appended': {
      narration.hasAppended = true;
      if (state.role !== 'leader') return;
      for (let index = observation.fromIndex; index <= lastIndex(state.log); index++)
        narrateEntry(context, state, index);
      const isChange = entryAt(state.log, lastIndex(state.log)).configuration !== undefined;
      return isChange ? undefined : narrateOwnAck(context, state, narration);
    }
    case 'raft-truncated':
    case 'raft-snapshot-installed':
      narration.hasAppended = false;
      return;
    case 'raft-configured':
      if (!narration.hasAppended) return;
      narration.hasAppended = false;
      emitStep(context, state, 'ApplyConfChange', { configuration: partsOf(state.configuration) });
      return state.role === 'leader' ? narrateOwnAck(context, state, narration) : undefined;
    case 'raft-committed':
      if (state.role === 'leader') emitStep(context, state, 'Commit');
      return;
    default:
      return;
  }
}

/** Traces a leader's append. The previous configuration is still active at this point. */
function narrateEntry(context: Context<RaftMessage>, state: RaftState, index: number): void {
  const { configuration } = entryAt(state.log, index);
  const before = { lastIndex: index - 1 };
  if (configuration === undefined) return emitStep(context, state, 'Replicate', before);
  const { learners: learnersBefore } = partsOf(state.configuration);
  emitStep(context, state, 'ChangeConf', { ...before, configuration: partsOf(configuration), learnersBefore });
}

function partsOf({ voters, outgoing, learners, learnersNext }: Configuration): NonNullable<RaftStep['configuration']> {
  return { voters, outgoing, learners: [...learners, ...learnersNext] };
}

function narrateOwnAck(context: Context<RaftMessage>, state: RaftState, narration: Narration): void {
  const index = lastIndex(state.log);
  narrateToSelf(context, state, narration, { type: 'append-accepted', term: state.term, index, round: 0 });
}

/**
 * Traces a message from the member to itself: a candidate's own vote or a leader's own acknowledgement. The message
 * counts as received once the vote or the acknowledged entries are durable.
 */
function narrateToSelf(
  context: Context<RaftMessage>,
  state: RaftState,
  narration: Narration,
  message: RaftMessage,
): void {
  const shown = stepMessageOf(state.self, state.self, message);
  if (shown === undefined) return;
  if (shown.type === 'MsgVoteResp') narration.toSelf.length = 0;
  narration.toSelf.push(shown);
  emitStep(context, state, `Send${NAMES[shown.type]}`, { message: shown });
}

/** Traces that everything up to `lsn` is durable. */
export function narrateDurable(context: Context<RaftMessage>, state: RaftState, lsn: number): void {
  const { narration } = state;
  if (narration === undefined) return;
  const { unsynced, toSelf } = narration;
  let durable: Narration['unsynced'][number] | undefined;
  while (unsynced[0] !== undefined && unsynced[0].lsn <= lsn) durable = unsynced.shift();
  if (durable === undefined) return;
  const { term, votedFor, index } = durable;
  emitStep(context, state, 'Ready', { term, votedFor, lastIndex: index });
  while (toSelf[0] !== undefined && toSelf[0].term <= term && toSelf[0].index <= index) {
    const message = toSelf.shift();
    if (message?.term === state.term) emitStep(context, state, `Receive${NAMES[message.type]}`, { message });
  }
}
