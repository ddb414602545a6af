import { setTimeout as delay } from 'node:timers/promises';
import { join } from 'node:path';
import { startEtcd, type EtcdCluster, type EtcdMember } from '../../../test-support/etcd-cluster.js';
import { startSlowRelay } from '../../../test-support/slow-relay.fixture.js';
import { nowMs, TrialFailure, until, WAIT_TIMEOUT_MS } from '../../../props/trials/cluster/waiting.js';
import { NODES, TASKS_FILE, type ExampleWorkload } from '../example-workload.js';
import type { NodeStatus } from '../../../service/status/node-status.js';

export interface EtcdFlags {
  readonly compact?: true;
  readonly slow?: true;
  /** The duration of a total outage, in milliseconds. */
  readonly outage?: number;
}

const COMPACT_EVERY_MS = 300;
const SLOW_BY_MS = 200;
/** Tasks must run again within this time after etcd comes back. */
const RESUME_WITHIN_MS = 5000;

/** A three-member etcd that coordinates the nodes, and the faults injected into it. */
export class EtcdFaults {
  #compactions = 0;
  #isOver = false;
  #compacting = Promise.resolve();

  private constructor(
    private readonly workload: ExampleWorkload,
    private readonly etcd: EtcdCluster,
  ) {}

  static async start(workload: ExampleWorkload, { compact, slow }: EtcdFlags): Promise<EtcdFaults> {
    const etcd = await startEtcd({
      size: 3,
      folder: join(workload.cluster.folder, 'etcd'),
      ...(slow && { reach: async (member, port) => (member === 0 ? startSlowRelay(port, SLOW_BY_MS) : port) }),
    });
    const started = new EtcdFaults(workload, etcd);
    const slowly = slow ? `; traffic to and from ${etcd.members[0]?.name} is delayed by ${SLOW_BY_MS} ms` : '';
    console.log(`started three etcd members${slowly}`);
    if (compact) started.#compacting = started.#compactAllTheTime();
    return started;
  }

  /** Each node tries a different etcd member first. */
  settingsOf(index: number): object {
    const { endpoints } = this.etcd;
    return { coordinator: 'etcd', etcd: { endpoints: [...endpoints.slice(index), ...endpoints.slice(0, index)] } };
  }

  /** Kills the etcd leader, and restarts it once another member has been elected. */
  async killLeader(): Promise<void> {
    const leader = await this.#leader();
    await leader.kill();
    console.log(`kill -9 ${leader.name}, the etcd leader`);
    const successor = await this.#leader();
    await leader.start();
    await leader.untilHealthy();
    console.log(`${successor.name} is the new etcd leader; restarted ${leader.name}`);
  }

  /**
   * Kills all etcd members and restarts them after `forMs`. Throws if an Orrery node does not report the outage, or
   * does not resume running tasks.
   */
  async outage(forMs: number): Promise<void> {
    const goneMs = Date.now();
    await Promise.all(this.etcd.members.map((member) => member.kill()));
    console.log('kill -9 all etcd members');
    for (const node of NODES) await this.#refusal(node);
    await delay(Math.max(0, forMs - (Date.now() - goneMs)));
    await Promise.all(this.etcd.members.map((member) => member.start()));
    await Promise.all(this.etcd.members.map((member) => member.untilHealthy()));
    const backUs = nowMs() * 1000;
    console.log(`etcd is back after ${Math.round((Date.now() - goneMs) / 1000)} s`);
    const next = await until('work resumes', WAIT_TIMEOUT_MS, () =>
      this.workload.records.find(({ atUs, observation }) => atUs > backUs && observation.type === 'attempt-started'),
    );
    const tookMs = Math.round((next.atUs - backUs) / 1000);
    console.log(`${next.node} started an attempt ${tookMs} ms after etcd came back`);
    if (tookMs > RESUME_WITHIN_MS) throw new TrialFailure(`work did not resume within ${RESUME_WITHIN_MS} ms`);
    for (const node of NODES)
      await until(`${node} logs the etcd outage once`, WAIT_TIMEOUT_MS, () => this.#hasLoggedOutage(node, goneMs));
  }

  async close(): Promise<void> {
    this.#isOver = true;
    await this.#compacting;
    if (this.#compactions > 0) console.log(`etcd was compacted ${this.#compactions} times`);
    await this.etcd.close();
  }

  async #leader(): Promise<EtcdMember> {
    return until('etcd has a leader', WAIT_TIMEOUT_MS, async () => {
      const leads = await Promise.all(this.etcd.members.map((member) => member.isLeader()));
      return this.etcd.members[leads.indexOf(true)];
    });
  }

  /** Compacts to the current revision, so that no client can read or watch earlier revisions. */
  async #compactAllTheTime(): Promise<void> {
    while (!this.#isOver) {
      // Try the slow member last.
      for (const member of this.etcd.members.toReversed()) {
        if (!(await member.compact())) continue;
        this.#compactions++;
        break;
      }
      await delay(COMPACT_EVERY_MS);
    }
  }

  /** Submits a task during the outage, and checks that the node rejects the task and gives the reason. */
  async #refusal(node: string): Promise<void> {
    const { cluster } = this.workload;
    await until(`${node} detects the etcd outage`, WAIT_TIMEOUT_MS, () =>
      cluster.ask(node, { verb: 'status' }).then(
        (status) => (status as NodeStatus).outage,
        () => undefined,
      ),
    );
    const askedMs = nowMs();
    const args = ['task', 'submit', TASKS_FILE, '--only', 'welcome-mail', '--config', cluster.configFile(node)];
    const { code, stderr } = await cluster.orrery(...args);
    const reason = /error: (etcd at .*)/.exec(stderr)?.[1];
    if (code === 0 || reason === undefined)
      throw new TrialFailure(`expected ${node} to report the etcd outage, got: ${stderr}`);
    console.log(`${node} rejected a task after ${Math.round(nowMs() - askedMs)} ms: ${reason}`);
  }

  /** Whether the node has logged the outage once and the recovery once since `sinceMs`. */
  #hasLoggedOutage(node: string, sinceMs: number): true | undefined {
    const lines = this.workload.cluster
      .log(node)
      .split('\n')
      .filter((line) => /"etcd-(unreachable|answers-again)"/.test(line));
    const since = lines.map((line) => JSON.parse(line) as { time: string; message: string });
    const messages = since.filter(({ time }) => Date.parse(time) >= sinceMs).map(({ message }) => message);
    return messages.join() === 'etcd-unreachable,etcd-answers-again' || undefined;
  }
}
