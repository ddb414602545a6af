import type { NodeEvent } from '../../runtime/node/index.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { NodeConfig } from '../config/config.js';
import type { Log } from '../log/log.js';
import type { NodePart } from '../lifecycle/node-part.js';

const PROBLEMS = ['disk-lost', 'not-restored'] as const;

/** A reachable node that does not count towards a quorum because of a problem with its data directory. */
export type DiskProblem = { readonly node: string; readonly problem: (typeof PROBLEMS)[number] };

/** Detects that this node has a disk problem, and collects the problems that its peers report. */
export class DiskProblems implements NodePart {
  /** Why Raft does not count this node towards a quorum. */
  #disowned: DiskProblem['problem'] | undefined;
  /** The peer, if any, that rejects this node because it has seen this node with a higher restart count. */
  #refusedBy: string | undefined;
  readonly #ofPeers = new Map<string, DiskProblem>();

  constructor(
    private readonly config: Pick<NodeConfig, 'node' | 'coordinator'>,
    private readonly log: Log,
  ) {}

  get ofPeers(): readonly DiskProblem[] {
    return [...this.#ofPeers.values()];
  }

  /** Includes this node's own problem, unless that is reported as an outage. */
  get forStatus(): readonly DiskProblem[] {
    const own = this.#own();
    return own === undefined || this.outage() !== undefined ? this.ofPeers : [own, ...this.ofPeers];
  }

  /** The disk problem, if any, that this node reports to its peers. */
  condition(): string {
    return this.#own()?.problem ?? '';
  }

  readonly observedTypes = ['raft-disk-disowned'];

  observed({ observation }: ObservedRecord): void {
    if (observation.type !== 'raft-disk-disowned') return;
    // `knownDisk` is the disk id that a peer remembers for this node. If it is set, this node has lost that disk. If it
    // is empty, the two nodes did not start from the same backup.
    this.#disowned = observation['knownDisk'] === '' ? 'not-restored' : 'disk-lost';
    this.#logOwn(observation['by']);
  }

  noticed(event: NodeEvent): void {
    if (event.type === 'peer-condition') return this.#peerReported(event.peer, event.condition);
    if (event.type === 'peer-connected' && event.peer === this.#refusedBy) this.#refusedBy = undefined;
    // A node with an empty disk starts counting its restarts from 1 again, so peers may reject the node before Raft
    // notices the lost disk.
    if (event.type === 'refused-by-peer' && event.code === 'stale-incarnation' && this.#refusedBy === undefined) {
      this.#refusedBy = event.peer;
      this.#logOwn(event.peer);
    }
  }

  outage(): string | undefined {
    const own = this.#own();
    const { coordinator } = this.config;
    // With `lease`, a store that has lost its vote can still use the other stores, as long as they accept it.
    const canServe = coordinator !== 'raft' && this.#refusedBy === undefined;
    return own === undefined || canServe ? undefined : describeDiskProblem(own, coordinator);
  }

  #own(): DiskProblem | undefined {
    const problem = this.#disowned ?? (this.#refusedBy === undefined ? undefined : 'disk-lost');
    return problem && { node: this.config.node, problem };
  }

  #logOwn(knownBy: unknown): void {
    const own = this.#own();
    if (own === undefined) return;
    this.log('error', own.problem, { reason: describeDiskProblem(own, this.config.coordinator), knownBy });
  }

  #peerReported(node: string, condition: string): void {
    const problem = PROBLEMS.find((known) => known === condition);
    if (problem === undefined) return void this.#ofPeers.delete(node);
    this.#ofPeers.set(node, { node, problem });
    const reason = describeDiskProblem({ node, problem }, this.config.coordinator);
    this.log('warn', 'peer-disk-problem', { peer: node, reason });
  }
}

/** Describes a disk problem and how to fix it. The message may be shown on any node. */
export function describeDiskProblem({ node, problem }: DiskProblem, coordinator: string): string {
  if (problem === 'not-restored') {
    return `${node} did not start from the same backup as the others, so it does not vote; stop it, move its data directory away, and run "orrery restore" there with the same file`;
  }
  const lost = `${node} has lost its disk`;
  if (coordinator === 'raft') {
    return `${lost}, so it no longer votes; start its machine as a new node, then run: orrery member replace ${node} NEW`;
  }
  const ofStore = coordinator === 'lease' ? ' (to replace a store, restore a backup into a new cluster)' : '';
  return `${lost}, so the others do not count it; put its data directory back, or start it under a new name${ofStore}`;
}
