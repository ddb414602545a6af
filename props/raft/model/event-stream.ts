import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { RaftStep, RaftStepMessage } from '../../../protocols/raft/index.js';
import type { Monitor } from '../../../sim/properties/property.js';
import { RaftMembers } from '../../../sim/protocol-checks/raft/members.js';
import { NO_VOTE, type TraceChange, type TraceEvent, type TraceMessage } from './event.js';
import { RaftModel } from './raft-model.js';

const ROLES = Object.freeze({ follower: 'StateFollower', candidate: 'StateCandidate', leader: 'StateLeader' });

/** Builds trace events from Raft steps. Members report those steps with `narrate`. */
export function eventsOf(narration: readonly ObservedRecord[]): readonly TraceEvent[] {
  return narration.flatMap((record) => eventOf(record) ?? []);
}

/** Converts a reported Raft step to a trace event. Returns undefined for other records. */
function eventOf({ node, observation }: ObservedRecord): TraceEvent | undefined {
  if (observation.type !== 'raft-step') return undefined;
  const raftStep = observation as RaftStep;
  const { step, term, votedFor, commit, role, lastIndex, voters, outgoing, message, match, next } = raftStep;
  const state = { term, vote: votedFor === '' ? NO_VOTE : votedFor, commit };
  const shown = { name: step, nid: node, state, role: ROLES[role], log: lastIndex, conf: [voters, outgoing] } as const;
  const msg = message === undefined ? undefined : messageOf(message);
  if (raftStep.configuration !== undefined) return configured(shown, raftStep, raftStep.configuration);
  if (msg === undefined) return shown;
  return match === undefined || next === undefined ? { ...shown, msg } : { ...shown, msg, prop: { match, next } };
}

/**
 * Builds the trace event for a log entry that holds a Raft configuration. etcd's TLA+ specification accepts a
 * `ChangeConf` event only if it adds, removes or changes the role of a member. Other configuration entries, such as the
 * one that ends a joint configuration, are emitted as ordinary `Replicate` events.
 */
function configured(
  shown: TraceEvent,
  { step, voters, learnersBefore = [] }: RaftStep,
  after: NonNullable<RaftStep['configuration']>,
): TraceEvent {
  const { voters: newconf, outgoing, learners } = after;
  const cc: TraceChange = { newconf, outgoing, learners };
  if (step !== 'ChangeConf') return { ...shown, prop: { cc } };
  const changes = changesOf({ voters, learners: learnersBefore }, after);
  if (changes.length === 0) return { ...shown, name: 'Replicate', prop: { cc } };
  return { ...shown, prop: { cc: { changes, ...cc } } };
}

type Parts = Pick<NonNullable<RaftStep['configuration']>, 'voters' | 'learners'>;

/** Lists the added voters, the added learners and the removed members. */
function changesOf(before: Parts, after: Parts): NonNullable<TraceChange['changes']> {
  const isGone = (nid: string): boolean => !after.voters.includes(nid) && !after.learners.includes(nid);
  const does = (action: string) => (nid: string) => ({ nid, action });
  return [
    ...after.voters.filter((nid) => !before.voters.includes(nid)).map(does('AddNewServer')),
    ...after.learners.filter((nid) => !before.learners.includes(nid)).map(does('AddLearner')),
    ...[...before.voters, ...before.learners].filter(isGone).map(does('RemoveServer')),
  ];
}

function messageOf({
  type,
  term,
  from,
  to,
  entries,
  logTerm,
  index,
  commit,
  reject,
  rejectHint,
  unknown,
}: RaftStepMessage): TraceMessage {
  const shown = { type, term, from, to, entries, logTerm, index, commit, vote: NO_VOTE, reject, rejectHint };
  return unknown ? { ...shown, unknown } : shown;
}

/** Checks that every step of every member is allowed by the executable Raft model. */
export function followsModel(): Monitor {
  const models = new RaftMembers(() => new RaftModel());
  return {
    follow(record) {
      const event = eventOf(record);
      if (event === undefined) return undefined;
      const { voters, outgoing } = record.observation as RaftStep;
      return models.join(record, [...voters, ...outgoing]).accept(event);
    },
  };
}
