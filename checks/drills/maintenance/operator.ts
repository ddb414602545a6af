import type { Cluster } from '../../../props/trials/cluster/cluster.js';
import { WAIT_TIMEOUT_MS, TrialFailure, until } from '../../../props/trials/cluster/waiting.js';

/** The actions available to a human operator: edit files, send signals, read logs and run `orrery`. */
export class Operator {
  /** The folder where `orrery certificates` wrote the current certificate authority. */
  certificates = 'certificates';

  constructor(
    readonly cluster: Cluster,
    readonly founders: readonly string[],
  ) {
    cluster.members = founders;
  }

  /** Runs `orrery` in the cluster's folder and returns its output. Rejects if the exit code is not `expectedCode`. */
  async orrery(command: string, expectedCode = 0): Promise<string> {
    console.log(`  orrery ${command}`);
    const { code, stdout, stderr } = await this.cluster.orrery(...command.split(' '));
    if (code !== expectedCode) throw new TrialFailure(`orrery ${command} exited with ${code}: ${stdout}${stderr}`);
    return stdout + stderr;
  }

  async certify(nodes: readonly string[]): Promise<void> {
    await this.orrery(`certificates ${nodes.map((node) => `${node}=127.0.0.1`).join(' ')} --out ${this.certificates}`);
  }

  tlsOf(node: string): Readonly<Record<'ca' | 'cert' | 'key', string>> {
    const folder = this.certificates;
    return { ca: `${folder}/ca.pem`, cert: `${folder}/${node}.pem`, key: `${folder}/${node}.key` };
  }

  /** Creates certificates and configurations for new nodes, and adds the nodes to the members' configuration files. */
  async prepare(nodes: readonly string[], fields: object): Promise<void> {
    const { cluster } = this;
    await this.certify(nodes);
    await cluster.configure([...new Set([...cluster.members, ...nodes])], { members: this.founders });
    for (const node of nodes) cluster.amend(node, { tls: this.tlsOf(node), ...fields });
  }

  /** @param main The CLI of the build to run. */
  start(node: string, main: string): void {
    console.log(`  starting ${node} with ${main}`);
    this.cluster.start(node, main);
  }

  /** Restarts a node with the build of this CLI, and waits until the cluster is serving. */
  async restart(node: string, main: string): Promise<void> {
    await this.stop(node);
    this.start(node, main);
    await this.cluster.untilServing();
  }

  async stop(node: string): Promise<void> {
    console.log(`  kill -TERM ${node}`);
    const code = await this.cluster.end(node, 'SIGTERM');
    if (code !== 0) throw new TrialFailure(`${node} exited with ${code} after SIGTERM`);
  }

  /** Reloads the nodes' configurations one at a time. Each node must log `expected` and must not need a restart. */
  async reload(nodes: readonly string[], expected = 'configuration-taken'): Promise<void> {
    console.log(`  kill -HUP ${nodes.join(' ')}`);
    for (const node of nodes) {
      const said = await this.untilLogged(node, /configuration-(not-)?taken/, () =>
        this.cluster.signal(node, 'SIGHUP'),
      );
      if (said.includes(expected) && !/not-taken|restart-needed/.test(said)) continue;
      throw new TrialFailure(`${node} did not reload its configuration: ${said}`);
    }
  }

  /** Calls `act`, waits until the node's new log output matches `pattern`, and returns that output. */
  untilLogged(node: string, pattern: RegExp, act: () => void): Promise<string> {
    const from = this.cluster.log(node).length;
    act();
    return until(`${node} logs ${pattern.source}`, WAIT_TIMEOUT_MS, () => {
      const said = this.cluster.log(node).slice(from);
      return pattern.test(said) ? said : undefined;
    });
  }
}
