import { AttemptLogger } from '../../service/executors/run-logger.js';
import type { DurableContext } from './context.js';
import type { Append, DurablePort, ExecutionOptions, Outcome } from './port.js';
import type { JournalRecord } from '../../service/journal/records.js';
import { runDurable } from './run-durable.js';

/** A journal that several executions can use. Only the latest execution may append. */
export class TestJournal {
  readonly records: JournalRecord[] = [];
  readonly appends: Append[] = [];
  #fencingToken = 0;

  execute(
    body: (run: DurableContext) => unknown,
    changes: Partial<DurablePort> = {},
    options: Partial<ExecutionOptions> = {},
  ): Promise<Outcome> {
    const fencingToken = ++this.#fencingToken;
    const port: DurablePort = {
      runId: 'run',
      idempotencyKey: 'run',
      fencingToken,
      isResumed: fencingToken > 1,
      records: [...this.records],
      signal: new AbortController().signal,
      log: new AttemptLogger(undefined),
      nowMs: () => 1_000,
      subscribe: () => undefined,
      inboxReadMs: Infinity,
      readInbox: () => Promise.resolve(),
      append: (append) => {
        if (fencingToken < this.#fencingToken) return Promise.reject(new Error('lost'));
        this.appends.push(append);
        this.records.push(...append.records);
        return Promise.resolve();
      },
      prepareChild: ({ step, target, input }) =>
        Promise.resolve({ runId: step, taskId: target.name, length: String(input).length }),
      progress: () => undefined,
      warn: () => undefined,
    };
    Object.defineProperties(port, Object.getOwnPropertyDescriptors(changes));
    return runDurable((_input, run) => body(run), null, port, { abortGraceMs: 1_000, ...options });
  }
}
