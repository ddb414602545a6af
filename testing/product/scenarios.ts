import type { Program } from '../../runtime/actor/actor.js';
import type { Random } from '../../runtime/ports.js';
import { SQL_GUARD_TABLES } from '../../service/guards/index.js';
import { OUTBOX_TABLES } from '../../service/outbox/table.js';
import { postgres } from '../../sim/database/databases.js';
import { packageFile } from '../../service/packaging/package-files.js';
import type { PlannedFault } from '../../sim/faults/plan.js';
import { nodeProcess } from '../../sim/process/node-process.js';
import type { NodePlan, Scenario, Setup, WorkItem } from '../../sim/scenario.js';
import { FAULT_MS, WORKLOAD_MS, type Application, type Job, type Operation } from './application/application.js';
import { Dice } from './application/dice.js';
import { drawApplication, drawOperations } from './application/draw-application.js';
import { drawJob, longJob } from './application/draw-job.js';
import { productProperties } from './properties/index.js';
import { isInstalled } from './application/packages.js';
import { InvalidRun } from '../../sim/world/inputs/prepared-run.js';

export { productCapacityScenario } from './capacity/scenario.js';

const HAS_PG = isInstalled('pg');
const NODE_FAULTS = ['crash', 'pause', 'slow-disk', 'stalled-disk', 'unsynced-lost', 'rename-lost', 'torn-sectors'];

const NETWORK_FAULTS = ['partition', 'reset', 'hold', 'half-open', 'slow-link'];
const TABLES = [
  OUTBOX_TABLES,
  SQL_GUARD_TABLES,
  'CREATE TABLE effects (path text, key text, token float8)',
  "CREATE FUNCTION disk_full() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END'",
];

function programFile(name: string): URL {
  return packageFile(`dist/testing/product/programs/${name}.js`, 'this scenario');
}

/** A node's parameters are the `Application` as JSON. */
function programOf(name: string): Program {
  return (_node, params) => {
    const { archive } = JSON.parse(params as string) as Application;
    const replaceModules = archive === 'sqlite' ? { '@photostructure/sqlite': programFile('host/sqlite') } : {};
    return [
      nodeProcess(programFile(name), {
        env: { APPLICATION: params as string },
        restart: name === 'host/main',
        replaceModules,
      }),
    ];
  };
}

function workItem(atMs: number, item: Job | Operation): WorkItem {
  return { atMs, to: 'user/process' as WorkItem['to'], message: { type: 'message', value: JSON.stringify(item) } };
}

function drawSetup(random: Random, isCluster: boolean): Setup {
  if (isCluster && !HAS_PG) throw new InvalidRun('this scenario needs the package pg; run "npm install pg"');
  const dice = new Dice(random);
  const application = drawApplication(dice, isCluster);
  const operations = drawOperations(dice, application);
  const jobs = dice.list(8, isCluster ? 10 : 14, (index) => drawJob(dice, application, `j${index}`));
  // Work comes in waves, so that runs compete for slots and an operation finds runs in flight.
  const wavesMs = [
    isCluster ? 2_500 : 500,
    dice.between(3_000, FAULT_MS - 2_000),
    dice.between(5_000, WORKLOAD_MS - 1_500),
  ];
  const workload = [...jobs, ...operations].flatMap((item) => {
    const atMs = dice.pick(wavesMs) + dice.between(0, 700) + (['job', 'pause', 'cart'].includes(item.kind) ? 0 : 500);
    const longJobs =
      isCluster && item.kind === 'restart'
        ? [0, 1].map((index) => longJob(application, `j${jobs.length + index}`))
        : [];
    return [...longJobs.map((job) => workItem(atMs - 500, job)), workItem(atMs, item)];
  });
  const node = (id: string, role: NodePlan['role'], program = id): NodePlan => ({
    id,
    role,
    program,
    params: JSON.stringify(application),
  });
  const hosts = new Set([...application.members, ...application.apps, ...(isCluster ? ['n4'] : [])]);
  const nodes = [
    ...[...hosts].map((id) => node(id, 'server', 'host')),
    node('user', 'client'),
    ...(isCluster ? [node('proxy', 'client'), node('db', 'store')] : []),
  ];
  return { nodes, workload: workload.sort((left, right) => left.atMs - right.atMs), storage: {} };
}

/** The simulator's own faults favour each kind of activity's first occurrences, which here are the start-up. These hit the work. */
function drawFaultsAtWork({ nodes }: Setup, random: Random): PlannedFault[] {
  const dice = new Dice(random);
  const victims = nodes.filter(({ id, role }) => role !== 'client' && id !== 'n4');
  return dice.list(0, 3, (index) => ({
    name: `at-work-${index + 1}`,
    at: dice.oneIn(4)
      ? { ms: dice.between(500, FAULT_MS - 1) }
      : {
          on: dice.pick(['work-started', 'work-ended', 'effect', 'effect', 'called']),
          occurrence: dice.between(1, 25),
        },
    target: { kind: 'node', node: dice.pick(victims).id },
    forMs: dice.pick([20, 300, 1_500, 4_000]),
    ...(dice.oneIn(5)
      ? { fault: 'pause', params: {} }
      : { fault: 'crash', params: { loss: dice.pick(['power', 'process']) } }),
  }));
}

const common = {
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
  faults: { faults: NODE_FAULTS, maxDown: 1, maxFaults: 3, scripted: drawFaultsAtWork },
};

/** Three members behind a proxy, two nodes of the application, and PostgreSQL. */
export const productClusterScenario: Scenario = {
  ...common,
  name: 'product-cluster',
  programs: { ...productEmbeddedScenario.programs, proxy: programOf('proxy'), db: () => [postgres({ init: TABLES })] },
  setup: (random) => drawSetup(random, true),
  faults: { faults: [...NODE_FAULTS, ...NETWORK_FAULTS], maxDown: 2, maxFaults: 6, scripted: drawFaultsAtWork },
};
