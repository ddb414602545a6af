import { explainNondeterminism } from '../../../sim/placement/fresh/explain.js';
import { runWithOwnModules } from '../../../sim/placement/fresh/fresh-run.js';
import { PlacedRun } from '../../../sim/placement/placed-run.js';
import { parseSeedRange } from '../../../sim/hunt/seed-range.js';
import type { Placement, RunResult } from '../../../sim/run.js';
import type { RunSpec } from '../../../sim/scenario.js';
import { findFirstDifference } from '../../../sim/trace/first-difference.js';
import { traceLine } from '../../../sim/trace/trace-lines.js';
import { EXIT } from '../../../terminal/exit-code.js';
import type { OpenedScenario } from '../../../sim/loading/opened-scenario.js';
import { openScenario } from '../../runs/open-run.js';
import { formatDuration, printTable, type Output } from '../../../terminal/output.js';
import { openOutputs } from '../../files/output-files.js';
import { progressDisplay, type ProgressDisplay } from '../../../terminal/progress.js';
import { UsageError } from '../../../terminal/usage-error.js';
import type { VerifyFlags } from './flags.js';
import { comparedRun, differenceOf, type ComparedRun } from './compared-run.js';

/**
 * `--others` detects state that leaks between simulations. It runs a seed, then some unrelated seeds, and then the
 * first seed again. The unrelated seeds start at this number, far above the seeds being verified.
 */
const OTHERS_FROM = 1_000_000;
/** The name of the `--alone` mode in the JSON output. Consumers of that output rely on it, so it must not change. */
const ISOLATED = 'alone in a fresh thread, modules anew for each life of a node';
const ALONE_TIMEOUT_MS = 300_000;
/** The maximum number of mismatches to analyse per run mode. */
const EXPLAINED_MAX = 3;

/** One way of running a simulation, such as on the main thread or on two worker threads, and its results. */
interface RunMode {
  readonly name: string;
  readonly placement: Placement;
  readonly bySeed: Map<number, ComparedRun>;
  readonly wallMs: number;
}

/** The runs of one scenario, by run mode and then by seed. */
interface Compared {
  readonly scenario: OpenedScenario;
  readonly ways: readonly RunMode[];
}

/** Runs `orrery verify` and returns the exit code. */
export async function runVerify(names: readonly string[], flags: VerifyFlags): Promise<number> {
  if (names.length === 0) throw new UsageError('missing required argument: specify a scenario, or use --matrix');
  if (flags.nodes !== undefined || flags.fetch === true || flags.shard !== undefined || flags.resume !== undefined) {
    throw new UsageError('--nodes, --fetch, --shard and --resume require --matrix');
  }
  const { output, files } = openOutputs({ '--json': flags.json });
  const all: Compared[] = [];
  for (const name of names) {
    const verifier = new Verifier(await openScenario(name), flags, progressDisplay());
    const found = await verifier.run();
    all.push(found);
    printModes(output, found);
    for (const way of found.ways) {
      const seeds = differences(found, way.bySeed);
      for (const seed of seeds)
        output.print(output.colours.red(`  seed ${seed} differs when run ${labelOf(way.name)}`));
      for (const seed of seeds.slice(0, EXPLAINED_MAX))
        output.print(`  seed ${seed}: ${await verifier.explain(seed, way)}`);
    }
  }
  files.write(flags.json, () => documentOf(all));
  const isEqual = all.every((found) => found.ways.every(({ bySeed }) => differences(found, bySeed).length === 0));
  return files.exitCode(isEqual ? EXIT.fine : EXIT.nondeterminism);
}

/** Runs the seeds of one scenario in every run mode. */
class Verifier {
  private readonly ways: RunMode[] = [];
  private readonly seeds: readonly number[];
  private readonly others: readonly number[];

  constructor(
    private readonly scenario: OpenedScenario,
    private readonly flags: VerifyFlags,
    private readonly display: ProgressDisplay,
  ) {
    const { first, last } = parseSeedRange(flags.seeds);
    this.seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);
    this.others = Array.from({ length: flags.others }, (_, index) => OTHERS_FROM + index);
  }

  async run(): Promise<Compared> {
    const { seeds, others, flags } = this;
    await this.runAll('inline', { kind: 'inline' }, seeds);
    for (const threads of flags.threads) await this.runAll(nameOf(threads), { kind: 'threads', threads }, seeds);
    await this.runAll('inline, again', { kind: 'inline' }, seeds);
    if (others.length > 0) {
      await this.runAll('others', { kind: 'inline' }, others);
      await this.runAll(`inline, after ${others.length} others`, { kind: 'inline' }, seeds);
    }
    await this.runAlone(seeds.slice(0, flags.alone));
    this.display.clear();
    return { scenario: this.scenario, ways: this.ways };
  }

  /**
   * Explains why a seed's result differs from its first, single-threaded result. Describes the first difference and, if
   * possible, its cause.
   */
  async explain(seed: number, { placement, bySeed }: RunMode): Promise<string> {
    const [found, expected] = [bySeed.get(seed), this.ways[0]?.bySeed.get(seed)];
    if (found !== undefined && found.fingerprint === expected?.fingerprint) {
      return `the fingerprints are equal; ${String(differenceOf(found, expected))}`;
    }
    const { scenario, others } = this;
    if (placement.kind === 'threads') return this.firstDifferenceIn(seed, placement);
    const before = [this.seeds.slice(0, this.seeds.indexOf(seed) + 1), ...(others.length === 0 ? [] : [others])];
    const options = { isGuarded: false, before, timeoutMs: ALONE_TIMEOUT_MS };
    return (await explainNondeterminism(scenario.reference, this.specOf(seed), options)).text;
  }

  private async firstDifferenceIn(seed: number, placement: Placement): Promise<string> {
    const { reference } = this.scenario;
    const traceIn = async (where: Placement): Promise<Awaited<ReturnType<PlacedRun['run']>>['result']['trace']> => {
      const placed = await PlacedRun.load(reference, where, false);
      const { result } = await placed.run(this.specOf(seed), { keepTrace: true }).finally(() => placed.close());
      return result.trace;
    };
    const difference = findFirstDifference((await traceIn({ kind: 'inline' })) ?? [], (await traceIn(placement)) ?? []);
    if (difference === undefined)
      return 'the traces are identical, so the difference is in a message body, on a disk or in a random value';
    const describe = (record: typeof difference.first): string =>
      record === undefined ? 'the run ends' : traceLine(record).text;
    const place = `${difference.step === '' ? 'a fault' : `step ${difference.step}`}, ${difference.atMs} ms`;
    return `first difference at ${place}: ${describe(difference.first)} inline, but ${describe(difference.second)} in threads`;
  }

  private specOf(seed: number): RunSpec {
    const { simS } = this.flags;
    const phases = simS === undefined ? {} : { phases: { faultMs: simS * 750, healMs: simS * 250 } };
    return { seed, params: this.scenario.reference.params, ...phases };
  }

  private async runAll(name: string, placement: Placement, which: readonly number[]): Promise<void> {
    const placed = await PlacedRun.load(this.scenario.reference, placement, false);
    await this.measure(name, placement, which, async (seed) => (await placed.run(this.specOf(seed), {})).result);
    await placed.close();
  }

  private async runAlone(which: readonly number[]): Promise<void> {
    if (which.length === 0) return;
    const { reference: scenario } = this.scenario;
    await this.measure(ISOLATED, { kind: 'inline' }, which, async (seed) => {
      const request = { scenario, spec: this.specOf(seed), isGuarded: false, before: [] };
      const alone = await runWithOwnModules({ ...request, isRecorded: false }, ALONE_TIMEOUT_MS);
      return { ...alone, simulatedMs: 0 };
    });
  }

  private async measure(
    name: string,
    placement: Placement,
    which: readonly number[],
    run: (seed: number) => Promise<Pick<RunResult, 'fingerprint' | 'violations' | 'simulatedMs'>>,
  ): Promise<void> {
    const startedMs = performance.now();
    const bySeed = new Map<number, ComparedRun>();
    let simulatedMs = 0;
    for (const seed of which) {
      const result = await run(seed);
      simulatedMs += result.simulatedMs;
      bySeed.set(seed, comparedRun(result));
      const label = `${this.scenario.name} ${labelOf(name)}`;
      this.display.show({ label, done: bySeed.size, wanted: which.length, failures: 0, simulatedMs });
    }
    if (which !== this.others) this.ways.push({ name, placement, bySeed, wallMs: performance.now() - startedMs });
  }
}

function nameOf(threads: number | 'per-node'): string {
  return threads === 'per-node' ? 'with a thread for each node' : `with ${threads} thread${threads === 1 ? '' : 's'}`;
}

function labelOf(name: string): string {
  return name === ISOLATED ? 'in a fresh thread, reloading modules on each node restart' : name;
}

function printModes(output: Output, found: Compared): void {
  const rows = found.ways.map(({ name, bySeed, wallMs }) => [
    labelOf(name),
    String(bySeed.size),
    String(differences(found, bySeed).length),
    formatDuration(wallMs),
  ]);
  output.print(output.colours.bold(found.scenario.name));
  printTable(output, ['run mode', 'seeds', 'different', 'time'], rows, [1, 2, 3]);
}

/** Returns the seeds with a mismatch. The reference is the fingerprint and violations from the first mode. */
function differences({ ways }: Compared, bySeed: ReadonlyMap<number, ComparedRun>): readonly number[] {
  const expected = ways[0]?.bySeed;
  const isDifferent = ([seed, run]: readonly [number, ComparedRun]): boolean => {
    const first = expected?.get(seed);
    return first === undefined || differenceOf(run, first) !== undefined;
  };
  return [...bySeed].filter(isDifferent).map(([seed]) => seed);
}

function documentOf(all: readonly Compared[]): string {
  const scenarios = all.map(({ scenario, ways }) => ({
    scenario: scenario.name,
    ways: ways.map(({ name, bySeed, wallMs }) => ({
      name,
      wallMs,
      fingerprints: Object.fromEntries([...bySeed].map(([seed, { fingerprint }]) => [seed, fingerprint])),
      // Only seeds that failed are listed.
      violations: Object.fromEntries(
        [...bySeed].flatMap(([seed, { violations }]) => (violations === '' ? [] : [[seed, violations]])),
      ),
    })),
  }));
  return `${JSON.stringify({ schemaVersion: 1, scenarios }, null, 1)}\n`;
}
