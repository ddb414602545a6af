/** The procedures in docs/operating/upgrading.md, step by step. `from` is the CLI of the build that the nodes run at first. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { firstOf, lastOf } from '../../../runtime/collections/lists.js';
import { MAIN } from '../../../props/trials/cluster/process-group.js';
import { TrialFailure } from '../../../props/trials/cluster/waiting.js';
import { NEWEST_VERSION } from '../../../scheduler/model/index.js';
import type { Operator } from './operator.js';

const FULL_STOP = /stop all nodes, and then start them all on this release/;

/** Returns the cluster version, once all members report the same one. */
export function versionOf({ cluster }: Operator): Promise<number> {
  return cluster.untilMembers('the members agree on the version', ([first, ...others]) =>
    others.every(({ version }) => version === first?.version) ? first?.version : undefined,
  );
}

/**
 * Upgrades every node but the last, rolls the first back and forward again, and then upgrades the last.
 * @param afterRestart Called after each restart, once the cluster is serving.
 */
export async function upgradeNodeByNode(
  operator: Operator,
  from: string,
  afterRestart?: () => Promise<void>,
): Promise<void> {
  const { members } = operator.cluster;
  const [first, last] = [firstOf(members), lastOf(members)];
  const oldVersion = await versionOf(operator);
  const restart = async (node: string, main: string): Promise<void> => {
    await operator.restart(node, main);
    await afterRestart?.();
  };
  for (const node of members.slice(0, -1)) await restart(node, MAIN);
  await restart(first, from);
  await restart(first, MAIN);
  await requireVersion(operator, oldVersion);
  await restart(last, MAIN);
  await operator.cluster.untilServing(NEWEST_VERSION);
}

/**
 * Starts this build on one node of a cluster that needs a full stop. The node must say so, and must leave the version
 * alone, so that the old release can take its place again.
 * @param whileRefused Called while the other nodes serve without this one.
 */
export async function upgradeOneByMistake(
  operator: Operator,
  from: string,
  whileRefused: () => Promise<void>,
): Promise<void> {
  const { cluster } = operator;
  const node = firstOf(cluster.members);
  const oldVersion = await versionOf(operator);
  const storedVersion = (): string => readFileSync(join(cluster.dataDirectory(node), 'cluster-version.json'), 'utf8');
  const stored = storedVersion();
  await operator.stop(node);
  await operator.untilLogged(node, FULL_STOP, () => operator.start(node, MAIN));
  await whileRefused();
  const status = await operator.orrery(`status --config ${node}.yaml`, 1);
  if (!FULL_STOP.test(status.replace(/\s+/g, ' ')))
    throw new TrialFailure(`the status of ${node} does not say how to upgrade: ${status}`);
  await operator.stop(node);
  if (storedVersion() !== stored) throw new TrialFailure(`${node} changed its stored version to ${storedVersion()}`);
  operator.start(node, from);
  await cluster.untilServing(oldVersion);
  await requireVersion(operator, oldVersion);
}

export async function upgradeWithFullStop(operator: Operator): Promise<void> {
  const { cluster } = operator;
  await Promise.all(cluster.members.map((node) => operator.stop(node)));
  for (const node of cluster.members) operator.start(node, MAIN);
  await cluster.untilServing(NEWEST_VERSION);
}

async function requireVersion(operator: Operator, expected: number): Promise<void> {
  const version = await versionOf(operator);
  if (version !== expected) throw new TrialFailure(`the cluster went from version ${expected} to ${version} too early`);
}
