import type { CheckProgress } from '../../../sim/checkers/linearizability/index.js';
import { formatCount, formatDuration, formatNumber } from '../../../terminal/output.js';
import { printable } from '../../../terminal/terminal-text.js';

const SILENT_MS = 1000;
const TERMINAL_EVERY_MS = 200;
const PLAIN_EVERY_MS = 10_000;

/**
 * Shows the progress of a search on stderr, starting after one second. A terminal gets one line that is updated in
 * place. Any other stream gets a new line at regular intervals.
 */
export class SearchProgress {
  private printedMs = -Infinity;

  constructor(
    private readonly label: string,
    private readonly budgetMs: number,
  ) {}

  show({ steps, parts, partsDone }: CheckProgress, elapsedMs: number): void {
    const everyMs = process.stderr.isTTY ? TERMINAL_EVERY_MS : PLAIN_EVERY_MS;
    if (elapsedMs < SILENT_MS || elapsedMs - this.printedMs < everyMs) return;
    this.printedMs = elapsedMs;
    const left = `at most ${formatDuration(this.budgetMs - elapsedMs)} left`;
    const done = parts > 1 ? `, ${partsDone} of ${formatCount(parts, 'partition')} done` : '';
    const text = `${printable(this.label)}: ${formatNumber(steps)} steps tried${done}, ${left}`;
    process.stderr.write(process.stderr.isTTY ? `\x1b[2K\r${text}` : `${text}\n`);
  }

  clear(): void {
    if (process.stderr.isTTY && this.printedMs > 0) process.stderr.write('\x1b[2K\r');
  }
}
