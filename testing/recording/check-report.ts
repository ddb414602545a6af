import type { Difference, ReplayedIncarnation } from '../../sim/recording/replay-incarnation.js';
import { formatCount, formatDuration, formatNumber, renderTable, type Output } from '../../terminal/output.js';
import type { RecordingVerdict } from './check-recordings.js';

export interface CheckedIncarnation extends Pick<ReplayedIncarnation, 'equal' | 'partial'> {
  readonly node: string;
  /** The number in the name of the recording's file. */
  readonly life: number;
  /** How often the node had started, according to its log. */
  readonly incarnation: number;
  readonly bytes: number;
  /** Milliseconds since the Unix epoch. */
  readonly startMs: number;
  readonly endMs: number;
  /**
   * How the recording ended. `cut short` means that the node kept sending messages afterwards, as seen by other nodes.
   * `abrupt` means that no later messages arrived, for example because the node was killed.
   */
  readonly end: 'stopped' | 'cut short' | 'abrupt';
  readonly firstStep: number;
  readonly lastStep: number;
  readonly difference: (Difference & { readonly message: string }) | null;
}

/**
 * The output of `orrery recording check --json`. `judgement` is null if the recorded actors are not the scheduler's.
 */
export interface CheckDocument {
  readonly version: 1;
  readonly lives: readonly CheckedIncarnation[];
  readonly judgement: RecordingVerdict | null;
}

const HEADS = ['node', 'recording', 'started', 'duration', 'ended', 'steps', 'MB', 'replay'];

export function printCheck(output: Output, { lives, judgement }: CheckDocument): void {
  const { red, green } = output.colours;
  const rows = lives.map((incarnation) => [
    incarnation.node,
    String(incarnation.life),
    `${new Date(incarnation.startMs).toISOString().slice(0, 19)}Z`,
    formatDuration(incarnation.endMs - incarnation.startMs),
    incarnation.end,
    incarnation.lastStep < incarnation.firstStep ? 'none' : `${incarnation.firstStep}..${incarnation.lastStep}`,
    (incarnation.bytes / 1e6).toFixed(1),
    incarnation.difference === null ? green('equal') : red('DIFFERS'),
  ]);
  output.print(renderTable(output, HEADS, rows, [1, 3, 5, 6]));
  const sum = (count: (incarnation: CheckedIncarnation) => number): number =>
    lives.reduce((all, incarnation) => all + count(incarnation), 0);
  const turns = formatCount(
    sum(({ equal }) => equal.effects),
    'turn',
  );
  const states = formatCount(
    sum(({ equal }) => equal.state),
    'state',
  );
  const partial = sum((incarnation) => incarnation.partial);
  const large = partial === 0 ? '' : ` (${formatNumber(partial)} too large to compare in full)`;
  output.print(`replayed: ${turns} and ${states} match the recording${large}`);
  for (const { difference } of lives) if (difference !== null) output.print(red(difference.message));
  if (judgement !== null) printVerdict(output, judgement);
}

function printVerdict(output: Output, judgement: RecordingVerdict): void {
  const { red, green, dim } = output.colours;
  const { violations, judged, notJudged, observations, observationsLeftOut } = judgement;
  const verdict = violations.length === 0 ? green('all hold') : red(`${violations.length} violated`);
  output.print(`checked ${formatCount(observations, 'observation')} against ${judged.length} properties: ${verdict}`);
  for (const { property, step, message } of violations) output.print(red(`${property} at ${step}: ${message}`));
  if (observationsLeftOut > 0) {
    output.print(
      `not checked, because a recording ends earlier: the last ${formatCount(observationsLeftOut, 'observation')}`,
    );
  }
  for (const reason of new Set(Object.values(notJudged))) {
    const properties = Object.keys(notJudged).filter((property) => notJudged[property] === reason);
    output.print(dim(`not checked, because ${reason}: ${properties.join(', ')}`));
  }
}
