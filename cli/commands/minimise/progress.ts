import { type MinimiseProgress, minimiseFailure } from '../../../sim/hunt/minimise-failure.js';
import { formatCount, formatDuration } from '../../../terminal/output.js';
import { progressBar } from '../../../terminal/progress.js';

const PLAIN_EVERY_MS = 10_000;

/**
 * Runs `minimiseFailure`, and shows its progress on stderr. A terminal gets a bar for the time budget. Any other stream
 * gets a line at regular intervals.
 */
export function minimiseWithProgress(order: Parameters<typeof minimiseFailure>[0]): ReturnType<typeof minimiseFailure> {
  const { stderr } = process;
  const bar = stderr.isTTY ? progressBar(stderr, '[{bar}] {value}/{total} s {what}') : undefined;
  let printedMs = 0;
  const onProgress = (progress: MinimiseProgress): void => {
    const { elapsedMs, budgetMs } = progress;
    if (bar !== undefined) {
      if (!bar.isActive) bar.start(Math.ceil(budgetMs / 1000), 0, { what: '' });
      bar.update(Math.floor(elapsedMs / 1000), { what: describeProgress(progress) });
    } else if (elapsedMs - printedMs >= PLAIN_EVERY_MS) {
      printedMs = elapsedMs;
      stderr.write(`${describeProgress(progress)}\n`);
    }
  };
  return minimiseFailure({ ...order, onProgress }).finally(() => bar?.stop());
}

/** For example `removing requests: 3 faults, 41 requests, 5 nodes left after 87 runs, 4.2 s`. */
function describeProgress({ phase, runs, elapsedMs, faults, requests, nodes }: MinimiseProgress): string {
  const workload = requests === 0 ? [] : [formatCount(requests, 'request')];
  const left = [formatCount(faults, 'fault'), ...workload, formatCount(nodes, 'node')].join(', ');
  return `${DOING[phase]}: ${left} left after ${formatCount(runs, 'run')}, ${formatDuration(elapsedMs)}`;
}

const DOING = {
  reproducing: 'reproducing',
  cutting: 'shortening the run',
  faults: 'removing faults',
  workload: 'removing requests',
  nodes: 'removing nodes',
  simplifying: 'simplifying faults',
  values: 'shrinking values',
  moments: 'adjusting timing',
  done: 'done',
} as const;
