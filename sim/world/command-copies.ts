import { RAFT_ENTRY, type ObservedRecord } from '../../runtime/actor/observation.js';
import { getOrInsert } from '../../runtime/collections/lists.js';

/** Every member of a Raft group reports a command's observations, and does so again in a replay. Only the first turn counts. */
export class CommandCopies {
  private readonly firstTurns = new Map<unknown, string>();

  /** Call it in trace order. A record may be passed more than once. */
  isCopy({ node, step, observation }: ObservedRecord): boolean {
    const entry = observation[RAFT_ENTRY];
    if (entry === undefined) return false;
    const turn = `${node}:${step}`;
    return getOrInsert(this.firstTurns, entry, () => turn) !== turn;
  }
}
