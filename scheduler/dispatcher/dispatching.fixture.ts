import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import type { Message } from '../../runtime/schema/data.js';
import { clock } from '../clock/clock.js';
import { CLOCK_ACTOR } from '../clock/cluster-time-user.js';
import type { TaskDefinition } from '../model/task.js';
import { exampleRun, SingleNode, withClockAhead, withHandlers } from '../single-node.fixture.js';
import { DEFAULT_SCHEDULER_OPTIONS, type SchedulerOptions } from '../options.js';
import type { Offer } from '../model/routing/offer.js';
import { KEYS, workerKey } from '../store/keys.js';
import { put } from '../store/operations.js';
import { putInPlace } from '../store/places.js';
import { dispatcher } from './dispatcher.js';

/** A node whose dispatcher has workers on other nodes. They respond to probes while they are alive. */
export class WithWorkers extends SingleNode {
  /** The sessions of the workers that respond to probes, by worker name. */
  readonly alive = new Map<string, string>();
  #answered = 0;
  #sequence = 100_000;

  override passMs(ms: number, stepMs = 1): void {
    for (let passedMs = 0; passedMs < ms; passedMs += stepMs) {
      super.passMs(stepMs, stepMs);
      // The base constructor advances time before this class's fields are initialised.
      if (#answered in this) this.#answerProbes();
    }
  }
  #answerProbes(): void {
    const { sent } = this.node;
    for (; this.#answered < sent.length; this.#answered++) {
      const { to, message } = sent[this.#answered]!;
      const session = this.alive.get(to.split('/')[0]!);
      if (message.type !== 'probe' || session === undefined) continue;
      const answer = { ...message, type: 'probe-answered', session };
      this.node.tell('n1/dispatcher', answer, { from: to, sequence: ++this.#sequence });
    }
  }
  announce(worker: string, slots: number, offer: Offer = {}, session = 's'): void {
    this.alive.set(worker, session);
    this.write([put(workerKey(worker), { session, slots, offer })]);
  }
  tellDispatcher(message: Message): void {
    this.node.tell('n1/dispatcher', message, { sequence: ++this.#sequence });
  }
}

/** A dispatcher whose workers never report results. */
export class Dispatching extends WithWorkers {
  readonly #clock: { aheadMs: number };
  readonly #watches: { areLossy: boolean };
  #dueMs = 0;

  constructor(coordinator = raftCoordinator, options: Partial<SchedulerOptions> = {}) {
    const params = { ...DEFAULT_SCHEDULER_OPTIONS, ...options };
    const wallClock = { aheadMs: 0 };
    const watches = { areLossy: false };
    super(
      coordinator,
      withClockAhead({ name: CLOCK_ACTOR, definition: clock, params }, () => wallClock.aheadMs),
      withHandlers({ name: 'dispatcher', definition: dispatcher, params }, (handle, context, { type }) => {
        if (!watches.areLossy || type !== 'watch-events') handle(context);
      }),
    );
    this.#clock = wallClock;
    this.#watches = watches;
    this.passMs(2_000, 20);
  }
  submit(taskId: string, task: Partial<TaskDefinition> = {}, count = 1): void {
    const runs = Array.from({ length: count }, () => exampleRun(`${taskId}=${this.#dueMs}`, 'PENDING', ++this.#dueMs));
    this.write(runs.flatMap((run) => putInPlace({ ...run, task: { ...run.task, ...task } }, 1, 0)));
  }
  /** The dispatcher receives no watch events while `action` runs. */
  withoutWatchEvents(action: () => void): void {
    this.#watches.areLossy = true;
    action();
    this.#watches.areLossy = false;
  }
  moveClock(byMs: number): void {
    this.#clock.aheadMs += byMs;
  }
  /** Makes the dispatcher resign and win the next election, which resets its leadership state. */
  takeOver(): void {
    this.tellDispatcher({ type: 'resign-now' });
    this.passMs(100, 10);
  }
  /** Waits `afterMs`, then returns the assigned runs as `worker/task`. */
  assigned(afterMs = 200): readonly string[] {
    this.passMs(afterMs, 20);
    return this.read(KEYS.work).map(({ key }) => key.slice(KEYS.work.length).replace(/=\d+$/, ''));
  }
}
