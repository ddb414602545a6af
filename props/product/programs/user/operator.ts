// Carries out the operator's actions while the jobs run, such as deploys, restarts and restores.
import { setTimeout as sleep } from 'node:timers/promises';
import { recoveryMsOf, type FaultPoints, type Operation, type Release } from '../../application/application.js';
import { compare, report } from '../../application/observations.js';
import { application } from '../environment.js';
import type { HostState } from '../host/state.js';
import { Caller, Customer, waitUntil, withoutCustomers } from './hosts.js';
import { describe } from '../../application/values.js';

/**
 * Pass this to `configure` instead of a grace period, to make the hosts reload their configuration without a restart.
 */
const RELOAD = null;

const operator = new Caller('operator');
/** The number of the latest `configure`, by which a host recognises a repeated call. */
let lastChange = 0;
let cartItemCount = 0;
/** The end of the queue of procedures. A procedure is an operation of several steps that must not overlap another. */
let lastProcedure: Promise<unknown> = Promise.resolve();
/** The releases that have been deployed, oldest first. */
const releases: Release[] = [];
const pausedTasks = new Set<string>();
/** The current members. Replacing a member changes them. */
export let { members } = application;

export async function operate(operation: Exclude<Operation, { kind: 'exercise' }>): Promise<unknown> {
  switch (operation.kind) {
    case 'pause': {
      const user = new Customer(operation.task);
      pausedTasks.add(operation.task);
      compare('isPaused() after pause()', await user.insist('pause', operation.task), true);
      await sleep(operation.forMs);
      return user.insist('resume', operation.task);
    }
    case 'cart': {
      // With `isPaused`, the cart's task is paused after the first item, so its run wakes up late.
      let pausing: Promise<unknown> | undefined;
      for (const [index, gapMs] of operation.gapsMs.entries()) {
        await new Customer('cart').retrying(['unavailable'], 'addToCart', `item ${cartItemCount++}`);
        if (index === 0 && operation.isPaused)
          pausing = sleep(100).then(() => operate({ kind: 'pause', task: 'cart', forMs: 2_500 }));
        await sleep(gapMs);
      }
      return pausing;
    }
    case 'probe': {
      let tries = 0;
      const user = new Customer(operation.probe);
      // A probe returns nothing, so a reply's value is the error of a try that failed.
      const probe = (): Promise<void> =>
        waitUntil(async () => (await user.once('probe', operation.probe, `probe${tries++}`)).value ?? undefined);
      // A backup waits for an empty outbox, so it must not start between two tries of this probe.
      return operation.probe === 'rejected-rows' ? inTurn(probe) : probe();
    }
    case 'deploy':
      return inTurn(() => deploy(operation.release, operation.graceMs));
    case 'restart':
      return inTurn(() => restart(operation));
    case 'archive-outage':
      return inTurn(async () => {
        await operator.insist('setArchiveFull', true);
        await sleep(operation.forMs);
        await configure(operation.restarted, {}, 5_000);
        await operator.insist('setArchiveFull', false);
      });
    case 'replace':
      return inTurn(() => replaceMember(operation));
    case 'hand-over':
      return inTurn(() => handOver(operation.to));
    case 'archive-lock':
      return operator.insist('lockArchive', operation.forMs);
    case 'restore':
      return inTurn(() => withoutCustomers(() => backUpAndRestore(operation.cancelsFirst)));
  }
}

export async function setFaultPoints(faultPoints: FaultPoints): Promise<void> {
  const hosts = [...application.members, ...(application.cluster?.spares ?? [])];
  await Promise.all(hosts.map((host) => new Caller(host, host).insist('setFaultPoints', faultPoints)));
}

/** Leaves the application in a state in which every run can finish, and waits until it has recovered. */
export async function finishOperations(): Promise<void> {
  await setFaultPoints({});
  await lastProcedure;
  // Only `patched` can finish the runs of every release.
  if (releases.at(-1) !== 'patched' && releases.some((release) => release !== 'original'))
    await deploy('patched', 5_000);
  await Promise.all([...members, ...application.apps].map((host) => new Caller(host, host).insist('ping')));
  report({ type: 'phase', phase: 'hosts-up' });
  await sleep(recoveryMsOf(application));
}

export async function resumeTasks(): Promise<void> {
  // A request to pause whose outcome was unknown may have arrived late.
  for (const task of pausedTasks) await operator.insist('resume', task);
}

export async function waitForOutbox(): Promise<void> {
  if (application.hasDatabase)
    await waitUntil(async () => ((await operator.insist('outboxSize')) > 0 ? 'rows in the outbox' : undefined));
}

/** Runs procedures one after another. */
function inTurn(procedure: () => Promise<void>): Promise<unknown> {
  lastProcedure = lastProcedure.then(procedure);
  return lastProcedure;
}

/** Changes the state of hosts and restarts them. */
export async function configure(
  hosts: readonly string[],
  changes: Partial<HostState>,
  graceMs: number | typeof RELOAD,
): Promise<void> {
  const change = ++lastChange;
  await Promise.all(hosts.map((host) => new Caller(host, host).insist('configure', { ...changes, change }, graceMs)));
}

async function deploy(release: Release, graceMs: number): Promise<void> {
  releases.push(release);
  report({ type: 'deploy-started', release });
  for (const host of application.apps) await configure([host], { release }, graceMs);
}

async function restart({ member, downMs, archive }: Operation & { kind: 'restart' }): Promise<void> {
  if (downMs > 0) await configure([member], { isStopped: true }, 5_000).then(() => sleep(downMs));
  if (archive !== 'kept') report({ type: 'phase', phase: 'archive-deleted' });
  await configure([member], { isStopped: false, archive }, 5_000);
}

/** Only the leader accepts the request, so the operator tries each member. */
function handOver(to: string): Promise<void> {
  return waitUntil(async () => {
    for (const member of members) await new Caller('members', member).once('http', 'POST', `members/${to}/hand-over`);
    const { body } = await new Caller('members', to).insist('http', 'GET', 'status');
    return (body as { role?: string }).role === 'leader' ? undefined : `the hand-over to ${to}`;
  });
}

/** Replaces n3 with n4. Without `stopsFirst`, the old member keeps running, and clients can still reach it. */
async function replaceMember({ stopsFirst, viaLearner }: Operation & { kind: 'replace' }): Promise<void> {
  const admin = new Caller('members', 'n1');
  const peers = [...members, 'n4'];
  // A new cluster needs all of its members once.
  await operator.untilServing();
  if (stopsFirst) await configure(['n3'], { isStopped: true }, 5_000);
  await configure(stopsFirst ? ['n1', 'n2'] : members, { peers }, RELOAD);
  await configure(['n4'], { peers, isStopped: false }, 0);
  members = ['n1', 'n2', 'n4'];
  // Repeats a change until the cluster has exactly these members and learners.
  const change = (route: string, all: readonly string[], learners: readonly string[] = []): Promise<void> =>
    waitUntil(async () => {
      const { body: refusal } = await admin.insist('http', 'POST', `members/${route}`);
      const { body } = await admin.insist('http', 'GET', 'members');
      return describe(body) === describe({ members: all, learners })
        ? undefined
        : `${route}: ${JSON.stringify(refusal)}`;
    });
  if (!viaLearner) return change('n3/replace?by=n4', members);
  await change('n4/add?as=learner', peers, ['n4']);
  await change('n4/add', peers);
  await change('n3/remove', members);
}

async function backUpAndRestore(cancelsFirst: boolean): Promise<void> {
  const admin = new Caller('backup', members[0]);
  await waitForOutbox();
  report({ type: 'phase', phase: 'backup' });
  let backup = '';
  await waitUntil(async () => {
    const { status, body, lacksHistory } = await admin.insist('http', 'POST', 'backup');
    backup = body as string;
    return status === 200 && !lacksHistory ? undefined : 'a complete backup';
  });
  // Cancel some pending runs by mistake, for the restore to revert. Force that, because a restore cannot revert a
  // compensation.
  const { runs } = await operator.insist('list', { state: 'PENDING' });
  // Tasks 0 and 1 may be children, whose parents would notice the cancellation.
  const cancellable = application.tasks.slice(2).filter(({ kind }) => kind !== 'workflow');
  const victims = cancelsFirst ? runs.filter(({ task }) => cancellable.some(({ name }) => name === task)) : [];
  for (const { runId } of victims) await operator.insist('cancel', runId, true);
  await sleep(500);
  await configure(members, { isStopped: true }, 0);
  await configure(members, { backup }, 0);
  report({ type: 'phase', phase: 'restored' });
  await configure(members, { isStopped: false }, 0);
}
