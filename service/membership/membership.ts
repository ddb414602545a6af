import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFile } from '../../runtime/node/durable-files.js';
import type { RunningNode } from '../../runtime/node/index.js';
import { NodeSetupError } from '../../runtime/node/setup-error.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { NodeConfig } from '../config/config.js';
import { MEMBERS_FILE, membersOf, witnessesOf } from '../config/topology.js';
import type { Log } from '../log/log.js';
import type { NodePart } from '../lifecycle/node-part.js';

type Recorded = {
  readonly founders: readonly string[];
  readonly members: readonly string[];
  /** A stored record may lack this field. */
  readonly voters?: readonly string[];
};

/** Tracks the Raft group's members from this node's log. Reports an outage if this node is not a member. */
export class Membership implements NodePart {
  readonly #founders: readonly string[];
  readonly #membersAtStart: readonly string[];
  #voters: readonly string[];
  #members: readonly string[];
  #learners: readonly string[] = [];
  #node: RunningNode | undefined;
  /** Whether this node is a founder, and its peers that are not founders have yet to confirm that the cluster is new. */
  #awaitsPeers: boolean;

  /** Throws NodeSetupError if the configured founding members have changed since the first start. */
  constructor(
    private readonly config: NodeConfig,
    private readonly log: Log,
  ) {
    this.#founders = membersOf(config);
    const recorded = readRecord(config.dataDirectory);
    if (recorded !== undefined) checkFounders(recorded.founders, this.#founders);
    requireReachable(config, recorded?.voters ?? []);
    this.#membersAtStart = recorded?.members ?? this.#founders;
    this.#members = this.#membersAtStart;
    this.#voters = this.#founders;
    this.#awaitsPeers = witnessesOf(config).length > 0;
  }

  /** The members as recorded before the last shutdown. */
  get membersAtStart(): readonly string[] {
    return this.#membersAtStart;
  }
  get voters(): readonly string[] {
    return this.#voters;
  }
  /** Voters, outgoing voters and learners. */
  get members(): readonly string[] {
    return this.#members;
  }

  get learners(): readonly string[] {
    return this.#learners;
  }

  started(node: RunningNode): void {
    this.#node = node;
  }

  checkReload(config: NodeConfig): void {
    checkFounders(this.#founders, membersOf(config));
    const dropped = Object.keys(this.#node?.peers ?? {}).filter((peer) => !Object.hasOwn(config.peers, peer));
    const member = dropped.find((peer) => this.#members.includes(peer));
    if (member === undefined) return;
    throw new NodeSetupError(`peers: ${member} is still a member; run "orrery member remove ${member}" first`);
  }

  readonly observedTypes = ['raft-configured', 'raft-recovered', 'raft-disk-known', 'raft-became-leader'];

  observed({ observation }: ObservedRecord): void {
    if (observation.type === 'raft-configured') this.#configured(observation as unknown as Configured);
    else if (observation.type === 'raft-disk-known' || observation['term'] !== 0) this.#awaitsPeers = false;
  }

  outage(): string | undefined {
    const { node } = this.config;
    if (this.#awaitsPeers)
      return `${node} has an empty data directory, and waits until all its peers confirm that the cluster is new; start ${Object.keys(this.config.peers).join(', ')} with this release, or restart ${node} without the peers that never joined; if the founders have lost their disks, restore a backup`;
    if (this.#members.includes(node)) return undefined;
    return `${node} is not a member of its cluster; on a member, run "orrery member add ${node}" or "orrery member replace OLD ${node}"`;
  }

  #configured({ index, voters, outgoing, learners }: Configured): void {
    this.#voters = voters;
    this.#learners = learners;
    this.#members = [...new Set([...voters, ...outgoing, ...learners])].sort();
    const record: Recorded = { founders: this.#founders, members: this.#members, voters };
    replaceFile(join(this.config.dataDirectory, MEMBERS_FILE), `${JSON.stringify(record)}\n`);
    if (index > 0) this.log('info', 'members-changed', { voters, learners });
  }
}

type Configured = Readonly<Record<'voters' | 'outgoing' | 'learners', readonly string[]>> & { readonly index: number };

function readRecord(dataDirectory: string): Recorded | undefined {
  try {
    return JSON.parse(readFileSync(join(dataDirectory, MEMBERS_FILE), 'utf8')) as Recorded;
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw new NodeSetupError(
      `cannot read ${join(dataDirectory, MEMBERS_FILE)}: ${(error as Error).message}; remove it`,
    );
  }
}

/** An application with a `folder` has neither peers nor a fixed port, so it could never reach a majority. */
function requireReachable({ peers, listen, dataDirectory }: NodeConfig, voters: readonly string[]): void {
  if (voters.length <= 1 || listen.port !== 0 || Object.keys(peers).length > 0) return;
  throw new NodeSetupError(
    `${dataDirectory} belongs to a cluster of ${voters.join(', ')}, and cannot run alone; start those members, and connect with "url" instead of "folder"`,
  );
}

/** Throws if the list of founding members has changed. Nodes with different lists could elect two leaders. */
function checkFounders(before: readonly string[], now: readonly string[]): void {
  if (before.length === now.length && before.every((node) => now.includes(node))) return;
  throw new NodeSetupError(
    `members: this cluster was founded by ${before.join(', ')}, but the configuration lists ${now.join(', ')}; set "members: [${before.join(', ')}]", and use "orrery member" to change the membership`,
  );
}
