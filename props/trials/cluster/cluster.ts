import { fileURLToPath } from 'node:url';
import { SINK_NODE } from '../../scheduler/workloads/tasks/simulated-work.js';
import type { NodeStatus } from '../../../service/status/node-status.js';
import { itemAt, required } from '../../required.js';
import type { FromNode, ToNode } from './in-node/messages.js';
import type { Ledger, Submission } from './ledger.js';
import type { CommandLine, Namespaces } from './namespaces.js';
import { ObservationStream } from './observation-stream.js';
import type { OwnProcess } from './own-process.js';
import { MAIN, ProcessGroup } from './process-group.js';
import { WAIT_TIMEOUT_MS, TrialFailure, until } from './waiting.js';

const FUNCTIONS = fileURLToPath(new URL('./in-node/functions.js', import.meta.url));
const FAULTY_MACHINE = new URL('./in-node/faulty-machine.js', import.meta.url).href;
const SLOTS = 64;

/** A cluster under trial. It collects the nodes' observations and effects, and reports a process that exits. */
export class Cluster extends ProcessGroup {
  readonly observations = new ObservationStream();
  /** The nodes that clients submit to. */
  members: readonly string[] = [];
  readonly #configured = new Set<string>();
  /** The processes whose exit does not fail the trial. */
  readonly #mayEnd = new WeakSet<OwnProcess>();
  #nextMemberIndex = 0;

  /**
   * @param fail Called when a process exits unexpectedly.
   * @param network If absent, all nodes listen on loopback.
   */
  constructor(
    folder: string,
    private readonly ledger: Ledger,
    private readonly fail: (reason: string) => void,
    readonly network?: Namespaces,
  ) {
    super(folder);
  }

  /** Configures these nodes as each other's only peers. Other settings are kept unless `fields` overrides them. */
  async configure(nodes: readonly string[], fields: object = {}): Promise<void> {
    for (const node of nodes.filter((name) => !this.#configured.has(name))) {
      this.#configured.add(node);
      this.amend(node, { cluster: 'trial', slots: SLOTS, executors: { functions: FUNCTIONS } });
      if (this.network !== undefined) this.amend(node, { allowPlaintext: true });
      this.observations.follow(node, this.dataDirectory(node));
    }
    await this.link(nodes, fields, this.network?.hostOf.bind(this.network));
  }

  /**
   * Starts a node into which faults can be injected.
   * @param main The CLI of the build to run.
   */
  start(node: string, main = MAIN): void {
    const args = ['--import', FAULTY_MACHINE, main, 'node', '--config', this.configFile(node)];
    this.startWithEffects(node, [process.execPath, ...args]);
  }

  /** Starts a program that sends the effects of its tasks to the ledger. */
  startWithEffects(name: string, command: CommandLine): void {
    const { child } = this.startProgram(name, command);
    child.on('message', ({ id, effect }: FromNode) => {
      this.observations.add(SINK_NODE, this.ledger.takeEffect(effect));
      child.send({ type: 'effect-acknowledged', id } satisfies ToNode, () => undefined);
    });
  }

  override startProgram(node: string, command: CommandLine): OwnProcess {
    // Start the node detached, so that Ctrl-C reaches only the test process. The test process stops the nodes after
    // checking them.
    const own = super.startProgram(node, this.network?.within(node, command) ?? command, {
      hasIpc: true,
      detached: true,
    });
    void own.exited.then((code) => {
      this.observations.add(node, { type: 'node-crashed' });
      if (!this.#mayEnd.has(own)) this.fail(`${node} exited unexpectedly with code ${code}: ${this.logTail(node, 3)}`);
    });
    return own;
  }

  tell(node: string, message: ToNode): void {
    required(this.processOf(node), node).child.send(message, () => undefined);
  }

  /** Allows the node's current process to exit without failing the test. */
  expectEnd(node: string): void {
    this.#mayEnd.add(required(this.processOf(node), node));
  }

  override end(node: string, signal?: NodeJS.Signals): Promise<number> {
    this.expectEnd(node);
    return super.end(node, signal);
  }

  override async close(): Promise<void> {
    this.network?.close();
    await super.close();
    this.observations.close();
  }

  nextMember(): string {
    return itemAt(this.members, this.#nextMemberIndex++ % this.members.length);
  }

  /** Submits to the next member in round-robin order. Rejects if the member does not accept the task. */
  async submit({ submissionId, task }: Pick<Submission, 'submissionId' | 'task'>): Promise<void> {
    const result = await this.ask(this.nextMember(), { verb: 'submit', submissionId, task: task.definition });
    if (result.type !== 'accepted') throw new Error(JSON.stringify(result));
  }

  /**
   * Polls the status of all members until all respond and the callback returns a value. Rejects with a `TrialFailure`
   * on timeout, or if a member has exited.
   */
  untilMembers<T>(what: string, poll: (all: readonly NodeStatus[]) => T | undefined): Promise<T> {
    return until(what, WAIT_TIMEOUT_MS, async () => {
      const ended = this.members.find((node) => this.processOf(node)?.isRunning === false);
      if (ended !== undefined) throw new TrialFailure(`${ended} exited while the trial was waiting until ${what}`);
      const asked = this.members.map((node) => this.ask(node, { verb: 'status' }) as Promise<NodeStatus>);
      return Promise.all(asked).then(poll, () => undefined);
    });
  }

  /**
   * Waits until the members are connected, have reached `version`, and exactly one of them hosts the planner, which
   * fires schedules. Returns the Raft leader, or the planner's node if the coordinator is not Raft.
   */
  untilServing(version?: number): Promise<string> {
    const hasVersion = (status: NodeStatus): boolean => version === undefined || (status.version ?? 0) >= version;
    const isReady = (status: NodeStatus): boolean =>
      hasVersion(status) &&
      status.outage === undefined &&
      this.members.every((peer) => peer === status.node || status.connectedTo.includes(peer));
    return this.untilMembers('all members are serving', (all) => {
      const [planner, rival] = all.filter(({ plannerToken }) => plannerToken !== null);
      const leader = planner?.coordinator === 'raft' ? all.find(({ role }) => role === 'leader') : planner;
      return leader && !rival && all.every(isReady) ? leader.node : undefined;
    });
  }
}
