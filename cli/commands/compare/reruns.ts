import { firstFaultMs } from '../../../props/trials/compare/experiment.js';
import { PlacementChecker } from '../../../props/trials/compare/placement-check.js';
import { UnfinishedRun } from '../../../props/trials/compare/simulated-run.js';
import { orreryCommand } from '../../../terminal/orrery-command.js';
import { formatCount, type Output } from '../../../terminal/output.js';
import { SITUATIONS } from '../../../web/report/compare/descriptions.js';
import { seconds } from '../../../web/report/compare/summary.js';
import type { Comparison, PlacementCheck, WorstSeed } from '../../../web/report/comparison.js';
import type { OutputFiles } from '../../files/output-files.js';
import type { Contestant } from './contestant.js';
import type { CompareFlags } from './flags.js';

/** What the parts of one `orrery compare` share. */
export interface Session {
  readonly flags: CompareFlags;
  readonly output: Output;
  readonly files: OutputFiles;
  readonly signal: AbortSignal;
}

/** Repeats each coordinator's first seeds with a thread per node, and its longest outage in full. */
export async function rerun(
  contestants: readonly Contestant[],
  session: Session,
): Promise<Pick<Comparison, 'placements' | 'worst'>> {
  const placements: PlacementCheck[] = [];
  const worst: WorstSeed[] = [];
  const checker = new PlacementChecker(session.flags.threadMs);
  const forAll = async (job: (contestant: Contestant) => Promise<unknown>): Promise<void> => {
    try {
      for (const contestant of contestants) if (!session.signal.aborted) await job(contestant);
    } catch (error) {
      // After Ctrl-C, the comparison still reports the seeds that have finished.
      if (!(error instanceof UnfinishedRun && session.signal.aborted)) throw error;
    }
  };
  try {
    // A threaded run mostly waits for one node at a time, which leaves a core for the other reruns.
    await Promise.all([
      forAll(async (one) => placements.push(...(await checkThreads(one, checker, session)))),
      forAll(async (one) => worst.push(...(await repeatWorst(one, session)))),
    ]);
  } finally {
    await checker.close();
  }
  return { placements, worst };
}

async function checkThreads(
  contestant: Contestant,
  checker: PlacementChecker,
  session: Session,
): Promise<readonly PlacementCheck[]> {
  const { scenario, runs, simulate } = contestant;
  const passed = runs.filter(({ situation, failure }) => situation === runs[0]?.situation && failure === undefined);
  const chosen = passed.slice(0, session.flags.threadSeeds);
  if (chosen.length === 0) return [];
  session.output.note(`${scenario.name}: rerunning ${formatCount(chosen.length, 'seed')} with one thread per node`);
  const checks: PlacementCheck[] = [];
  for (const run of chosen) {
    const check = await checker.check(scenario, run, simulate);
    const { seed, inline, threads } = check;
    if (inline !== threads)
      reportDifference(contestant, seed, `${inline} inline, ${threads} with one thread per node`, session);
    checks.push(check);
  }
  return checks;
}

async function repeatWorst(contestant: Contestant, session: Session): Promise<readonly WorstSeed[]> {
  const { flags, files } = session;
  const { coordinator, worst } = contestant;
  if (worst === undefined) return [];
  const { situation, sample, fingerprint } = worst;
  const { seed, outageMs } = sample;
  const result = await contestant.simulate(worst.spec);
  if (result.fingerprint !== fingerprint)
    reportDifference(contestant, seed, `${fingerprint}, then ${result.fingerprint}`, session);
  if (flags.report === undefined && flags.json === undefined) return [];
  const artifact = files.attempt(flags.out, () => contestant.save(flags.out, result));
  if (artifact === undefined) return [];
  const where = `in "${SITUATIONS[situation].label}" with seed ${seed}`;
  return [
    {
      coordinator,
      situation,
      seed,
      why: outageMs === 0 ? 'No simulation had an outage.' : `The longest outage was ${seconds(outageMs)}, ${where}.`,
      atMs: firstFaultMs(seed),
      endMs: result.simulatedMs,
      nodes: result.setup.nodes.map(({ id }) => id),
      replayCommand: `${orreryCommand()} replay ${artifact}`,
    },
  ];
}

function reportDifference(contestant: Contestant, seed: number, fingerprints: string, { output }: Session): void {
  contestant.nondeterministic.add(seed);
  const { name } = contestant.scenario;
  output.print(output.colours.red(`${name}, seed ${seed} is not deterministic: fingerprint ${fingerprints}`));
}
