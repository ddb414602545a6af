import type { DurableContext, DurableFunction } from '../../tasks/replay/context.js';
import { isDate } from '../../service/values/kinds.js';

/** Limits the sleeps and timeouts of a durable function. Invalid arguments are passed on, so that they are reported. */
export function withShortWaits(durable: unknown, maxMs: number): unknown {
  if (typeof durable !== 'function') return durable;
  const shortened = <Options>(options: Options, name: string): Options => {
    const ms: unknown = Reflect.get(Object(options) as object, name);
    return typeof ms === 'number' && ms > maxMs ? { ...options, [name]: maxMs } : options;
  };
  return (input: unknown, run: DurableContext) => {
    const sleep: DurableContext['sleep'] = (name, duration) => {
      const { until } = Object(duration) as { readonly until?: unknown };
      const isLate = isDate(until) && until.getTime() > run.now().getTime() + maxMs;
      return run.sleep(name, isLate ? { ms: maxMs } : shortened(duration, 'ms'));
    };
    const waitFor = (name: string, options = {}): Promise<unknown> =>
      run.waitFor(name, shortened(options, 'timeoutMs'));
    const limited = Object.assign(Object.create(run) as DurableContext, { sleep, waitFor });
    return (durable as DurableFunction<unknown, unknown>)(input, limited);
  };
}
