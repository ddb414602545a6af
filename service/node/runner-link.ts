import type { Plain } from '../../runtime/schema/data.js';
import type { LocalClient, RunningNode } from '../../runtime/node/index.js';
import type { WorkInput } from '../../scheduler/index.js';
import { RUNNER_ACTOR, storedValue, type ValueTypes } from '../../scheduler/model/index.js';
import { nextTick, queueMicrotask, virtualTime } from '../../runtime/node/real-time.js';
import type { JournalCall, JournalReplies } from '../../scheduler/durable/index.js';
import { JournalLink } from '../executors/function/journal-link.js';
import { inNodeContext } from '../process/async-context.js';
import { drainRunner, stopAcceptingWork } from '../lifecycle/shutdown.js';
import type { WorkRouter } from '../executors/work-router.js';
import type { ClusterLink } from '../executors/supervised-attempt.js';
import type { LogBuffer } from '../run-logs/log-buffer.js';

/** At shutdown, how long to wait until attempt outcomes are stored. After that, the attempts count as lost. */
const REPORT_MS = 2_000;

/** Connects executors to the node's worker actor, to store progress and journals, and to hand attempts over at shutdown. */
export class RunnerLink implements ClusterLink {
  readonly journal = new JournalLink((call) => this.#addCall(call));
  readonly #calls: JournalCall[] = [];
  #node: RunningNode | undefined;
  #client: LocalClient | undefined;

  constructor(
    private readonly hasRunner: boolean,
    readonly logs?: LogBuffer,
  ) {}

  started(node: RunningNode): void {
    this.#node = node;
    this.#sendCalls();
  }

  resultForm(): 'opaque' | 'short' {
    return this.hasRunner ? 'opaque' : 'short';
  }

  sendProgress({ executionId, fencingToken: token }: WorkInput, value: Plain, types?: ValueTypes): void {
    if (!this.hasRunner) return;
    this.#connected()?.ask(RUNNER_ACTOR, { type: 'progress', executionId, token, ...storedValue(value, types) });
  }

  /** Aborts the running attempts, and waits until the store has released them to other workers. */
  async handOver(router: WorkRouter | undefined, worker: string): Promise<void> {
    if (this.#node === undefined || router === undefined || router.runningCount === 0) return;
    await stopAcceptingWork(this.#node, worker);
    await router.handOver();
    await drainRunner(this.#node, worker, REPORT_MS);
  }

  #connected(): LocalClient | undefined {
    return (this.#client ??= this.#node?.connect((_questionId, message) => {
      if (message.type !== 'journal-replies') return;
      for (const reply of (message as JournalReplies).replies) this.journal.replied(reply);
    }));
  }

  /** The calls that all attempts make before the microtask queue is empty share one message. */
  #addCall(call: JournalCall): void {
    if (this.#calls.push(call) > 1) return;
    inNodeContext(virtualTime(), () => queueMicrotask(() => nextTick(() => this.#sendCalls())));
  }

  /** An attempt that resumes after a restart can make calls before `started`. */
  #sendCalls(): void {
    if (this.#calls.length > 0)
      this.#connected()?.ask(RUNNER_ACTOR, { type: 'journal-calls', calls: this.#calls.splice(0) });
  }
}
