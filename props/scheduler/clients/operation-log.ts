import { getOrInsert } from '../../../runtime/collections/lists.js';
import { observationReader, type ObservedRecord } from '../../../runtime/actor/observation.js';
import type { SchedulerAnswer, SchedulerRequest } from '../../../scheduler/index.js';
import type { EndOfRun, Monitor, Observer, Setup, Shared } from '../../../sim/index.js';
import { withExemptions, type Excuses } from '../../exemptions.js';
import { RunLog } from '../run-log.js';
import type { OperatorObservation } from '../workloads/operator.js';
import { firstViolation } from '../../watching.js';

const read = observationReader<OperatorObservation>();

type RequestOf<Type> = Extract<SchedulerRequest, { type: Type }>;

/** A request from the workload, with its responses. Times are simulated time. */
export interface Operation<Request = SchedulerRequest> {
  readonly request: Request;
  readonly askedMs: number;
  /** One response per page. Empty if the request or its response was lost. */
  readonly answers: readonly SchedulerAnswer[];
  /** The time of the last response, or Infinity if there was none. */
  readonly answeredMs: number;
  readonly expected: readonly string[] | undefined;
}

type Planned = Pick<Operation, 'request' | 'askedMs' | 'expected'> & { readonly member: string };

function keyOf({ member, askedMs, request }: Omit<Planned, 'expected'>): string {
  return JSON.stringify([member, askedMs, request]);
}

/** Collects the API responses received by `operator`, the test client on each member. */
export class OperationLog implements Observer {
  readonly watches = ['operator-answered'];
  /**
   * The responses received so far, keyed by member, send time and request. The value is an array because the workload
   * can contain identical requests. Each element holds the pages of one response.
   */
  readonly #responses = new Map<string, { answers: SchedulerAnswer[]; answeredMs: number }[]>();
  #operations: readonly Operation[] | undefined;

  observe(record: ObservedRecord): void {
    const fact = read(record, 'operator-answered');
    if (fact === undefined || fact.member !== record.node) return;
    const responses = getOrInsert(this.#responses, keyOf(fact), () => []);
    if (fact.page === 0) responses.push({ answers: [], answeredMs: 0 });
    const response = responses.find(({ answers }) => answers.length === fact.page)!;
    response.answers.push(fact.answer);
    response.answeredMs = record.atUs / 1000;
  }

  /**
   * Returns all requests of the workload in time order, with or without responses. Call it only at the end of the
   * simulation.
   */
  all({ workload }: Setup): readonly Operation[] {
    return (this.#operations ??= workload.flatMap(({ to, message }) => {
      const planned = message as unknown as Planned;
      if (message.type !== 'operate' || !to.startsWith(`${planned.member}/`)) return [];
      const response = this.#responses.get(keyOf(planned))?.shift() ?? { answers: [], answeredMs: Infinity };
      return [{ request: planned.request, askedMs: planned.askedMs, expected: planned.expected, ...response }];
    }));
  }
}

/** True if the response says that the request definitely had no effect. */
export function wasRefused({ answers: [answer] }: Operation): boolean {
  if (answer?.type === 'scheduler-failed') return !answer.mayHaveHappened;
  return ['rejected', 'not-cancelled', 'not-retried', 'no-schedule'].includes(answer?.type ?? '');
}

export interface Evidence {
  readonly setup: Setup;
  readonly end: EndOfRun;
  readonly runs: RunLog;
  readonly operations: readonly Operation[];
  readonly excuses: Excuses;
}

/** Builds a property that checks every successfully served request of one type, at the end of the simulation. */
export function ofEachResponse<Type extends SchedulerRequest['type']>(
  type: Type,
  check: (operation: Operation<RequestOf<Type>>, evidence: Evidence) => string | undefined,
): (setup: Setup, shared: Shared) => Monitor {
  return ofEachOperation((operation, evidence) => {
    const isServed = operation.answers.length > 0 && operation.answers[0]?.type !== 'scheduler-failed';
    return operation.request.type === type && isServed
      ? check(operation as Operation<RequestOf<Type>>, evidence)
      : undefined;
  });
}

/** Builds a property that checks every request at the end of the simulation. */
export function ofEachOperation(
  check: (operation: Operation, evidence: Evidence) => string | undefined,
): (setup: Setup, shared: Shared) => Monitor {
  return (setup, shared) => {
    const [runs, log] = [shared.the(RunLog), shared.the(OperationLog)];
    return withExemptions((excuses) => ({
      end(end) {
        const operations = log.all(setup);
        return firstViolation(operations, (operation) => {
          const violation = check(operation, { setup, end, runs, operations, excuses });
          return violation && `${describe(operation.request)} at ${operation.askedMs} ms ${violation}`;
        });
      },
    }));
  };
}

function describe(request: SchedulerRequest): string {
  return request.type === 'submit'
    ? `submit ${request.task.id} ${request.submissionId}`
    : JSON.stringify(request).slice(0, 200);
}

/**
 * Returns the legal results of `read` on a linearizable register. The read may see any concurrent write. It may also
 * see an earlier write, unless that write was definitely overwritten. `valueOf` gives the value written by a request,
 * or undefined if it writes nothing. A write with an unknown outcome may take effect at any later time.
 */
export function possibleValues<Value>(
  read: Operation,
  operations: readonly Operation[],
  initial: Value,
  valueOf: (write: Operation) => Value | undefined,
): readonly Value[] {
  const writes = operations.filter((write) => valueOf(write) !== undefined && !wasRefused(write));
  const doneMs = (write: Operation): number =>
    write.answers[0]?.type === 'scheduler-failed' ? Infinity : write.answeredMs;
  const lastAskedMs = Math.max(...writes.filter((write) => doneMs(write) < read.askedMs).map(({ askedMs }) => askedMs));
  const current = writes.filter((write) => write.askedMs <= read.answeredMs && doneMs(write) >= lastAskedMs);
  return [...(lastAskedMs === -Infinity ? [initial] : []), ...current.map((write) => valueOf(write)!)];
}
