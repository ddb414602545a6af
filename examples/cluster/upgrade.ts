/**
 * `npm run demo -- upgrade ../other-clone` upgrades three nodes from another build to this one, node by node and under
 * load. One node is rolled back on the way. The cluster then raises its version, and rejects the other build if that
 * build does not support the new version. No task may be lost, and no side effect may be applied twice.
 */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { TaskDefinition } from '../../scheduler/index.js';
import { NEWEST_VERSION } from '../../scheduler/model/index.js';
import { Load } from './load.js';
import { dist, NODES, until } from './processes.js';
import { definitions, LIMIT_MS, runDemo, type Demo } from './demo-cluster.js';

/**
 * Every task in the file is submitted once. After that, these tasks are submitted repeatedly. Some of them take
 * seconds.
 */
const LOAD = Object.freeze(['welcome-mail', 'monthly-total', 'import-north']);
const BETWEEN_SUBMISSIONS_MS = 300;
const SUBMISSIONS_MAX = 400;
/** A node logs this error when its peers reject it. */
const REFUSED = /outdated-version/;

const other = resolve(process.argv[2] ?? '', 'dist');
if (process.argv[2] === undefined || !existsSync(join(other, 'cli/main.js'))) {
  console.error('usage: npm run demo -- upgrade CLONE, where CLONE is a built clone of Orrery at another commit');
  process.exit(2);
}

/** Stops a node gracefully, and restarts it with another build on the same data directory. */
async function change(demo: Demo, node: string, build: string, name: string): Promise<void> {
  const code = await demo.processes.end(node, 'SIGTERM');
  if (code !== 0) throw new Error(`${node} exited with ${code} after SIGTERM:\n${demo.processes.logTail(node)}`);
  demo.processes.start(node, build);
  await until(`${node} rejoins`, LIMIT_MS, async () => (await demo.isConnected(node)) || undefined);
  const leader = await demo.leader([]);
  demo.reporter.log(`${node} runs ${name}; ${leader} is the leader`);
}

/**
 * Waits until all nodes report the newest cluster version. Then checks that a build without cluster versions is
 * rejected.
 */
async function awaitVersionRaise(demo: Demo, node: string, isOtherUnversioned: boolean): Promise<void> {
  const versions = await until('the cluster version is raised', LIMIT_MS, async () => {
    const all = await Promise.all(NODES.map(async (id) => (await demo.processes.status(id))?.version ?? 1));
    return all.every((version) => version >= NEWEST_VERSION) ? all : undefined;
  });
  demo.reporter.log(`all nodes are at version ${versions[0]}`);
  if (!isOtherUnversioned) return;
  await demo.processes.end(node, 'SIGTERM');
  demo.processes.start(node, other);
  await until(`${node} is rejected`, LIMIT_MS, () => REFUSED.exec(demo.processes.logTail(node)) ?? undefined);
  demo.reporter.log(`the cluster rejected ${node} with the other build, and the node logged the reason`);
  await change(demo, node, dist, 'this build');
}

/** Returns each task in the file once, and then the tasks of `LOAD` in rotation. */
function taskOf(number: number): TaskDefinition {
  const again = LOAD[number % LOAD.length];
  return definitions[number] ?? definitions.find(({ id }) => id === again)!;
}

await runDemo(async (demo) => {
  const { reporter } = demo;
  await demo.start({ build: other });
  reporter.log(`${await demo.leader([])} is the leader; all nodes run the build in ${other}`);
  const load = new Load(demo, taskOf, BETWEEN_SUBMISSIONS_MS, SUBMISSIONS_MAX);
  const submitting = load.run();
  const [first = '', ...others] = NODES;
  const isOtherUnversioned = (await demo.processes.status(first))?.version === undefined;
  try {
    await change(demo, first, dist, 'this build');
    await change(demo, first, other, 'the other build again');
    for (const node of [first, ...others]) await change(demo, node, dist, 'this build');
    await awaitVersionRaise(demo, first, isOtherUnversioned);
  } finally {
    load.isOver = true;
    await submitting;
  }
  reporter.log(`submitted ${load.submitted} tasks; ${load.repeated} submissions were retried`);
  await demo.allEnded(first, others.at(-1) ?? first);
  await demo.stop();
  const records = demo.records();
  demo.printEvents(records);
  return demo.printVerdict(records);
});
