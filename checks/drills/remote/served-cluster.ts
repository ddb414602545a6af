import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NEWEST_VERSION } from '../../../scheduler/model/index.js';
import { generateToken, hashOf, writeTokenList } from '../../../service/http/access/token-list.js';
import { Cluster } from '../../../props/trials/cluster/cluster.js';
import { freePort } from '../../../test-support/free-port.js';
import { Ledger } from '../../../props/trials/cluster/ledger.js';

/** Three members on loopback, each with an HTTP port, and a token each for producers and workers. */
export class ServedCluster {
  readonly problems: string[] = [];
  readonly processes = new Cluster(mkdtempSync(join(tmpdir(), 'orrery-remote-')), new Ledger(), (reason) =>
    this.problems.push(reason),
  );
  readonly tokens = { producer: generateToken(), worker: generateToken() };
  readonly urls = new Map<string, string>();
  readonly pids = new Map<string, number>();

  async start(): Promise<void> {
    const { processes } = this;
    const created = new Date().toISOString();
    const listed = (['producer', 'worker'] as const).map((role) => ({
      name: role,
      role,
      sha256: hashOf(this.tokens[role]),
      created,
    }));
    writeTokenList(join(processes.folder, 'tokens.json'), listed);
    processes.members = ['n1', 'n2', 'n3'];
    await processes.configure(processes.members, { executors: {} });
    for (const member of processes.members) {
      const listen = `127.0.0.1:${await freePort()}`;
      this.urls.set(member, `http://${listen}`);
      processes.amend(member, { http: { listen, tokens: 'tokens.json' } });
      this.startMember(member);
    }
    await this.leader();
  }

  startMember(member: string): void {
    this.pids.set(member, this.processes.startNode(member).pid);
  }

  /** Waits until all members are serving. */
  leader(): Promise<string> {
    return this.processes.untilServing(NEWEST_VERSION);
  }

  /** Runs a trial and prints its problems. Keeps the logs and sets the exit code if there are any. */
  static async run(trial: (cluster: ServedCluster) => Promise<void>): Promise<void> {
    const cluster = new ServedCluster();
    const { processes, problems } = cluster;
    // The children are detached, so Ctrl-C does not reach them.
    for (const signal of ['SIGINT', 'SIGTERM'])
      process.once(signal, () => void processes.close().then(() => process.exit(1)));
    try {
      await cluster.start();
      await trial(cluster);
    } catch (error) {
      problems.push(String(error));
    }
    await processes.close();
    if (problems.length === 0) rmSync(processes.folder, { recursive: true });
    console.log(
      problems.length === 0 ? 'passed' : [...problems, `failed; the logs are in ${processes.folder}`].join('\n'),
    );
    process.exit(problems.length === 0 ? 0 : 1);
  }
}
