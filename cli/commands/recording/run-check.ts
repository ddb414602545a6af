import { historyOf, isCutShort } from '../../../props/recorded/incarnation-history.js';
import { isRecordedProgram } from '../../../service/recording/recorded-program.js';
import { replayIncarnation, type ReplayedIncarnation } from '../../../sim/recording/replay-incarnation.js';
import { exitCodeOf } from '../../../terminal/exit-code.js';
import { processOutput } from '../../../terminal/output.js';
import { printCheck, type CheckDocument, type CheckedIncarnation } from '../../../testing/recording/check-report.js';
import { describeDifference } from './describe-difference.js';
import type { CheckFlags } from './flags.js';
import { checkRecordedProperties } from '../../../testing/recording/check-recordings.js';
import { Recordings } from './recordings.js';

/** Runs `orrery recording check` and returns the exit code. */
export async function checkRecordings(directories: readonly string[], flags: CheckFlags): Promise<number> {
  const output = processOutput();
  const recordings = await Recordings.open(directories, flags.program);
  const histories = recordings.map('reading', historyOf);
  const lastStates = new Map<string, ReplayedIncarnation['states']>();
  const lives = recordings.map('replaying', (recorded): CheckedIncarnation => {
    const history = histories[recordings.incarnations.indexOf(recorded)]!;
    const { node, incarnation, startUs, endUs, isStopped } = history;
    const { step, equal, partial, difference, states } = replayIncarnation(recorded, recordings.actorsOf(recorded));
    if (difference === undefined) lastStates.set(node, states);
    return {
      node,
      life: recorded.number,
      incarnation,
      bytes: recorded.bytes,
      startMs: Math.floor(startUs / 1000),
      endMs: Math.floor(endUs / 1000),
      end: isStopped ? 'stopped' : isCutShort(history, histories) ? 'cut short' : 'abrupt',
      firstStep: recorded.header.stepsBefore + 1,
      lastStep: step,
      equal,
      partial,
      difference:
        difference === undefined ? null : { ...difference, message: describeDifference(recorded, difference) },
    };
  });
  const { program } = recordings.incarnations[0]!.header;
  const state = (node: string, actorPath: string): unknown => lastStates.get(node)?.get(actorPath);
  const judgement = isRecordedProgram(program) ? checkRecordedProperties(program, histories, state, flags) : null;
  const document: CheckDocument = { version: 1, lives, judgement };
  if (flags.json === true) output.print(JSON.stringify(document, null, 2));
  else printCheck(output, document);
  return exitCodeOf({
    nondeterministic: lives.some(({ difference }) => difference !== null),
    failed: judgement !== null && judgement.violations.length > 0,
  });
}
