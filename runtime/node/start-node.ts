import { setMaxListeners } from 'node:events';
import { join } from 'node:path';
import { deployedActors } from '../actor/actor.js';
import type { ActorNode } from '../actor/actor-node.js';
import type { NodeId } from '../actor/address.js';
import type { DeadLetterReason } from '../actor/dead-letter.js';
import { deployedNode, type Deployment, type NodeEntrance } from '../actor/deployed-node.js';
import type { Envelope } from '../actor/envelope.js';
import type { ObservedRecord } from '../actor/observation.js';
import type { NodePorts } from '../ports.js';
import { messageOfThrown, type Message } from '../schema/data.js';
import { createCalendar } from './calendar.js';
import { ClockWatch } from './clock-watch.js';
import { systemClock } from './clock.js';
import { DeadLetterNotices } from './dead-letter-notices.js';
import { printEvent, reportHalt } from './default-log.js';
import { lockDirectory } from './directory/lock.js';
import { checkOwner, recordOwner } from './directory/owner.js';
import { explainFullDisk } from './directory/space.js';
import { openDirectoryDisk, type DirectoryDisk } from './disk.js';
import { CURRENT_FILE } from './journal/journal-files.js';
import { ObservationJournal } from './journal/journal-writer.js';
import { leakSearch } from './leaks/search.js';
import {
  isHostableNodeId,
  LocalClients,
  type Answered,
  type ClientMessage,
  type LocalClient,
} from './local-clients.js';
import type { NodeEvent, NodeOptions, StartOptions } from './node-options.js';
import { PendingAsks } from './pending-asks.js';
import { seededStreams } from './randomness.js';
import { performance, queueMicrotask, setTimeout, waitUntil } from './real-time.js';
import type { Recorder } from './recording/recorder.js';
import { RequestError, type RequestOptions } from './request-error.js';
import { STOP_GRACE_MS, type RunningNode } from './running-node.js';
import { NodeSetupError } from './setup-error.js';
import { FIRST_VERSION, StoredVersion } from './stored-version.js';
import { SystemTimers } from './timers.js';
import type { TransportCounters, TransportEvent } from './transport/events.js';
import type { Identity } from './transport/handshake.js';
import { deployedHostOf, type PeerTable, type WithPeerTable } from './transport/peer-table.js';
import { checkTls, type TlsOptions } from './transport/security.js';
import { TcpTransport } from './transport/tcp-transport.js';
import { workPort } from './work.js';

/**
 * Starts a node that runs actors in real time, with a real disk and TCP. Resolves once the node has stored its new
 * incarnation number and is listening.
 *
 * Rejects if the data directory is in use, the log is damaged or the address is taken. All resources are released in
 * that case.
 */
export async function startNode(options: StartOptions): Promise<RunningNode> {
  if (!isHostableNodeId(options.node)) {
    throw new NodeSetupError(
      `${JSON.stringify(options.node)} is not a node id: use up to 58 letters, digits, ".", "_" or "-"`,
    );
  }
  if (options.tls !== undefined) checkTls(options.tls);
  const recording = options.recording && (await import('./recording/recorder.js'));
  const releases: Release[] = [];
  let host: NodeHost | undefined;
  try {
    host = new NodeHost(options, releases, recording?.Recorder);
    await host.open();
    return host;
  } catch (error) {
    await (host === undefined ? releaseAll(releases) : host.stop());
    throw explainFullDisk(error, options.dataDirectory);
  }
}

/** Releases one resource of the node, such as a lock, a file or a port. */
type Release = () => void | Promise<void>;

/** Releases resources in reverse order of acquisition. */
async function releaseAll(releases: Release[]): Promise<void> {
  for (let release = releases.pop(); release !== undefined; release = releases.pop()) await release();
}

const STOP_POLL_MS = 5;

class NodeHost implements RunningNode, WithPeerTable {
  readonly node: NodeId;
  readonly #actorNode: ActorNode;
  /** The actor node itself, or its recorder if recording is on. */
  readonly #entrance: NodeEntrance;
  readonly #timers: SystemTimers;
  readonly #journal: ObservationJournal;
  readonly #transport: TcpTransport;
  readonly #clients: LocalClients;
  readonly #asks: PendingAsks;
  readonly #ended = new AbortController();
  readonly signal = this.#ended.signal;
  #isOpen = false;
  /** The error of an actor that has just failed, in case the node halts because of it. */
  #causeOfHalt = '';
  #clockWatch: ClockWatch | undefined;
  readonly #disk: DirectoryDisk;
  readonly #storedVersion: StoredVersion;
  #haltedBecause: string | undefined;
  /** A peer that has refused this node's incarnation as stale. */
  #knowsEarlierDisk: NodeId | undefined;
  #stopping: Promise<void> | undefined;
  #isStopping = false;
  /**
   * Set when the node closes its disk during shutdown. After that, failures of the write-ahead log are expected and
   * must not be reported through `halted`. When the node restarts, it recovers from the data on disk.
   */
  #isDiskClosed = false;

  constructor(
    private readonly options: StartOptions,
    private readonly releases: Release[],
    private readonly recorderClass: typeof Recorder | undefined,
  ) {
    this.node = options.node;
    // Every request in flight may listen to the signal.
    setMaxListeners(0, this.signal);
    const clock = systemClock();
    const random = seededStreams();
    const calendar = createCalendar();
    this.#transport = this.#makeTransport(random('transport'));
    releases.push(
      lockDirectory(options.dataDirectory, (reason) => {
        void this.#disk.close();
        this.#halt(reason);
      }),
    );
    releases.push(() => this.#transport.close());
    const { oldestVersion = FIRST_VERSION, newestVersion = oldestVersion } = options;
    this.#storedVersion = new StoredVersion(options.dataDirectory, oldestVersion, newestVersion);
    this.#journal = this.#openJournal(calendar.zoneDataVersion);
    this.#disk = openDirectoryDisk(join(options.dataDirectory, 'log'));
    // The disk's last callbacks may still send messages and emit observations, so the journal and the transport are
    // closed after the disk.
    releases.push(() => {
      this.#isDiskClosed = true;
      return this.#disk.close();
    });
    this.#timers = new SystemTimers(clock, (token) => this.#afterClockCheck().timerFired(token));
    this.#clients = new LocalClients(
      options.node,
      (envelope) => this.#afterClockCheck().receive(envelope),
      options.isolation ?? 'copy',
    );
    this.#asks = this.#makeAsks();
    const notices = new DeadLetterNotices((event) => this.#report(event));
    const ports: NodePorts = {
      clock,
      timers: this.#timers,
      network: { send: (envelope) => this.#send(envelope) },
      disk: this.#disk,
      work: workPort(options, {
        signal: this.signal,
        done: (workId, result) => this.#afterClockCheck().workDone(workId, result),
        lamport: () => this.#actorNode.lamport,
        afterJournal: (callback) => this.#journal.afterDurable(callback),
        event: (event) => this.#report(event),
      }),
      calendar,
      random,
      observe: (record) => this.#observed(record),
      diagnose: (failure) => this.#failed(failure),
      warn: (warning) => this.#report({ type: 'actor-warning', ...warning }),
      deadLetter: (letter) => {
        // Actors stop one after another, so dead letters between them are expected during shutdown.
        if (!this.#isStopping) notices.note(letter);
        this.#clients.returnToSender(letter);
        this.#asks.returnToSender(letter);
      },
      halted: (reason) => this.#halt(`${reason}${this.#causeOfHalt}`),
    };
    [this.#actorNode, this.#entrance] = this.#deploy(ports);
    if (options.clockJumped !== undefined) this.#clockWatch = new ClockWatch(clock, () => options.clockJumped?.());
    releases.push(() => this.#clockWatch?.close());
  }

  #makeAsks(): PendingAsks {
    return new PendingAsks({
      node: this.node,
      incarnation: () => this.#actorNode.incarnation,
      lamport: () => this.#actorNode.lamport,
      receive: (envelope) => this.#afterClockCheck().receive(envelope),
      send: (envelope) => this.#transport.send(envelope),
    });
  }

  #failed(failure: { readonly actor: string; readonly step: number; readonly error: unknown }): void {
    this.#causeOfHalt = ` (${messageOfThrown(failure.error)})`;
    queueMicrotask(() => (this.#causeOfHalt = ''));
    this.#report({ type: 'actor-failed', ...failure });
  }

  #observed(record: ObservedRecord): void {
    this.#journal.record(record);
    if (!this.peerTable.learn(record, (event) => this.#report(event))) return;
    this.#transport.followPeerTable();
    this.#haltIfReplaced();
  }

  #report(event: NodeEvent): void {
    if (this.options.event === undefined) printEvent(this.node, event);
    else this.options.event(event);
  }

  #afterClockCheck(): NodeEntrance {
    this.#clockWatch?.check();
    return this.#entrance;
  }

  #deploy(ports: NodePorts): readonly [ActorNode, NodeEntrance] {
    const { options, releases } = this;
    const watched = leakSearch.getStore()?.();
    const deployment: Deployment = {
      node: options.node,
      actors: deployedActors(options.actors, deployedHostOf(options)),
      ports,
      isolation: options.isolation ?? 'copy',
      stepsBefore: this.#journal.tail.step,
      lamport: this.#journal.tail.lamport,
      idTag: `.${ports.random('id-tag').uint32().toString(36)}`,
      findLoss: (incarnation) => this.#findLoss(incarnation),
      making: watched?.making,
    };
    const { cluster, dataDirectory, recording } = options;
    const event = (ended: NodeEvent): void => this.#report(ended);
    const recorder = recording && new this.recorderClass!(deployment, recording, { cluster, dataDirectory, event });
    // Close the recorder last, because the disk and the network keep delivering inputs until they are closed.
    if (recorder !== undefined) releases.unshift(() => recorder.close());
    const actorNode = recorder?.actorNode ?? deployedNode(deployment);
    if (watched !== undefined) watched.node = actorNode;
    return [actorNode, recorder ?? actorNode];
  }

  get incarnation(): number {
    return this.#actorNode.incarnation;
  }
  get port(): number {
    return this.#transport.port;
  }
  get version(): number {
    return this.#storedVersion.current;
  }
  get transport(): TransportCounters {
    return this.#transport.counters;
  }
  get deadLetters(): number {
    return this.#actorNode.deadLetters;
  }
  get deadLetterCounts(): ReadonlyMap<DeadLetterReason, number> {
    return new Map(this.#actorNode.deadLetterCounts);
  }

  async open(): Promise<void> {
    const { tornBytes } = this.#journal.tail;
    if (tornBytes > 0) this.#report({ type: 'journal-repaired', tornBytes });
    this.#entrance.start();
    await waitUntil(() => this.#actorNode.status !== 'opening');
    this.#throwIfHalted();
    await this.#transport.open();
    this.#throwIfHalted();
    this.#isOpen = true;
  }

  get peers(): NodeOptions['peers'] {
    return this.#transport.peers;
  }

  get peerTable(): PeerTable {
    return this.#transport.peerTable;
  }

  setPeers(peers: NodeOptions['peers']): void {
    this.#transport.setPeers(peers);
  }

  releaseOf(peer: NodeId): string | null | undefined {
    return this.#transport.releaseOf(peer);
  }

  isConnectedTo(peer: NodeId): boolean {
    return this.#transport.isConnectedTo(peer);
  }

  stateOf<State, Part>(actorPath: string, pick?: (state: State) => Part): Part | undefined {
    const state = this.#actorNode.stateOf(actorPath);
    return structuredClone(state === undefined || pick === undefined ? (state as Part) : pick(state as State));
  }

  ask(to: string, message: Message, options?: RequestOptions): Promise<ClientMessage> {
    return this.#asks.ask(to, message, options);
  }

  connect(answered: Answered, name?: string): LocalClient {
    return this.#clients.connect(answered, name);
  }

  raiseVersion(version: number): void {
    if (!this.#storedVersion.raise(version)) return;
    this.#report({ type: 'version-raised', version });
    this.#transport.renewOutdated();
  }

  renewTls(tls: TlsOptions): void {
    checkTls(tls);
    this.#transport.renewTls(tls);
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    this.#isStopping = true;
    this.#end(`node ${this.node} has stopped`);
    this.#entrance.stop();
    this.#timers.cancelAll();
    const untilMs = performance.now() + STOP_GRACE_MS;
    while (this.#actorNode.heldOutputs > 0 && performance.now() < untilMs) await sleep(STOP_POLL_MS);
    await releaseAll(this.releases).finally(() => this.#asks.failPending());
  }

  #end(reason: string): void {
    this.#asks.close(reason);
    this.#ended.abort(new RequestError('stopped', reason, true));
  }

  /**
   * Sends a message once all earlier observations are in the journal. The `ActorNode` has already delayed the message
   * until the writes that it depends on were durable.
   */
  #send(envelope: Envelope): void {
    this.#journal.afterDurable(() => {
      if (!this.#asks.take(envelope) && !this.#clients.take(envelope)) this.#transport.send(envelope);
    });
  }

  #openJournal(zoneDataVersion: string): ObservationJournal {
    const { node, cluster, dataDirectory: directory, journal: durability, observed } = this.options;
    const owner = { cluster, node };
    checkOwner(directory, owner);
    const journal = new ObservationJournal({
      directory,
      node,
      zoneDataVersion,
      leftOut: this.options.notJournaled,
      isSynced: durability !== 'written',
      ...(observed === undefined ? {} : { written: (record) => observed.call(this.options, record) }),
      failed: (reason) => this.#halt(reason),
    });
    this.releases.push(() => journal.close());
    this.#checkWriter(journal);
    recordOwner(directory, owner);
    return journal;
  }

  /**
   * Throws NodeSetupError if the journal was written by a node with another id. This protects data directories
   * that have no `owner.json`.
   */
  #checkWriter({ tail }: ObservationJournal): void {
    const { node, dataDirectory } = this.options;
    if (tail.node === undefined || tail.node === node) return;
    throw new NodeSetupError(
      `data directory ${dataDirectory} belongs to node ${tail.node}, which wrote ${CURRENT_FILE}, and this is node ${node}; give this node a data directory of its own`,
    );
  }

  /**
   * Returns an error message if the write-ahead log was deleted or restored from an old backup. `incarnation` is the
   * number of node starts according to that log. The node records each start in the log first, and then in the
   * observation journal. If the journal shows more starts, the log has lost data.
   */
  #findLoss(incarnation: number): string | undefined {
    const { tail } = this.#journal;
    const observed = tail.incarnation > 0 || tail.tornBytes === 0 ? tail.incarnation : 1;
    if (incarnation >= observed) return undefined;
    const found = incarnation === 0 ? 'is missing or empty' : `ends with incarnation ${incarnation}`;
    return (
      `the write-ahead log (log/wal-*.log) ${found}, but ${CURRENT_FILE} shows incarnation ${observed}: the node has lost stored data, ` +
      `and starting it could break guarantees that other nodes rely on. Put back the newest "log" directory. If there is none, remove this node from the ` +
      `cluster and start a new one with a new id and data directory`
    );
  }

  #makeTransport(random: ReturnType<ReturnType<typeof seededStreams>>): TcpTransport {
    const { listen, peers, tls, allowPlaintext, limits } = this.options;
    return new TcpTransport({
      identity: this.#identity(),
      listen,
      peers,
      ...(tls === undefined ? {} : { tls }),
      ...(allowPlaintext === undefined ? {} : { allowPlaintext }),
      ...(limits === undefined ? {} : { limits }),
      random,
      received: (envelope) => void (this.#asks.take(envelope) || this.#entrance.receive(envelope)),
      event: (event) => this.#transportEvent(event),
    });
  }

  #transportEvent(event: TransportEvent): void {
    this.#report(event);
    if (event.type !== 'refused-by-peer' || event.code !== 'stale-incarnation') return;
    this.#knowsEarlierDisk = event.peer;
    this.#haltIfReplaced();
  }

  /** An actor that listens for signs of a lost disk cannot ask a peer that refuses the node because of that loss. */
  #haltIfReplaced(): void {
    if (this.#knowsEarlierDisk === undefined || !this.peerTable.hearsStrangers) return;
    const loss = `its disk was empty, but ${this.#knowsEarlierDisk} knows an earlier incarnation`;
    this.#halt(`${this.node} has lost data: ${loss}; put back its data directory, or give it a new id`);
  }

  #identity(): Identity {
    const { node, cluster } = this.options;
    const stored = (): StoredVersion => this.#storedVersion;
    return {
      cluster,
      node,
      incarnation: () => this.#actorNode.incarnation,
      get schemaVersion() {
        return stored().current;
      },
      get storedSchema() {
        return stored().belowOldest;
      },
      get acceptsSchema() {
        return { from: stored().current, to: stored().newest };
      },
      heardSchema: (version) => {
        if (version > stored().current) this.raiseVersion(version);
      },
      condition: (peer) => this.options.condition?.(peer) ?? '',
    };
  }

  #halt(reason: string): void {
    if (this.#haltedBecause !== undefined || this.#isDiskClosed) return;
    this.#haltedBecause = reason;
    this.#journal.flush();
    this.#timers.cancelAll();
    void this.#transport.close(0);
    this.#end(`node ${this.node} has halted: ${reason}`);
    this.#asks.failPending();
    if (this.options.halted !== undefined) this.options.halted(reason);
    // Until the node is open, `startNode` rejects with the reason.
    else if (this.#isOpen) reportHalt(this.node, reason);
  }

  #throwIfHalted(): void {
    if (this.#haltedBecause === undefined) return;
    throw new NodeSetupError(`data directory ${this.options.dataDirectory}: ${this.#haltedBecause}`);
  }
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
