// The code of a pool worker. It loads each scenario once and runs seeds one at a time.
import { specOfSeed } from '../exploration/strategy.js';
import { RunPosition } from '../placement/run-position.js';
import type { RunResult } from '../run.js';
import type { Job, JobResult, RerunJob } from './job.js';
import { PlacedRun } from '../placement/placed-run.js';
import type { SentJob } from './pool.js';
import { runSeed } from './run-seed.js';
import { numbered } from './outcomes/seed-outcome.js';
import { isInputError } from '../loading/input-error.js';
import { Usage } from '../properties/usage.js';

process.setSourceMapsEnabled(true);
// The nondeterminism guard reports promises that actors create. If such a promise rejects, the thread must survive long
// enough to send that report.
process.on('unhandledRejection', () => undefined);

const HISTORY_MAX = 50;

interface Loaded {
  readonly placed: Promise<PlacedRun>;
  /** The seeds that this thread ran most recently. */
  readonly before: number[];
}

const loaded = new Map<string, Loaded>();

function loadedFor({ scenario, placement, isGuarded, limits }: Job | RerunJob): Loaded {
  const key = JSON.stringify([scenario, placement, isGuarded, limits.memoryMb]);
  const found = loaded.get(key);
  if (found !== undefined) return found;
  const made = { placed: PlacedRun.load(scenario, placement, isGuarded, limits.memoryMb), before: [] };
  loaded.set(key, made);
  return made;
}

export default function runJob({ job, position: memory }: SentJob): Promise<JobResult | RunResult> {
  const position = new RunPosition(memory);
  return 'spec' in job ? rerun(job, position) : runSeeds(job, position);
}

async function rerun(job: RerunJob, position: RunPosition): Promise<RunResult> {
  const placed = await loadedFor(job).placed;
  const { result } = await placed.run(job.spec, { ...job.settings, position });
  // Most records are steps. No diagram shows them, and they are slow to copy between threads.
  return result.trace === undefined ? result : { ...result, trace: result.trace.filter(({ kind }) => kind !== 'step') };
}

async function runSeeds(job: Job, position: RunPosition): Promise<JobResult> {
  const outcomes: JobResult['outcomes'][number][] = [];
  try {
    const { placed: loading, before } = loadedFor(job);
    const placed = await loading;
    placed.searchMemory = job.searchMemory;
    const { scenario, isGuarded, limits, isByCause = false } = job;
    const plan = job.plan === undefined ? {} : { plan: job.plan };
    const reported = new Usage();
    for (const [index, seed] of job.seeds.entries()) {
      const checks = { isVerified: job.verified.includes(seed), isAlone: job.alone.includes(seed) };
      const candidate = job.candidates?.[index];
      const needsSends = candidate?.needsSends === true;
      const run = {
        placed,
        scenario,
        isGuarded,
        limits,
        position,
        needsSends,
        isByCause,
        reported,
        before: [...before],
        ...checks,
      };
      const spec = candidate?.spec ?? specOfSeed(job.explore, placed.scenario, seed, scenario.params);
      const outcome = numbered(await runSeed({ ...spec, ...plan }, run), seed);
      before.push(spec.seed);
      if (before.length > HISTORY_MAX) before.shift();
      // Let any promises that the run's actors created settle now. If they loop forever, the timeout is then blamed on
      // this seed and not on the next one.
      await new Promise((resume) => setImmediate(resume));
      outcomes.push(outcome);
      if (job.stopsAtFailure && outcome.run.verdict !== 'passed') break;
    }
    return { outcomes };
  } catch (error) {
    if (isInputError(error)) return { outcomes, fault: error.message };
    throw error;
  }
}
