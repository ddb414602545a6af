import type { Observation } from '../../runtime/actor/observation.js';
import type { RaftObservation } from '../../runtime/observations/raft.js';

export function observeRaft(context: { observe(observation: Observation): void }, observation: RaftObservation): void {
  context.observe(observation);
}
