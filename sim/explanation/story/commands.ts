/*
 * A service on a `stateMachine` fails because of its commands, and rarely because of Raft. So its explanation shows each
 * relevant command once, with the step that asked for it, and leaves out the messages that replicated it.
 */
import { RAFT_ENTRY, type AppliedCommand } from '../../../runtime/actor/observation.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import type { Turn } from '../capture/turn.js';
import type { Span } from './choose-faults.js';
import type { Failure } from './failure.js';
import type { TurnEvent, Twin } from './story-event.js';
import { findSubjects } from '../../properties/subjects.js';
import { protocolProperty } from '../../protocol-checks/automatic.js';

const COMMANDS_MAX = 6;
const UNAPPLIED_MAX = 2;

/** A command, and the first turn in which any replica applied it. */
interface FirstApplied {
  readonly command: AppliedCommand;
  readonly turn: Turn;
}

export interface CommandStory {
  readonly events: readonly TurnEvent[];
  /** The turns of processes and other actors that asked for the commands. */
  readonly callers: readonly Turn[];
  readonly calls: readonly Span[];
  /** The name of each relevant command that was never applied, by the turn that asked for it. */
  readonly unapplied: ReadonlyMap<Turn, string>;
  /** Whether one of the user's properties has failed at what a command observed. */
  readonly isByCommand: boolean;
  /** Whether a turn only replicates commands, and is left out. */
  isFolded(turn: Turn): boolean;
}

/** The turn after which a replica's state differs from another's, and how. */
export interface Divergence {
  readonly turn: Turn;
  readonly twin: Twin;
}

/** Returns undefined if the run has applied no command. */
export function commandStoryOf(failure: Failure, divergence: Divergence | undefined): CommandStory | undefined {
  const all = firstApplied(failure.past);
  if (all.length === 0) return undefined;
  const replicas = new Set(all.map(({ turn }) => turn.actor));
  const { violating } = failure;
  const isByCommand = divergence === undefined && isCausedByCommand(failure);
  // Any other failure in a replica may be Raft's own.
  const isKept = (turn: Turn): boolean =>
    !isByCommand && (divergence ? turn === violating : turn.actor === violating?.actor);
  const isFolded = (turn: Turn): boolean => replicas.has(turn.actor) && !isKept(turn);
  const chosen = divergence ? firstApplied([divergence.turn]).slice(-COMMANDS_MAX) : relevantOf(all, failure);
  const callerOf = ({ command, turn: { actor } }: FirstApplied): Turn | undefined => {
    const request = failure.past.find((turn) => turn.actor === actor && requestIdOf(turn) === command.requestId);
    return request && failure.turns.get(request.cause);
  };
  const events = [...Map.groupBy(chosen, ({ turn }) => turn)].map(([turn, applied]) => ({
    ...failure.eventOf(turn, false),
    isViolation: isByCommand && turn === violating,
    commands: applied.map(({ command }) => command),
    ...(divergence && { twin: divergence.twin }),
  }));
  const calls = chosen.flatMap((applied) => {
    const caller = callerOf(applied);
    return caller === undefined ? [] : { caller, fromUs: caller.atUs, untilUs: applied.turn.atUs };
  });
  const unapplied = new Map(divergence || failure.isAtEnd ? [] : unappliedOf(all, failure));
  return {
    events,
    callers: [...calls.map(({ caller }) => caller), ...unapplied.keys()],
    calls,
    unapplied,
    isByCommand,
    isFolded,
  };
}

/** The last calls from processes that mention an id from the violation, and that no replica has applied. */
function unappliedOf(all: readonly FirstApplied[], failure: Failure): readonly (readonly [Turn, string])[] {
  const ids = failure.subjects.named.filter(({ value }) => typeof value === 'string');
  const seen = new Set<unknown>(all.map(({ command }) => command.requestId));
  const calls = failure.past.flatMap((turn) => {
    const { type, command } = (turn.message ?? {}) as { type?: string; command?: { name?: unknown } | null };
    if (type !== 'propose' || typeof command?.name !== 'string' || seen.has(requestIdOf(turn))) return [];
    const caller = failure.turns.get(turn.cause);
    if (caller === undefined || !failure.isOfProcess(caller) || findSubjects(command, ids).size === 0) return [];
    seen.add(requestIdOf(turn));
    return [[caller, command.name] as const];
  });
  return calls.slice(-UNAPPLIED_MAX);
}

function isCausedByCommand(failure: Failure): boolean {
  const { violating, violation } = failure;
  if (violating?.commands === undefined || violation.kind !== 'always') return false;
  const isObserved = failure.observed(violating).some((observation) => RAFT_ENTRY in observation);
  return isObserved && protocolProperty(violation.property) === undefined;
}

/** Identifies a log entry on all replicas. The members of several groups may have one name, so the index is not enough. */
export function entryIdOf({ actor }: Turn, { index, name, requestId }: AppliedCommand): string {
  return `${actor} ${index} ${name} ${requestId}`;
}

/**
 * The commands that mention an id from the violation, and the last command, whose result the failing check has probably
 * read. The last command says nothing about a request that is stuck.
 */
function relevantOf(all: readonly FirstApplied[], { subjects, stuckRequests }: Failure): readonly FirstApplied[] {
  const ids = subjects.named.filter(({ value }) => typeof value === 'string');
  const mentioning = all.filter(({ command: { input, outcome } }) => findSubjects([input, outcome], ids).size > 0);
  const last = stuckRequests.length > 0 ? [] : all.slice(-1);
  return (mentioning.length > 0 ? [...new Set([...mentioning, ...last])] : all).slice(-COMMANDS_MAX);
}

function firstApplied(past: readonly Turn[]): readonly FirstApplied[] {
  const byEntry = new Map<string, FirstApplied>();
  for (const turn of past.toSorted((a, b) => a.atUs - b.atUs)) {
    for (const command of turn.commands ?? [])
      getOrInsert(byEntry, entryIdOf(turn, command), () => ({ command, turn }));
  }
  return [...byEntry.values()];
}

function requestIdOf({ message }: Turn): unknown {
  return message !== undefined && 'requestId' in message ? message.requestId : undefined;
}
