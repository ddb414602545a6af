import type { AnyAddress } from '../../../runtime/actor/address.js';
import { actorAddressOf, type Turn } from '../capture/turn.js';
import type { Holding } from '../story/story-event.js';
import { valueAt } from './state-reads.js';

/**
 * Puts the final states of a service in the user's terms. A replica's holdings are limited to its machine's own state. If
 * no holding is left, returns the whole state of each machine.
 * @param states The final state of each actor.
 */
export function machineHoldings(
  held: readonly Holding[],
  past: readonly Turn[],
  states: ReadonlyMap<AnyAddress, unknown>,
): readonly Holding[] {
  // By actor name: the last turn that applied a command.
  const machines = new Map(past.filter(({ commands }) => commands !== undefined).map((turn) => [turn.actor, turn]));
  const statePathOf = (turn: Turn | undefined): string | undefined => turn?.commands?.[0]?.statePath;
  const own = held.flatMap(({ actor, path, value }) => {
    const root = statePathOf(machines.get(actor.slice(actor.indexOf('/') + 1)));
    if (root === undefined) return { actor, path, value };
    return `${path}.`.startsWith(`${root}.`) ? { actor, path: path.slice(root.length + 1), value } : [];
  });
  if (own.length > 0) return own;
  return [...machines.values()].map((turn) => {
    const actor = actorAddressOf(turn);
    return { actor, path: '', value: valueAt(states.get(actor), statePathOf(turn)?.split('.') ?? []) };
  });
}
