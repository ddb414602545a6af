import { formatDuration, formatNumber, renderTable, type Output } from '../../../terminal/output.js';
import type { Trial } from '../../../props/trials/cluster/trial.js';
import { nowMs, sleep, TrialFailure } from '../../../props/trials/cluster/waiting.js';

/** Runs the stages of a drill, and reports throughput and latency for each. */
export class Stages {
  readonly #passed: { readonly name: string; readonly fromMs: number; readonly toMs: number }[] = [];

  /** @param restMs How long the load continues after the last step of a stage. */
  constructor(
    private readonly trial: Trial,
    private readonly restMs: number,
  ) {}

  async run(name: string, steps?: () => Promise<void>): Promise<void> {
    if (this.trial.signal.aborted) throw new TrialFailure(`the drill was aborted before "${name}"`);
    console.log(name);
    const fromMs = nowMs();
    await steps?.();
    await sleep(this.restMs, this.trial.signal);
    this.#passed.push({ name, fromMs, toMs: nowMs() });
  }

  table(output: Output): string {
    const { submissions, repetitions } = this.trial.ledger;
    const rows = this.#passed.map(({ name, fromMs, toMs }) => {
      const isWithin = (atMs = -1): boolean => fromMs <= atMs && atMs < toMs;
      const perSecond = (field: 'acceptedMs' | 'effectMs'): string =>
        formatNumber((1000 * submissions.filter((one) => isWithin(one[field])).length) / (toMs - fromMs));
      const longestMs = submissions
        .filter(({ dueMs }) => isWithin(dueMs))
        .reduce((longest, { dueMs, acceptedMs = nowMs() }) => Math.max(longest, acceptedMs - dueMs), 0);
      const repeated = repetitions.filter(({ atMs }) => isWithin(atMs)).length;
      const rates = [perSecond('acceptedMs'), perSecond('effectMs')];
      return [name, formatDuration(toMs - fromMs), ...rates, formatDuration(longestMs), String(repeated)];
    });
    const heads = ['stage', 'took', 'accepted/s', 'done/s', 'slowest response', 'duplicates fenced'];
    return renderTable(output, heads, rows, [1, 2, 3, 4, 5]);
  }
}
