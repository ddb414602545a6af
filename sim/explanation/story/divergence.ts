import type { StepAddress } from '../../../runtime/actor/envelope.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import type { TurnCapture } from '../capture/turn-capture.js';
import type { Turn } from '../capture/turn.js';
import { changesBetween } from '../state/state-changes.js';
import { entryIdOf, type Divergence } from './commands.js';
import type { Failure } from './failure.js';

/** Each compared turn needs two copies of a replica's state. */
const TURNS_MAX = 200;

/**
 * If a replica of a `stateMachine` has reported a bug, finds the first turn after which a replica's state differs from that
 * of another at the same log entry.
 * @param statesAt Repeats the run, and records the states at these steps.
 */
export function findDivergence(
  { violation, violating, past }: Failure,
  statesAt: (steps: ReadonlySet<StepAddress>) => TurnCapture['states'] | undefined,
): Divergence | undefined {
  if (violation.property !== 'actor-warning') return undefined;
  const applying = past.filter(({ actor, commands }) => actor === violating?.actor && commands !== undefined);
  const turns = applying.toSorted((a, b) => a.atUs - b.atUs).slice(-TURNS_MAX);
  const states = turns.length < 2 ? undefined : statesAt(new Set(turns.map(({ step }) => step)));
  const firstByEntry = new Map<string, Turn>();
  for (const turn of turns) {
    const command = turn.commands?.at(-1);
    if (command === undefined) continue;
    const first = getOrInsert(firstByEntry, entryIdOf(turn, command), () => turn);
    const [theirs, own] = [first, turn].map(({ step }) => valueAt(states?.get(step)?.after, command.statePath));
    const differences = theirs === undefined || own === undefined ? [] : changesBetween(theirs, own);
    if (differences.length > 0) return { turn, twin: { step: first.step, differences } };
  }
  return undefined;
}

function valueAt(state: unknown, path: string): unknown {
  return path.split('.').reduce<unknown>((part, key) => Reflect.get(Object(part), key), state);
}
