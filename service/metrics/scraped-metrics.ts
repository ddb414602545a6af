import type { Metric, Registry } from 'prom-client';
import type { Prometheus } from './prometheus.js';

/** Undefined where the value cannot be known now: then the metric has no sample. */
type Reading = () => number | undefined | Promise<number | undefined>;

/** Makes metrics whose values are read when Prometheus asks. So what happens for each task costs no more than an addition. */
export class ScrapedMetrics {
  constructor(
    private readonly library: Prometheus,
    private readonly register: Registry,
  ) {}

  gauge(name: string, help: string, read: Reading): void {
    this.#add(this.library.Gauge, name, help, read);
  }

  counter(name: string, help: string, read: Reading): void {
    this.#add(this.library.Counter, name, help, read);
  }

  /** A counter for its owner to add to. */
  tally(name: string, help: string): { count: number } {
    const tally = { count: 0 };
    this.counter(name, help, () => tally.count);
    return tally;
  }

  /** Answers what counts a value. The library's own histogram makes a text of a bound for each, which costs a busy node 0.5 %. */
  histogram(name: string, help: string, finiteBounds: readonly number[]): (value: number) => void {
    const buckets = [...finiteBounds, Infinity].map((bound) => ({ bound, count: 0 }));
    let sum = 0;
    const get = () => {
      let total = 0;
      const below = buckets.map(({ bound, count }) => ({
        metricName: `${name}_bucket`,
        labels: { le: bound === Infinity ? '+Inf' : bound },
        value: (total += count),
      }));
      return {
        name,
        help,
        type: 'histogram',
        values: [...below, { metricName: `${name}_sum`, value: sum }, { metricName: `${name}_count`, value: total }],
      };
    };
    // A registry asks no more of a metric.
    this.register.registerMetric({ name, get } as unknown as Metric);
    return (value) => {
      sum += value;
      buckets.find(({ bound }) => value <= bound)!.count++;
    };
  }

  #add(Kind: Prometheus['Counter' | 'Gauge'], name: string, help: string, read: Reading): void {
    const collect = async (): Promise<void> => {
      const value = await read();
      metric.remove();
      if (value !== undefined) metric.inc(value);
    };
    const metric = new Kind({ name, help, registers: [this.register], collect });
  }
}
