/*
 * The simulator runs a Node.js process as an actor. If that process calls `startNode`, its actors join the node as
 * guests: they share the node's log and run queue, but they start, stop and fail without the actors that were there.
 * These are not methods, because `ActorNode` is a public class.
 */
import type { ActorSpec } from './actor.js';
import type { ActorNode } from './actor-node.js';

/** Call it during a turn. The guests' `start` handlers run after that turn. */
export function startGuests(node: ActorNode, specs: readonly ActorSpec[]): void {
  node['lifecycle'].replaceRoots(specs);
}

/** Calls the guests' `stopping` handlers, so it must not be called during a turn. */
export function stopGuests(node: ActorNode): void {
  node['lifecycle'].stopRoots();
}

/** Removes the guests as a crash would. If they have halted the node, it runs its other actors again. */
export function dropGuests(node: ActorNode): void {
  node['lifecycle'].dropRoots();
  node['outputs'].clear();
  node.status = 'up';
}
