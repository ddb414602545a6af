/*
 * A service on a `stateMachine` fails because of its commands, and rarely because of Raft. So its explanation shows each
 * relevant command once, with the step that asked for it, and leaves out the messages that replicated it.
 */
import type { AppliedCommand } from '../../../runtime/actor/observation.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import type { Turn } from '../capture/turn.js';
import type { Failure } from './failure.js';
import type { TurnEvent } from './story-event.js';
import { findSubjects } from './subjects.js';

const COMMANDS_MAX = 6;

/** A command, and the first turn in which any replica applied it. */
interface FirstApplied {
  readonly command: AppliedCommand;
  readonly turn: Turn;
}

export interface CommandStory {
  readonly events: readonly TurnEvent[];
  /** The turns of processes and other actors that asked for the commands. */
  readonly callers: readonly Turn[];
  /** Whether a turn only replicates commands, and is left out. */
  isFolded(turn: Turn): boolean;
}

/** Returns undefined if the run has applied no command. */
export function commandStoryOf(failure: Failure): CommandStory | undefined {
  const all = firstApplied(failure.past);
  if (all.length === 0) return undefined;
  const replicas = new Set(all.map(({ turn }) => turn.actor));
  // A failure in a replica may be Raft's own.
  const isFolded = ({ actor }: Turn): boolean => replicas.has(actor) && actor !== failure.violating?.actor;
  const ids = failure.subjects.named.filter(({ value }) => typeof value === 'string');
  const mentioning = all.filter(({ command: { input, outcome } }) => findSubjects([input, outcome], ids).size > 0);
  const chosen = (mentioning.length > 0 ? mentioning : all).slice(-COMMANDS_MAX);
  const callerOf = ({ command, turn: { actor } }: FirstApplied): Turn | undefined => {
    const request = failure.past.find((turn) => turn.actor === actor && requestIdOf(turn) === command.requestId);
    return request && failure.turns.get(request.cause);
  };
  const events = [...Map.groupBy(chosen, ({ turn }) => turn)].map(([turn, applied]) => ({
    ...failure.eventOf(turn, false),
    isViolation: false,
    commands: applied.map(({ command }) => command),
  }));
  return { events, callers: chosen.flatMap((applied) => callerOf(applied) ?? []), isFolded };
}

function firstApplied(past: readonly Turn[]): readonly FirstApplied[] {
  const byEntry = new Map<string, FirstApplied>();
  for (const turn of past.toSorted((a, b) => a.atUs - b.atUs)) {
    for (const command of turn.commands ?? []) {
      // The members of several groups may have one name, so the index alone does not identify an entry.
      const { index, requestId, name } = command;
      getOrInsert(byEntry, `${turn.actor} ${index} ${name} ${requestId}`, () => ({ command, turn }));
    }
  }
  return [...byEntry.values()];
}

function requestIdOf({ message }: Turn): unknown {
  return message !== undefined && 'requestId' in message ? message.requestId : undefined;
}
