import { appendEntries } from '../log/durability.js';
import { lastIndex, type LogEntry } from '../log/log.js';
import { isDeployed } from '../parameters.js';
import { replicateToAll } from '../replication/sending.js';
import type { RaftTurn } from '../state.js';

const ID_PREFIX = 'opening-of-term/';
/** A member reports once per election timeout, and a vote can delay that once. An older report may precede a rollback. */
const REPORT_VALID_IN_TIMEOUTS = 3;

/**
 * Returns a new leader's entry with the machine's `openingCommand`, if there is one. The entry precedes the no-op, so no
 * log of a new group can start without it.
 */
export function openingEntries(turn: RaftTurn): LogEntry[] {
  const { context, state, machine } = turn;
  const { log, term, parameters, replica } = state;
  if (!isDeployed(parameters) || machine.openingCommand === undefined) return [];
  const areAllNew =
    lastIndex(log) === 0 ||
    haveAllReported(turn) ||
    log.entries.some(({ requestId }) => requestId.startsWith(ID_PREFIX));
  const command = machine.openingCommand(replica.machine, context.wallMs(), areAllNew);
  if (command === undefined) return [];
  state.openedTerm = term;
  return [{ term, requestId: `${ID_PREFIX}${term}`, command }];
}

/** Appends the opening entry in the middle of a term, if the group's last member has only now been upgraded. */
export function openIfDue(turn: RaftTurn): void {
  const { state } = turn;
  if (state.role !== 'leader' || state.openedTerm === state.term || !haveAllReported(turn)) return;
  const entries = openingEntries(turn);
  appendEntries(turn, entries);
  if (entries.length > 0) replicateToAll(turn);
}

/** Release 0.5.0 reports no watermarks. */
function haveAllReported({ context, state }: RaftTurn): boolean {
  const sinceMs = context.nowMs() - REPORT_VALID_IN_TIMEOUTS * state.parameters.electionTimeoutMs.max;
  return state.peers.every((peer) => (state.identity.watermarks.heardMs.get(peer) ?? -Infinity) >= sinceMs);
}
