import type { AttemptResult } from '../../scheduler/model/index.js';
import { startSpan, isTracing } from '../tracing/spans.js';
import type { Executor } from './executor.js';

/** Wraps each attempt in a span if tracing is enabled. The span omits the output, which may contain secrets. */
export function traced(executor: Executor, node: string): Executor {
  return {
    run(input, done, beat, output) {
      if (!isTracing()) return executor.run(input, done, beat, output);
      const span = startSpan('process', input.taskId, input.trace, {
        'messaging.message.id': input.executionId,
        'orrery.node': node,
        'orrery.attempt': input.attempt,
        'orrery.fencing_token': input.fencingToken,
      });
      const ended = (result: AttemptResult): void => {
        if (result.ok) span.end(undefined);
        else if (result.snoozeMs !== undefined) span.end(undefined, { 'orrery.snooze_ms': result.snoozeMs });
        else if (result.durable !== undefined && result.durable.kind !== 'failed')
          span.end(undefined, { 'orrery.durable_end': result.durable.kind });
        else span.end('the attempt failed', { 'error.type': result.classes?.[0] ?? '_OTHER' });
        done(result);
      };
      const work = span.within(() => executor.run({ ...input, ...span.headers }, ended, beat, output));
      const ending = (how: 'cancel' | 'kill', reason: string) => (): void => {
        span.end(reason);
        work[how]();
      };
      return {
        get isUnstarted(): boolean {
          return work.isUnstarted === true;
        },
        stopped: async () => work.stopped?.(),
        settled: async () => (work.settled ?? work.stopped)?.call(work),
        cancel: ending('cancel', 'the attempt was aborted'),
        kill: ending('kill', 'the node stopped'),
        expire(reason) {
          span.end('the attempt timed out');
          work.expire(reason);
        },
      };
    },
  };
}
