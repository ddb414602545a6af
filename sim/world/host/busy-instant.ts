import { readyActorsOf, type ActorNode } from '../../../runtime/actor/actor-node.js';

const TURNS_MAX = 10_000_000;
/** Outputs stay in memory until time passes, so a loop that makes them must end sooner. */
const OUTPUTS_MAX = 1_000_000;
/** A trace omits the turns after this many at one instant. The debugger shows no longer run than that. */
const TRACED_TURNS_MAX = 2_000_000;
const ACTORS_NAMED_MAX = 4;

/**
 * Counts what a node does at one instant of virtual time. Turns take no time, so an endless exchange of local messages
 * would stop the clock for good. The count starts when the node first yields at that instant.
 */
export class BusyInstant {
  /** The host adds each message and observation that leaves the node. */
  released = 0;
  private atUs = -1;
  private firstStep = 0;
  private firstOutputs = 0;

  /** Call this when the node yields. Returns why it must halt, if it must. */
  yielded(node: ActorNode, nowUs: number): string | undefined {
    const outputs = this.released + node.heldOutputs + node.storage.lastLsn;
    if (nowUs !== this.atUs) [this.atUs, this.firstStep, this.firstOutputs] = [nowUs, node.step, outputs];
    const isOverTurns = node.step - this.firstStep >= TURNS_MAX;
    if (!isOverTurns && outputs - this.firstOutputs < OUTPUTS_MAX) return undefined;
    const what = isOverTurns ? `${TURNS_MAX} turns` : `${OUTPUTS_MAX} writes, observations and messages to other nodes`;
    const actors = readyActorsOf(node).slice(0, ACTORS_NAMED_MAX).join(', ');
    return `endless loop: more than ${what} at one instant, with messages waiting for ${actors}; to let time pass, continue from a timer`;
  }

  isTraced(step: number, nowUs: number): boolean {
    return nowUs !== this.atUs || step - this.firstStep < TRACED_TURNS_MAX;
  }
}
