import { raftCoordinator } from '../protocols/raft/coordinator/coordinator.js';
import type { ActorSpec } from '../runtime/actor/actor.js';
import type { SchedulerAnswer, SchedulerRequest } from './requests/messages.js';
import { SingleNode } from './single-node.fixture.js';
import type { SchedulerOptions } from './options.js';
import { schedulerActors } from './program.js';

/** A member with all scheduler actors, in virtual time. It has been running for 18 seconds. */
export class WholeNode extends SingleNode {
  constructor(options: Partial<SchedulerOptions> = {}, changed = (actor: ActorSpec) => actor) {
    super(raftCoordinator, ...schedulerActors(raftCoordinator.guarantees, options).map(changed));
    this.passMs(16_000, 100);
  }
  request(request: SchedulerRequest): SchedulerAnswer | undefined {
    return this.ask('n1/scheduler', request) as SchedulerAnswer | undefined;
  }
}
