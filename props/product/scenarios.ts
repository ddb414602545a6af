// The scenarios `product-embedded` and `product-cluster`. A seed draws an application, its nodes, a workload and
// faults. README.md describes the phases of a seed.
import { basename } from 'node:path';
import type { Program } from '../../runtime/actor/actor.js';
import type { Random } from '../../runtime/ports.js';
import { SQL_GUARD_TABLES } from '../../tasks/guards/index.js';
import { OUTBOX_TABLES } from '../../tasks/outbox/table.js';
import { postgres } from '../../sim/database/databases.js';
import { packageFile } from '../../service/packaging/package-files.js';
import { IS_BUILT_IN } from '../../sim/define-scenario.js';
import { seedOf } from '../../sim/draw-setup.js';
import type { PlannedFault } from '../../sim/faults/plan.js';
import { nodeProcess } from '../../sim/process/node-process.js';
import type { NodePlan, Scenario, Setup, WorkItem } from '../../sim/scenario.js';
import { FAULT_MS, type Application, type Job, type Operation } from './application/application.js';
import { handOf, type Hand } from './application/deal.js';
import { Dice } from './application/dice.js';
import { drawApplication } from './application/draw-application.js';
import { drawJob, longJob } from './application/draw-job.js';
import { productProperties } from './properties/index.js';
import { isInstalled } from './application/packages.js';
import { InvalidRun } from '../../sim/world/inputs/invalid-run.js';
import { itemAt } from '../required.js';
import { drawOperations } from './application/draw-operations.js';
import { FOCUS } from './application/features.js';

export { productCapacityScenario } from './capacity/scenario.js';

const HAS_PG = isInstalled('pg');
/**
 * The faults that the simulator draws itself. Its crashes, stalls and partitions would often last from the start-up
 * until the calm, so `drawFaultsAtWork` draws those.
 */
const NODE_FAULTS = ['slow-disk', 'unsynced-lost', 'rename-lost', 'torn-sectors'];

const NETWORK_FAULTS = ['reset', 'hold', 'half-open', 'slow-link'];
/** Each of these has a file of the same name in `programs/replacements/`. */
const REPLACED_MODULES = [
  'runtime/node/requests/tunable',
  'service/config/history-limits',
  'scheduler/options',
  'runtime/actor/deployed-node',
];
const TABLES = [
  OUTBOX_TABLES,
  SQL_GUARD_TABLES,
  'CREATE TABLE effects (path text, key text, token float8)',
  "CREATE FUNCTION disk_full() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END'",
];

function programFile(name: string): URL {
  return packageFile(`dist/props/product/programs/${name}.js`, 'this scenario');
}

/** Maps modules of the product to their versions in `programs/replacements/`. */
function replacementsFor({ archive }: Application): Record<string, URL> {
  const replaced = REPLACED_MODULES.map(
    (module) =>
      [
        packageFile(`dist/${module}.js`, 'this scenario').href,
        programFile(`replacements/${basename(module)}`),
      ] as const,
  );
  return {
    ...Object.fromEntries(replaced),
    ...(archive === 'sqlite' && { 'node:sqlite': programFile('replacements/sqlite') }),
  };
}

/** A node's parameters are the `Application` as JSON. */
function parseApplication(params: string): Application {
  const application = JSON.parse(params) as Application;
  if (Object.hasOwn(application, 'theme')) return application;
  throw new InvalidRun(
    'this run of a product scenario was saved by an earlier release, and the scenario has changed; replay it with that release, or hunt for a new run',
  );
}

function programOf(name: string): Program {
  return (_node, params) => [
    nodeProcess(programFile(name), {
      env: { APPLICATION: params as string },
      restart: name === 'host/main',
      replaceModules: replacementsFor(parseApplication(params as string)),
    }),
  ];
}

function workItem(atMs: number, item: Job | Operation): WorkItem {
  return { atMs, to: 'user/process' as WorkItem['to'], message: { type: 'message', value: JSON.stringify(item) } };
}

/** Draws the jobs and operations, each with the time at which the simulator sends it to the user's process. */
function drawWorkload(dice: Dice, hand: Hand, application: Application): WorkItem[] {
  const { cluster, members } = application;
  let jobCount = 0;
  const nextJob = (): Job => drawJob(dice, application, `j${jobCount++}`);
  const jobs = cluster ? dice.list(2, 3, nextJob) : dice.list(4, 7, nextJob);
  const calmJobs = dice.list(2, cluster ? 2 : 3, () => ({ ...nextJob(), awaitsCalm: true }));
  // Work comes in waves, so that runs compete for slots and an operation finds runs in flight.
  const firstMs = members.length > 1 ? 3_000 : 1_500;
  const wavesMs = [firstMs, firstMs, dice.between(firstMs, FAULT_MS - 3_000)];
  const workload = [...jobs, ...calmJobs, ...drawOperations(dice, hand, application, jobs)].flatMap((item) => {
    // Most operations come 500 ms after their wave. If one moves workers to another member, two long jobs precede it.
    const lagMs = ['job', 'pause', 'cart'].includes(item.kind) ? 0 : 500;
    const atMs = dice.pick(wavesMs) + dice.between(0, 700) + lagMs;
    const movesWorkers = cluster !== undefined && (item.kind === 'restart' || item.kind === 'hand-over');
    const longJobs = movesWorkers ? dice.list(2, 2, () => longJob(application, `j${jobCount++}`)) : [];
    return [...longJobs.map((job) => workItem(atMs - 500, job)), workItem(atMs, item)];
  });
  return workload.sort((left, right) => left.atMs - right.atMs);
}

function drawSetup(random: Random, isCluster: boolean): Setup {
  if (isCluster && !HAS_PG) throw new InvalidRun('this scenario needs the package pg; run "npm install pg"');
  const dice = new Dice(random);
  const hand = handOf(seedOf(random) ?? random.uint32(), isCluster);
  const application = drawApplication(dice, hand, isCluster);
  const { members, apps, cluster, hasDatabase } = application;
  const params = JSON.stringify(application);
  const node = (id: string, role: NodePlan['role'], program = id): NodePlan => ({ id, role, program, params });
  const hosts = new Set([...members, ...apps, ...(cluster?.spares ?? [])]);
  const nodes = [
    ...[...hosts].map((id) => node(id, 'server', 'host')),
    node('user', 'client'),
    ...(cluster && cluster.direct.length < apps.length ? [node('proxy', 'client')] : []),
    ...(hasDatabase ? [node('db', 'store')] : []),
  ];
  return { nodes, workload: drawWorkload(dice, hand, application), storage: {} };
}

/**
 * Draws faults that hit the work of the seed's features. The simulator's own faults favour the first occurrences of
 * each kind of activity, which here are the start-up.
 */
function drawFaultsAtWork({ nodes }: Setup, random: Random): PlannedFault[] {
  const dice = new Dice(random);
  const { theme, features, members, cluster } = parseApplication(itemAt(nodes, 0).params as string);
  const triggers = features.flatMap((feature) => FOCUS[feature].faultTriggers);
  if (theme === 'outbox') triggers.push('rows-read');
  if (['deploys', 'restore', 'membership', 'failover'].includes(theme)) triggers.push('procedure-in-flight');
  const victims = theme === 'failover' ? members : nodes.filter(({ role }) => role !== 'client').map(({ id }) => id);
  const leastFaults = theme === 'crashes' || theme === 'failover' ? 3 : 0;
  return dice.list(leastFaults, 4, (index): PlannedFault => {
    const node = dice.pick(victims);
    // A third of the faults come at a random time or file operation, and the others at a step of a feature.
    const timing = {
      name: `at-work-${index + 1}`,
      at: dice.oneIn(3)
        ? dice.pick([
            { ms: dice.between(500, FAULT_MS - 1) },
            { on: dice.pick(['file:write', 'file:sync']), node, occurrence: dice.between(1, 100) },
          ])
        : { on: dice.pick(triggers), occurrence: dice.between(1, dice.pick([2, 8])) },
      forMs: dice.pick([20, 20, 300, 1_500, 4_000]),
    };
    // In a cluster, half of the faults cut the node off. The others pause or crash it.
    if (cluster !== undefined && dice.oneIn(2)) {
      const reachable = members.length > 1 && dice.oneIn(2) ? members : nodes.map(({ id }) => id);
      const to = reachable.filter((id) => id !== node && id !== 'user');
      return {
        ...timing,
        fault: dice.pick(['partition', 'partition', 'reset']),
        target: { kind: 'links', from: [node], to },
        params: {},
      };
    }
    const target = { kind: 'node', node } as const;
    if (dice.oneIn(4))
      return { ...timing, target, fault: node === 'db' ? 'pause' : dice.pick(['pause', 'stalled-disk']), params: {} };
    return { ...timing, target, fault: 'crash', params: { loss: dice.pick(['power', 'process']) } };
  });
}

const common = {
  [IS_BUILT_IN]: true,
  faultMs: FAULT_MS,
  // The user has its own deadlines, and ends the run.
  healMs: 2 * 3_600_000,
  endsWhen: 'user-finished',
  checksEarlyEnd: true,
  properties: productProperties,
};

/** One application with an embedded scheduler. */
export const productEmbeddedScenario: Scenario = {
  ...common,
  name: 'product-embedded',
  programs: { host: programOf('host/main'), user: programOf('user/main') },
  setup: (random) => drawSetup(random, false),
  faults: { faults: NODE_FAULTS, maxDown: 1, maxFaults: 4, scripted: drawFaultsAtWork },
};

/** Members and remote applications. Some seeds add a proxy, a spare member or PostgreSQL. */
export const productClusterScenario: Scenario = {
  ...common,
  name: 'product-cluster',
  programs: { ...productEmbeddedScenario.programs, proxy: programOf('proxy'), db: () => [postgres({ init: TABLES })] },
  setup: (random) => drawSetup(random, true),
  faults: { faults: [...NODE_FAULTS, ...NETWORK_FAULTS], maxDown: 2, maxFaults: 4, scripted: drawFaultsAtWork },
};
