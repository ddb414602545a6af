import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import type { Message } from '../../runtime/schema/data.js';
import { NEWEST_VERSION } from '../model/cluster-versions.js';
import { DEFAULT_LEASE_MS } from '../model/fields.js';
import { SingleNode, taskOf } from '../single-node.fixture.js';
import type { SchedulerOptions } from '../options.js';
import { schedulerActors } from '../program.js';

export const SLOTS = 2;
/** A task with the default lease. With a shorter lease, the worker would register again and lose its reserved slots. */
export const MAIL = { ...taskOf('mail'), leaseMs: DEFAULT_LEASE_MS };

/** A member with a dispatcher and a worker. */
export class Member extends SingleNode {
  constructor(
    slots = SLOTS,
    options: Partial<SchedulerOptions> = {},
    coordinator = raftCoordinator,
    newest = NEWEST_VERSION,
  ) {
    super(
      coordinator,
      ...schedulerActors(coordinator.guarantees, { slots, ...options }, { newest, members: [], stores: [] }),
    );
    this.passMs(5_000, 20);
  }
  submit(submissionId: string): Message | undefined {
    return this.ask('n1/scheduler', { type: 'submit', submissionId, task: MAIL } as Message);
  }
  send(submissionId: string, fields: object = {}): void {
    this.node.tell('n1/scheduler', { type: 'submit', submissionId, task: { ...MAIL, ...fields } } as Message);
    this.passMs(10);
  }
  endOldestWork(): void {
    this.node.node.workDone(this.node.works.shift()!.workId, { ok: true, value: null });
    this.passMs(10);
  }
  /** The ids of the runs with a running attempt, in start order. */
  get running(): readonly string[] {
    return this.node.works.map(({ input }) => (input as { readonly executionId: string }).executionId);
  }
  /** The number of attempts that have reached the worker. This can exceed the number that it runs concurrently. */
  get claimed(): number {
    return this.node.types().filter((type) => type === 'attempt-claimed').length;
  }
  /** The first observed state of each run. */
  get firstStates(): readonly string[] {
    const states = new Map<string, string>();
    for (const { observation } of this.node.observed) {
      if (observation.type !== 'execution-changed') continue;
      const { executionId, state } = observation as unknown as { readonly executionId: string; readonly state: string };
      if (!states.has(executionId)) states.set(executionId, state);
    }
    return [...states.values()];
  }
}
