import type { Registry } from 'prom-client';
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

  #add(Metric: Prometheus['Counter' | 'Gauge'], name: string, help: string, read: Reading): void {
    const collect = async (): Promise<void> => {
      const value = await read();
      metric.remove();
      if (value !== undefined) metric.inc(value);
    };
    const metric = new Metric({ name, help, registers: [this.register], collect });
  }
}
