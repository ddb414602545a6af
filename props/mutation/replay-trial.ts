import { dirname, join } from 'node:path';
import { z } from 'zod';
import { readRegressions } from '../../sim/artifact/regressions.js';
import { UsageError } from '../../terminal/usage-error.js';
import { corpusFilesUnder, readCorpus, regressionCorporaUnder, type PlantedBug } from './corpus.js';
import { runCli } from './mutant-hunt.js';
import type { ScratchBuild } from './scratch-build.js';
import type { TrialResult } from './test-trial.js';

const LIMIT_MS = 600_000;
const document = z.object({ regressions: z.tuple([z.object({ comparison: z.string().nullable() })]) });

/** The bug of a saved run. It has the run's name, and expects the property that the run violated. */
export type ReplayedBug = PlantedBug & { readonly artifact: string };

/**
 * Returns the planted bug of each run in props/regressions.
 * @throws UsageError if a run names no known bug.
 */
export function readReplayedBugs(projectRoot: string): readonly ReplayedBug[] {
  const { replayed } = regressionCorporaUnder(projectRoot);
  const corpus = readCorpus([...corpusFilesUnder(projectRoot), replayed]);
  return readRegressions(join(projectRoot, 'props/regressions')).map(({ name, planted, file, artifact }) => {
    const bug = corpus.find((entry) => entry.name === planted);
    if (bug === undefined) {
      const problem = planted === undefined ? 'names no planted bug' : `names the unknown planted bug ${planted}`;
      throw new UsageError(`${file} ${problem}. Add its bug to ${replayed}, and keep the run again with --planted.`);
    }
    const expects = artifact.minimised?.property ?? artifact.violations[0]?.property ?? bug.expects;
    return { ...bug, name, expects, scenario: artifact.scenario.name, artifact: file };
  });
}

/** Checks that a saved run passes without its bug, and violates the recorded property with it. */
export async function tryReplay(scratch: ScratchBuild, bug: ReplayedBug): Promise<TrialResult> {
  const clean = await replay(scratch, bug);
  if (clean === 'caught') return { verdict: 'fails without it', failed: [] };
  if (clean !== 'survived') return { verdict: clean, failed: [] };
  const remove = await scratch.plant(bug);
  const verdict = await replay(scratch, bug).finally(remove);
  return { verdict, failed: verdict === 'caught' ? [bug.expects] : [] };
}

/** Replays the run on the scratch build as it is now. `caught` means that the run fails, and `survived` that it passes. */
async function replay({ cli }: ScratchBuild, { name, artifact }: ReplayedBug): Promise<TrialResult['verdict']> {
  const args = ['regressions', dirname(artifact), '--only', name, '--json', '-'];
  const { code, stdout } = await runCli(cli, args, LIMIT_MS);
  if (code === 'killed') return 'hung';
  if (stdout === '') return 'broken';
  const [{ comparison }] = document.parse(JSON.parse(stdout)).regressions;
  if (comparison === null) return 'hung';
  if (comparison === 'diverged') return 'diverged';
  return comparison === 'no-longer-fails' ? 'survived' : 'caught';
}
