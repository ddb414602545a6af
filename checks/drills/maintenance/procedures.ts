/** The procedures in docs/operating/, step by step. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { WAIT_TIMEOUT_MS, TrialFailure, until } from '../../../props/trials/cluster/waiting.js';
import { NEWEST_VERSION } from '../../../scheduler/model/index.js';
import type { Operator } from './operator.js';

/** Settings that keep the complete journals and history, which the drills need. */
export const KEEP_ALL = Object.freeze({ journal: 'written', history: { count: 1_000_000, megabytes: 1000 } });

export async function changeAuthority(operator: Operator): Promise<void> {
  const { cluster } = operator;
  const before = new Map(cluster.members.map((node) => [node, operator.tlsOf(node)]));
  const authority = (): string => readFileSync(join(cluster.folder, operator.certificates, 'ca.pem'), 'utf8');
  const oldAuthority = authority();
  operator.certificates = 'renewed';
  await operator.certify(cluster.members);
  writeFileSync(join(cluster.folder, 'both.pem'), oldAuthority + authority());
  const rounds: readonly ((node: string) => object)[] = [
    (node) => ({ ...before.get(node), ca: 'both.pem' }),
    (node) => ({ ...operator.tlsOf(node), ca: 'both.pem' }),
    (node) => operator.tlsOf(node),
  ];
  for (const tlsOf of rounds) {
    for (const node of cluster.members) cluster.amend(node, { tls: tlsOf(node) });
    await operator.reload(cluster.members, 'certificate-taken');
    await cluster.untilServing();
  }
}

/** Kills the leader and restarts it with an empty disk, then replaces it with a new node. */
export async function replaceLostDisk(operator: Operator, successor: string): Promise<void> {
  const { cluster } = operator;
  const lost = await cluster.untilServing();
  console.log(`  killing the leader ${lost}, and restarting it with an empty disk`);
  await cluster.end(lost, 'SIGKILL');
  cluster.observations.leave(lost);
  rmSync(cluster.dataDirectory(lost), { recursive: true });
  await operator.untilLogged(lost, /"disk-lost"/, () => cluster.start(lost));
  await cluster.untilMembers(`${lost} responds`, () => true);
  const advice = await operator.orrery(`status --config ${lost}.yaml`, 1);
  if (!advice.includes(`orrery member replace ${lost}`))
    throw new TrialFailure(`${lost} did not suggest the fix: ${advice}`);
  await operator.stop(lost);
  const others = cluster.members.filter((node) => node !== lost);
  await introduce(operator, successor, others);
  await operator.orrery(`member replace ${lost} ${successor} --config ${others[0]}.yaml`);
  await keepOnly(operator, [...others, successor]);
}

export async function addMember(operator: Operator, node: string): Promise<void> {
  const { cluster } = operator;
  await introduce(operator, node, cluster.members);
  await operator.orrery(`member add ${node} --config ${cluster.members[0]}.yaml`);
  cluster.members = [...cluster.members, node];
  await cluster.untilServing(NEWEST_VERSION);
}

/** Transfers leadership to another member, then removes the old leader. */
export async function removeLeader(operator: Operator): Promise<void> {
  const { cluster } = operator;
  // On a busy machine, the leader may have changed by the time the command runs.
  const leader = await until('leadership is transferred', WAIT_TIMEOUT_MS, async () => {
    const present = await cluster.untilServing();
    const next = cluster.members.find((node) => node !== present);
    const json = await operator.orrery(`member hand-over ${next} --config ${present}.yaml --json`).catch(() => '{}');
    return (JSON.parse(json) as { readonly leader?: string }).leader === next ? present : undefined;
  });
  const others = cluster.members.filter((node) => node !== leader);
  cluster.members = others;
  await operator.stop(leader);
  await operator.orrery(`member remove ${leader} --config ${others[0]}.yaml`);
  await keepOnly(operator, others);
}

export async function restore(operator: Operator, backup: string): Promise<void> {
  const { cluster, founders } = operator;
  await Promise.all(
    founders.map((node) => operator.orrery(`restore ${backup} --config ${node}.yaml --no-pause-tasks`)),
  );
  for (const node of founders) cluster.start(node);
  await cluster.untilServing(NEWEST_VERSION);
}

/** Starts a new node, and reloads the running members so that they accept the new node as a peer. */
async function introduce(operator: Operator, node: string, running: readonly string[]): Promise<void> {
  const { cluster } = operator;
  await operator.prepare([node], KEEP_ALL);
  cluster.members = running;
  await operator.reload(running);
  cluster.start(node);
  await cluster.untilMembers(
    `all members are connected to ${node}`,
    (all) => all.every(({ connectedTo }) => connectedTo.includes(node)) || undefined,
  );
}

/** Removes former members from `peers`. */
async function keepOnly(operator: Operator, members: readonly string[]): Promise<void> {
  const { cluster } = operator;
  cluster.members = members;
  const expected = members.toSorted().join();
  await cluster.untilMembers(
    `the members are ${expected}`,
    (all) => all.every((status) => status.members?.join() === expected) || undefined,
  );
  await cluster.configure(members);
  await operator.reload(members);
  await cluster.untilServing(NEWEST_VERSION);
}
