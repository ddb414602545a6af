import type { RunningNode } from '../../runtime/node/index.js';
import { clearTimeout, setTimeout } from '../../runtime/node/real-time.js';
import { attachArchive, type ArchiveRecord, type ArchiveStall, type NodeArchive } from '../client/node-archive.js';
import type { NodeConfig } from '../config/config.js';
import { membersOf } from '../config/topology.js';
import type { NodePart } from '../lifecycle/node-part.js';
import type { Log } from '../log/log.js';
import { inNodeContext } from '../process/async-context.js';
import type { MemberArchive } from './member-archive.js';
import { GAPS_REQUEST, JOURNAL_REQUEST, LOGS_REQUEST, Peers, RUNS_REQUEST } from './peers.js';
import { relayActor } from './relay.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { schedulerObservation } from '../../scheduler/observations.js';

/** The archive opens this long after the node, unless it is needed sooner. A short script never starts its thread. */
const OPEN_AFTER_MS = 2_000;

/** A member's archive of finished runs. Its code is loaded on first use, so the node's start does not wait for it. */
export class ArchivePart implements NodePart, NodeArchive {
  readonly actors = [relayActor];
  readonly observedTypes = ['retention-waits'];
  readonly peers: Peers;
  /** Whether all members use the same database. */
  readonly isShared: boolean;
  #node: RunningNode | undefined;
  #loaded: Promise<MemberArchive> | undefined;
  #archive: MemberArchive | undefined;
  #openTimer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(
    private readonly config: NodeConfig,
    readonly log: Log,
  ) {
    const members = membersOf(config);
    this.peers = new Peers(config.stores.filter((store) => !members.includes(store)));
    this.isShared = config.archive?.url !== undefined;
    this.peers.serve(GAPS_REQUEST, () => this.#use((archive) => archive.gapsForPeer()));
    for (const name of [RUNS_REQUEST, LOGS_REQUEST, JOURNAL_REQUEST])
      this.peers.serve(name, (body) => this.#use((archive) => archive.readForPeer(name, body)));
  }

  readonly search: NodeArchive['search'] = (query) => this.#use((archive) => archive.search(query));
  readonly find: NodeArchive['find'] = (id) => this.#use((archive) => archive.find(id));
  readonly series: NodeArchive['series'] = (query) => this.#use((archive) => archive.series(query));
  readonly taskStats: NodeArchive['taskStats'] = (query) => this.#use((archive) => archive.taskStats(query));
  readonly lastSuccesses: NodeArchive['lastSuccesses'] = (limit) => this.#use(({ ask }) => ask('lastSuccesses', limit));
  readonly readJournal: NodeArchive['readJournal'] = (id, from) => this.#use(({ ask }) => ask('readJournal', id, from));
  readonly appendLogs: NodeArchive['appendLogs'] = (chunks) => this.#use((archive) => archive.appendLogs(chunks));
  readonly listLogs: NodeArchive['listLogs'] = (id) => this.#use(({ ask }) => ask('listLogs', id));
  readonly readLogs: NodeArchive['readLogs'] = (query) => this.#use(({ ask }) => ask('readLogs', query));
  readonly gaps: NodeArchive['gaps'] = () => this.#use(async ({ ask }) => (await ask('coverage')).gaps);

  /** Whether the archive is turned off, or has failed to load. */
  get isAbsent(): boolean {
    return this.#archive?.isAbsent ?? this.config.archive?.enabled === false;
  }

  get stall(): ArchiveStall | undefined {
    return this.#archive?.stall;
  }

  async *backupRecords(): AsyncGenerator<ArchiveRecord> {
    yield* await this.#use((archive) => archive.backupRecords());
  }

  started(node: RunningNode): void {
    this.#node = node;
    this.peers.start(node);
    attachArchive(node, this);
    this.#openTimer = setTimeout(() => void this.#use((archive) => archive.open()), OPEN_AFTER_MS).unref();
  }

  /** Retention is about to delete runs from the store, and lets this archive read them first. */
  observed(record: ObservedRecord): void {
    const revision = schedulerObservation(record, 'retention-waits')?.revision;
    if (this.#node !== undefined) void this.#use((archive) => archive.releaseRetention(revision));
  }

  async close(): Promise<void> {
    clearTimeout(this.#openTimer);
    this.#isClosed = true;
    await (await this.#loaded)?.close();
    this.peers.close();
  }

  async stopped(): Promise<void> {
    await (await this.#loaded)?.closeThread();
  }

  /** The archive's timers and thread outlive the caller, so they must not inherit its async context. */
  #use<T>(work: (archive: MemberArchive) => T | Promise<T>): Promise<T> {
    return inNodeContext(undefined, () => (this.#loaded ??= this.#load()).then(work));
  }

  async #load(): Promise<MemberArchive> {
    const { MemberArchive } = await import('./member-archive.js');
    const archive = new MemberArchive(this.#node!, this.config, this.peers, this.log);
    // A request that arrives during the shutdown must not start the thread.
    if (this.#isClosed) await archive.close().then(() => archive.closeThread());
    return (this.#archive = archive);
  }
}
