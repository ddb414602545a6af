import { SingleBar } from 'cli-progress';
import { formatCount, formatDuration, formatNumber } from './output.js';
import { printable } from './terminal-text.js';

/** The progress of an operation that runs a known number of seeds. */
export interface HuntState {
  readonly label: string;
  readonly done: number;
  readonly wanted: number;
  readonly failures: number;
  readonly simulatedMs: number;
  /** The time left in the time budget, if there is one. */
  readonly leftMs?: number | undefined;
}

/** Shows progress on stderr. A terminal gets a progress bar. Any other stream gets a line at regular intervals. */
export interface ProgressDisplay {
  show(state: HuntState): void;
  /** Removes the bar, so that other output can be printed. */
  clear(): void;
}

const PLAIN_EVERY_MS = 10_000;

export function progressDisplay(
  stream: NodeJS.WriteStream = process.stderr,
  nowMs = (): number => performance.now(),
): ProgressDisplay {
  return new Display(stream, nowMs);
}

/** The work that was done before a hunt was resumed. It is excluded when rates are computed. */
type Baseline = Pick<HuntState, 'done' | 'simulatedMs'>;
const FROM_NOTHING: Baseline = Object.freeze({ done: 0, simulatedMs: 0 });

/** For example `31.5 seeds/s, 250 simulated s/s, ETA 12 s, 1 failure`. */
export function describeRate(state: HuntState, elapsedMs: number, from: Baseline = FROM_NOTHING): string {
  const { done, wanted, failures, leftMs = Infinity } = state;
  const simulatedMs = state.simulatedMs - from.simulatedMs;
  const perSecond = elapsedMs > 0 ? ((done - from.done) * 1000) / elapsedMs : 0;
  const neededMs = perSecond > 0 ? ((wanted - done) / perSecond) * 1000 : Infinity;
  const etaMs = Math.min(neededMs, leftMs);
  const eta = Number.isFinite(etaMs) && done < wanted ? [`ETA ${formatDuration(etaMs)}`] : [];
  return [
    `${formatNumber(perSecond)} seeds/s`,
    `${formatNumber(elapsedMs > 0 ? simulatedMs / elapsedMs : 0)} simulated s/s`,
    ...eta,
    formatCount(failures, 'failure'),
  ].join(', ');
}

/** A bar that disappears when it stops. `format` is a template of `cli-progress`. */
export function progressBar(stream: NodeJS.WriteStream, format: string): SingleBar {
  return new SingleBar({
    stream,
    format,
    barsize: 24,
    barCompleteChar: '#',
    barIncompleteChar: '-',
    hideCursor: true,
    clearOnComplete: true,
    linewrap: false,
    stopOnComplete: false,
  });
}

class Display implements ProgressDisplay {
  private bar: SingleBar | undefined;
  private label: string | undefined;
  private startedMs = 0;
  private printedMs = 0;
  private from: Baseline = FROM_NOTHING;

  constructor(
    private readonly stream: NodeJS.WriteStream,
    private readonly nowMs: () => number,
  ) {}

  show(state: HuntState): void {
    const { label, done, wanted, simulatedMs } = state;
    const now = this.nowMs();
    if (this.label !== label) {
      this.clear();
      this.label = label;
      this.startedMs = this.printedMs = now;
      this.from = done > 0 ? { done, simulatedMs } : FROM_NOTHING;
    }
    const rate = (): string => describeRate(state, now - this.startedMs, this.from);
    if (this.stream.isTTY === true) {
      this.bar ??= this.startBar(state);
      this.bar.setTotal(wanted);
      this.bar.update(done, { rate: rate() });
    } else if (now - this.printedMs >= PLAIN_EVERY_MS) {
      this.printedMs = now;
      this.stream.write(`${printable(label)}: ${done} of ${wanted} seeds, ${rate()}\n`);
    }
  }

  clear(): void {
    this.bar?.stop();
    this.bar = undefined;
  }

  private startBar({ label, wanted }: HuntState): SingleBar {
    const bar = progressBar(this.stream, `${printable(label)} [{bar}] {value}/{total} {rate}`);
    bar.start(wanted, 0, { rate: '' });
    return bar;
  }
}
