import { hasTopPriority } from '../election/priorities.js';
import { lastIndex, type LogEntry } from '../log/log.js';
import { observeRaft } from '../observations.js';
import { sleepsWhenIdle } from '../parameters.js';
import { setFollowers } from '../replication/progress.js';
import type { RaftState, RaftTurn } from '../state.js';
import { notifyStatus, resumeHeartbeats } from '../status.js';
import { isVoter, membersOf } from './configuration.js';

/** The index of the entry that holds the active configuration. */
export function configurationIndex(state: RaftState): number {
  return state.configurations.at(-1)?.index ?? 0;
}

/**
 * Whether this member can start an election. It must be a voter, and its peers must have confirmed that it has not lost
 * its data (`identity.isKnown`). A voter that is being removed can still campaign until the removal is committed,
 * because it may be the only member whose log is up to date enough to win (thesis, §4.2.2).
 */
export function mayCampaign({ configurations, configuration, self, commit, identity }: RaftState): boolean {
  if (!identity.isKnown) return false;
  if (isVoter(configuration, self)) return true;
  return configurations.some(
    (placed, n) => isVoter(placed.configuration, self) && (configurations[n + 1]?.index ?? 0) > commit,
  );
}

/**
 * Activates the last configuration among newly appended entries, committed or not (thesis, §4.1). Returns true if there
 * was one.
 */
export function activateConfigurations(state: RaftState, fromIndex: number, entries: readonly LogEntry[]): boolean {
  let isChanged = false;
  entries.forEach(({ configuration }, offset) => {
    if (configuration === undefined) return;
    state.configurations.push({ index: fromIndex + offset, configuration });
    isChanged = true;
  });
  if (isChanged) activateLastConfiguration(state);
  return isChanged;
}

/**
 * Reverts to the last configuration before `fromIndex` after a truncation. Returns true if the configuration changed.
 */
export function forgetConfigurations(state: RaftState, fromIndex: number): boolean {
  const before = state.configurations.length;
  while (configurationIndex(state) >= fromIndex) state.configurations.pop();
  if (state.configurations.length === before) return false;
  activateLastConfiguration(state);
  return true;
}

/** Replaces all known configurations with the configuration from an installed snapshot. */
export function replaceConfigurations(state: RaftState, placed: RaftState['configurations'][number]): void {
  state.configurations.splice(0, state.configurations.length, placed);
  activateLastConfiguration(state);
}

function activateLastConfiguration(state: RaftState): void {
  state.configuration = state.configurations.at(-1)?.configuration ?? state.configuration;
  state.peers = membersOf(state.configuration).filter((member) => member !== state.self);
  state.hasTopPriority = hasTopPriority(state);
}

/**
 * Reacts to a new active configuration: a leader updates its list of followers, and every member emits an observation.
 */
export function followConfiguration(turn: RaftTurn): void {
  const { context, state } = turn;
  if (state.role === 'leader') {
    setFollowers(state.progress, state.peers, lastIndex(state.log), context.nowMs());
    resumeHeartbeats(turn);
    if (sleepsWhenIdle(state.parameters)) notifyStatus(turn);
  }
  observeConfiguration(turn);
}

export function observeConfiguration({ context, state }: RaftTurn): void {
  const { voters, outgoing, learners } = state.configuration;
  const index = configurationIndex(state);
  observeRaft(context, { type: 'raft-configured', index, term: state.term, voters, outgoing, learners });
}
