// Measures `orrery explain` on a random sample of injected bugs. Reports how long the command takes and how many events
// it lists. See README.md.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Command } from 'commander';
import { corpusFilesUnder, editsOf, readCorpus, type PlantedBug } from '../../testing/mutation/corpus.js';
import { findProjectRoot } from '../../testing/mutation/project-root.js';
import { ScratchBuild } from '../../testing/mutation/scratch-build.js';
import { wholeNumber } from '../../terminal/option-values.js';
import { processOutput, renderTable } from '../../terminal/output.js';
import { randomStream } from '../../runtime/random.js';
import { explainBug, writePage, type Drawn, type Measured, type TrialFlags } from './trial.js';

const EVENTS_MAX = 20;
const WALL_MS_MAX = 60_000;

interface Flags extends TrialFlags {
  readonly lot: number;
  readonly first: number;
  readonly count: number;
  readonly out: string;
  readonly html?: true;
}

const flags = new Command('npm run bench -- explain')
  .option('--lot <seed>', 'the seed for shuffling the planted bugs', wholeNumber(0, 1e9), 1)
  .option('--first <number>', 'the first bug to use, in shuffled order', wholeNumber(1, 10_000), 1)
  .option('--count <n>', 'the number of bugs to use', wholeNumber(1, 10_000), 30)
  .option('--out <folder>', 'the folder for artifacts, explanations and the answer key', 'orrery-out/explain')
  .option('--budget-s <s>', 'passed to orrery explain', wholeNumber(1, 86_400))
  .option('--budget-steps <n>', 'passed to orrery explain', wholeNumber(1, 1e12))
  .option('--kept', 'explain the minimised artifacts that are already in the folder')
  .option('--html', 'only write a debugger file for each minimised artifact in the folder')
  .parse()
  .opts<Flags>();
const output = processOutput();
const projectRoot = findProjectRoot('bench');

/** Each bug's sort key depends only on its name, so adding a bug does not reorder the others. */
function shuffleBugs(bugs: readonly PlantedBug[]): readonly Drawn[] {
  const ticketOf = ({ name }: PlantedBug): number => randomStream(`${flags.lot}/${name}`).uint32();
  return bugs
    .toSorted((a, b) => ticketOf(a) - ticketOf(b))
    .map((bug, index) => {
      const number = String(index + 1).padStart(2, '0');
      return { bug, number, stem: resolve(flags.out, number) };
    });
}

function writeKey(shuffled: readonly Drawn[]): void {
  const key = shuffled.map(({ number, bug }) => ({
    number,
    name: bug.name,
    description: bug.source,
    patch: editsOf(bug).map(({ file, find, replace }) => ({ file, find, replace })),
  }));
  writeFileSync(join(flags.out, 'key.json'), `${JSON.stringify(key, null, 2)}\n`);
}

/**
 * Calls `trial` for each bug, with a build that contains that bug. An error is reported and does not stop the remaining
 * bugs from being tried.
 */
async function withEach(drawn: readonly Drawn[], trial: (cli: string, one: Drawn) => Promise<void>): Promise<void> {
  const scratch = new ScratchBuild(projectRoot);
  try {
    for (const [index, one] of drawn.entries()) {
      output.note(`bug ${one.number} (${index + 1} of ${drawn.length}), in ${one.bug.scenario}`);
      const remove = await scratch.plant(one.bug);
      await trial(scratch.cli, one).catch((error: Error) => {
        output.print(output.colours.red(`bug ${one.number}: ${error.message}`));
        process.exitCode = 1;
      });
      remove();
    }
  } finally {
    scratch.remove();
  }
}

async function measure(drawn: readonly Drawn[]): Promise<void> {
  const measured: (Drawn & Measured)[] = [];
  await withEach(drawn, async (cli, one) => void measured.push({ ...one, ...(await explainBug(cli, one, flags)) }));
  const rows = measured.map(({ number, bug, events, lines, wallMs, processorMs }) => [
    number,
    bug.scenario,
    String(events),
    String(lines),
    ...[wallMs, processorMs].map((ms) => (ms / 1000).toFixed(1)),
  ]);
  output.print(renderTable(output, ['bug', 'scenario', 'events', 'lines', 'wall s', 'CPU s'], rows, [2, 3, 4, 5]));
  const short = measured.filter(({ events }) => events <= EVENTS_MAX).length;
  const quick = measured.filter(({ wallMs }) => wallMs < WALL_MS_MAX).length;
  output.print(
    `of ${drawn.length} bugs, ${short} were explained in at most ${EVENTS_MAX} events and ${quick} in under ${WALL_MS_MAX / 1000} s`,
  );
}

const shuffled = shuffleBugs(readCorpus(corpusFilesUnder(projectRoot)));
mkdirSync(flags.out, { recursive: true });
writeKey(shuffled);
const drawn = shuffled.slice(flags.first - 1, flags.first - 1 + flags.count);
await (flags.html === true ? withEach(drawn, writePage) : measure(drawn));
