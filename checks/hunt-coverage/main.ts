// Measures how many branches are covered by simulation alone (`orrery hunt`), without any tests. See
// `npm run tool -- hunt-coverage --help`.
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Command } from 'commander';
import { BUILT_IN_NAMES, builtInReference, PRODUCT_NAMES } from '../../props/built-in-scenarios.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import { parseSeedRange, type SeedRange } from '../../sim/hunt/seed-range.js';
import { runInlineAsync } from '../../sim/user-index.js';
import { loadScenario } from '../../sim/loading/load-scenario.js';
import { branchesInProcesses, branchesOf, mergeBranches, type FileBranches } from './branches.js';
import { formatMissed, formatTable, reportOf, type Measurement } from './report.js';

const SCENARIOS = BUILT_IN_NAMES.filter((name) => name.startsWith('scheduler-'));
const PRODUCT_FOLDERS = ['tasks', 'service/journal', 'service/http/remote', 'service/archive', 'service/run-logs'];

/**
 * The files whose coverage is measured. Tests, fixtures and the parser of task definitions are left out. All other
 * files count, even if they are never loaded.
 */
function countedSources(): readonly string[] {
  return (isProduct ? PRODUCT_FOLDERS : ['scheduler'])
    .flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(
        (file) => `${folder}/${file.replaceAll('\\', '/')}`,
      ),
    )
    .filter((file) => file.endsWith('.ts') && !/\.(test|fixture)\.ts$|^scheduler\/definitions\//.test(file))
    .sort();
}

/** Runs the seeds in this thread and logs each violation. Returns how many seeds failed. */
async function hunt(name: string, { first, last }: SeedRange): Promise<number> {
  const scenario = await loadScenario(builtInReference(name)!);
  const calendar = createCalendar();
  let failedSeeds = 0;
  for (let seed = first; seed <= last; seed++) {
    const [violation] = (await runInlineAsync(scenario, { seed }, { calendar })).violations;
    if (violation === undefined) continue;
    failedSeeds++;
    console.error(`${name}, seed ${seed}: ${violation.property}: ${violation.message}`);
  }
  return failedSeeds;
}

async function takeCoverage(session: Session, earlier: Measurement['files']): Promise<Measurement['files']> {
  const { result: scripts } = await session.post('Profiler.takePreciseCoverage');
  const files: Record<string, FileBranches> = {};
  for (const source of countedSources()) {
    const built = resolve('dist', source.replace(/\.ts$/, '.js'));
    const own = scripts.filter(({ url }) => url === pathToFileURL(built).href);
    const current = await (isProduct ? branchesInProcesses(built, own) : branchesOf(built, own[0]?.functions ?? []));
    const isStale = earlier[source] !== undefined && earlier[source].hash !== current.hash;
    if (isStale) console.error(`${source} has changed, so its earlier results are dropped`);
    files[source] = mergeBranches(current, earlier[source]);
  }
  return files;
}

const command = new Command('npm run tool -- hunt-coverage')
  .description(
    'Report the branch coverage of scheduler/ by the scheduler scenarios, or of tasks/ and service/ by the product scenarios.',
  )
  .argument('[scenarios...]', 'default: all whose names start with "scheduler-"')
  .option('--seeds <range>', 'seeds of each scenario', '1..100')
  .option('--merge <file>', 'add to the results in this file, and update it')
  .option('--missed', 'list the branches that no seed took')
  .option('--json', 'print the report as JSON')
  .parse();
const options = command.opts<{ seeds: string; merge?: string; missed?: true; json?: true }>();
const names = command.args.length > 0 ? command.args : SCENARIOS;
const isProduct = PRODUCT_NAMES.includes(names[0]!);
const known = isProduct ? PRODUCT_NAMES : SCENARIOS;
const unknown = names.find((name) => !known.includes(name));
if (unknown !== undefined) command.error(`unknown scenario "${unknown}"; choose from ${known.join(', ')}`);
const seeds = parseSeedRange(options.seeds);

const earlier: Measurement =
  options.merge !== undefined && existsSync(options.merge)
    ? JSON.parse(readFileSync(options.merge, 'utf8'))
    : { hunts: [], files: {} };

// V8 collects block coverage only for code that is compiled after the profiler has started. The scheduler's modules
// must therefore not be loaded before this point. They are first loaded by `hunt`, below.
process.env['NODE_DISABLE_COMPILE_CACHE'] = '1';
const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
for (const name of names) if ((await hunt(name, seeds)) > 0) process.exitCode = 1;

const measurement: Measurement = {
  hunts: [...earlier.hunts, ...names.map((name) => `${name} ${seeds.first}..${seeds.last}`)],
  files: await takeCoverage(session, earlier.files),
};
if (options.merge !== undefined) writeFileSync(options.merge, JSON.stringify(measurement));
const report = reportOf(measurement);
if (options.json) console.log(JSON.stringify(report, null, 2));
else console.log([...(options.missed ? [formatMissed(report)] : []), formatTable(report)].join('\n\n'));
