import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import type { ActorNode } from '../actor/actor-node.js';
import type { ActorSpec } from '../actor/actor.js';
import type { NodeId } from '../actor/address.js';
import type { DeadLetterReason } from '../actor/dead-letter.js';
import { deployedNode, type Deployment, type NodeEntrance } from '../actor/deployed-node.js';
import type { Envelope } from '../actor/envelope.js';
import type { ObservedRecord } from '../actor/observation.js';
import type { NodePorts, WorkPort, WorkResult } from '../ports.js';
import { createCalendar } from './calendar.js';
import { ClockWatch } from './clock-watch.js';
import { systemClock } from './clock.js';
import { DeadLetterNotices, type DeadLetterEvent } from './dead-letter-notices.js';
import { lockDirectory } from './directory-lock.js';
import { checkOwner, recordOwner } from './directory-owner.js';
import { openDirectoryDisk, type DirectoryDisk } from './disk.js';
import { CURRENT_FILE } from './journal/journal-files.js';
import { ObservationJournal } from './journal/journal-writer.js';
import { watchActors } from './leaks/find-leaks.js';
import { isHostableNodeId, LocalClients, type Answered, type LocalClient } from './local-clients.js';
import { seededStreams } from './randomness.js';
import { performance, setImmediate, setTimeout } from './real-time.js';
import { Recorder, type RecordingEnded, type RecordingOptions } from './recording/recorder.js';
import { NodeSetupError } from './setup-error.js';
import { FIRST_VERSION, StoredVersion } from './stored-version.js';
import { SystemTimers } from './timers.js';
import type { TransportCounters, TransportEvent } from './transport/events.js';
import type { Identity } from './transport/handshake.js';
import type { TransportLimits } from './transport/limits.js';
import type { Endpoint } from './transport/outgoing-link.js';
import type { TlsOptions } from './transport/security.js';
import { TcpTransport } from './transport/tcp-transport.js';
import { checkedResult, noWork } from './work-results.js';

/** Options for `startNode`. */
export interface NodeOptions {
  /** The node's id, unique in the cluster. It has up to 58 letters, digits, `.`, `_` or `-`. */
  readonly node: NodeId;
  /** The cluster's name. Nodes refuse connections from other clusters. */
  readonly cluster: string;
  /** The root actors, started in this order at every start. */
  readonly actors: readonly ActorSpec[];
  /** The host and port to listen on. Use port 0 to get a free port. */
  readonly listen: Endpoint;
  /** The address of every other node in the cluster, by node id. Connections from any other node are refused. */
  readonly peers: Readonly<Record<NodeId, Endpoint>>;
  /**
   * The directory for the write-ahead log, the observation journal and the lock. It is created if needed. Each node
   * needs its own.
   */
  readonly dataDirectory: string;
  /**
   * The durability of the journal, the file in which the node records its actors' observations. Default `synced`.
   *
   * With `synced`, outgoing messages and external operations wait until earlier observations are on disk, so the
   * journal contains everything that another process has seen. With `written`, nothing waits for a sync, and a machine
   * crash can lose the last few seconds. A process crash loses nothing in either mode.
   */
  readonly journal?: 'synced' | 'written';
  /** Observation types to omit from the journal. They are still passed to `observed`. */
  readonly notJournaled?: ReadonlySet<string>;
  /**
   * Whether messages between actors on this node are copied or shared. Default `copy`.
   *
   * `share` is faster. It is safe only if neither actors nor work handlers mutate values that they have sent, stored or
   * received. Use the simulator's `freezeMessages` option to check that.
   */
  readonly isolation?: 'copy' | 'share';
  /**
   * Records all the node's inputs, so that its behaviour can be replayed. Off by default.
   *
   * The files are in the `recording` folder of the data directory, and only their owner can read them. They contain
   * every message and all stored data, including secrets.
   */
  readonly recording?: RecordingOptions;
  /** Mutual TLS. Required if any address is not a loopback address, unless `allowPlaintext` is true. */
  readonly tls?: TlsOptions;
  /**
   * Allows connections between machines without TLS. Anyone on the network path can then read and forge messages.
   * Default false.
   */
  readonly allowPlaintext?: boolean;
  /**
   * The newest cluster version that the actors understand. Default 1. Every cluster starts at version 1, and
   * `RunningNode.raiseVersion` raises it.
   */
  readonly newestVersion?: number;
  /** Network limits and timeouts. Omitted fields come from `DEFAULT_LIMITS`. */
  readonly limits?: Partial<TransportLimits>;
  /**
   * Creates the executor that runs external operations (see `Context.startWork`). Without an executor, every such
   * operation fails immediately.
   */
  work?(host: WorkHost): WorkPort;
  /** Called with each observation after it has been written to the journal. */
  observed?(record: ObservedRecord): void;
  /**
   * Lets this node report a problem to its peers. Return a code of up to 64 lower-case letters and dashes, or '' if
   * there is no problem. The code is sent with every keep-alive. Peers get a `peer-condition` event when it changes.
   */
  condition?(): string;
  /**
   * Called when the wall clock has moved by more than 100 ms against the monotonic clock, as it does when the machine
   * wakes from sleep. The node checks once a second, and before each timer, work result and local client's message.
   */
  clockJumped?(): void;
  /** Called with connection changes, actor failures and other events, for logging. */
  event?(event: NodeEvent): void;
  /**
   * Called when the node cannot continue, such as after a disk failure, a damaged log or an escalated actor failure.
   * The node has stopped sending, and the process should exit.
   */
  halted?(reason: string): void;
}

/**
 * The argument of `NodeOptions.work`. Call `done` to report the result of an external operation (see
 * `Context.startWork`).
 */
export interface WorkHost {
  done(workId: number, result: WorkResult): void;
  /**
   * Returns the node's Lamport clock. Pass the value to the external operation, so that the operation's effects are
   * ordered after its start.
   */
  lamport(): number;
}

/** An event for the node's log, discriminated by `type`. */
export type NodeEvent =
  | TransportEvent
  | { readonly type: 'actor-failed'; readonly actor: string; readonly step: number; readonly error: unknown }
  | { readonly type: 'work-not-cancelled'; readonly workId: number; readonly error: unknown }
  | DeadLetterEvent
  | RecordingEnded
  | { readonly type: 'journal-repaired'; readonly tornBytes: number }
  /** The cluster version was raised. Peers with an older version are now rejected. */
  | { readonly type: 'version-raised'; readonly version: number };

/** A handle to a node that runs in this process, returned by `startNode`. */
export interface RunningNode {
  readonly node: NodeId;
  readonly incarnation: number;
  /** The port that the node listens on. */
  readonly port: number;
  /** The version that the whole cluster has reached, as far as this node knows. */
  readonly version: number;
  /** Counts of messages and bytes sent, received and dropped since the node started. */
  readonly transport: TransportCounters;
  /** The current peers. */
  readonly peers: NodeOptions['peers'];
  /**
   * Replaces the peers of the running node. Throws NodeSetupError, and changes nothing, if an address requires TLS but
   * TLS is not configured.
   */
  setPeers(peers: NodeOptions['peers']): void;
  /** Whether the connection to a peer is established. While there is no connection, messages to the peer are queued. */
  isConnectedTo(peer: NodeId): boolean;
  /** A peer's release of Orrery. Null before 0.4.0, and undefined until the peer is connected and has sent a keep-alive. */
  releaseOf?(peer: NodeId): string | null | undefined;
  /** Returns a copy of an actor's state, or undefined if the actor does not exist. */
  stateOf(actorPath: string): unknown;
  /**
   * Returns a copy of the part of an actor's state that `pick` selects. Use it if the state is too large to copy.
   * `pick` must not modify the state.
   */
  stateOf<State, Part>(actorPath: string, pick: (state: State) => Part): Part | undefined;
  /** The number of undeliverable messages since the node started. */
  readonly deadLetters: number;
  /** The number of undeliverable messages by reason. Reasons that never occurred are omitted. */
  readonly deadLetterCounts: ReadonlyMap<DeadLetterReason, number>;
  /**
   * Creates a client for talking to this node's actors. If you pass a `name`, actors can send messages to
   * `NODE.local/name` without being asked first. Messages sent before the client connects are lost.
   */
  connect(answered: Answered, name?: string): LocalClient;
  /**
   * Raises the cluster version. Call this once all nodes understand `version`.
   *
   * The change is permanent: this node, and every node that learns of the change, rejects peers that do not understand
   * the version. Does nothing if the version was already reached. Throws RangeError if `version` is greater than
   * `newestVersion`.
   */
  raiseVersion(version: number): void;
  /**
   * Replaces the certificates of the running node. If `ca` changes, all connections are re-established. Throws
   * NodeSetupError, and changes nothing, if the certificates are invalid or the node was started without TLS.
   */
  renewTls(tls: TlsOptions): void;
  /** Stops the actors, sends their final messages, and closes all files and connections. */
  stop(): Promise<void>;
}

/**
 * Starts a node that runs actors in real time, with a real disk and TCP. Resolves once the node has stored its new
 * incarnation number and is listening.
 *
 * Rejects if the data directory is in use, the log is damaged or the address is taken. All resources are released in
 * that case.
 */
export async function startNode(options: NodeOptions): Promise<RunningNode> {
  if (!isHostableNodeId(options.node)) {
    throw new NodeSetupError(
      `${JSON.stringify(options.node)} is not a node id: use up to 58 letters, digits, ".", "_" or "-"`,
    );
  }
  if (options.tls !== undefined) checkTls(options.tls);
  const releases: Release[] = [];
  let host: NodeHost | undefined;
  try {
    host = new NodeHost(options, releases);
    await host.open();
    return host;
  } catch (error) {
    await (host === undefined ? releaseAll(releases) : host.stop());
    throw error;
  }
}

function checkTls(tls: TlsOptions): void {
  try {
    createSecureContext({ ...tls });
  } catch (error) {
    throw new NodeSetupError(
      `tls: these cannot be used together: ${(error as Error).message}; tls needs three PEM strings: ca, cert, and the key that belongs to cert`,
    );
  }
}

/** Releases one resource of the node, such as a lock, a file or a port. */
type Release = () => void | Promise<void>;

/** Releases resources in reverse order of acquisition. */
async function releaseAll(releases: Release[]): Promise<void> {
  for (let release = releases.pop(); release !== undefined; release = releases.pop()) await release();
}

const STOP_GRACE_MS = 2000;
const STOP_POLL_MS = 5;
const OPENING_POLL_MS = 2;

class NodeHost implements RunningNode {
  readonly node: NodeId;
  readonly #actorNode: ActorNode;
  /** The actor node itself, or its recorder if recording is on. */
  readonly #entrance: NodeEntrance;
  readonly #timers: SystemTimers;
  readonly #journal: ObservationJournal;
  readonly #transport: TcpTransport;
  readonly #clients: LocalClients;
  #clockWatch: ClockWatch | undefined;
  readonly #disk: DirectoryDisk;
  readonly #storedVersion: StoredVersion;
  #haltedBecause: string | undefined;
  #stopping: Promise<void> | undefined;
  #isStopping = false;
  /**
   * Set when the node closes its disk during shutdown. After that, failures of the write-ahead log are expected and
   * must not be reported through `halted`. When the node restarts, it recovers from the data on disk.
   */
  #isDiskClosed = false;

  constructor(
    private readonly options: NodeOptions,
    private readonly releases: Release[],
  ) {
    this.node = options.node;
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
    this.#storedVersion = new StoredVersion(options.dataDirectory, options.newestVersion ?? FIRST_VERSION);
    this.#journal = this.#openJournal(calendar.zoneDataVersion);
    this.#disk = openDirectoryDisk(join(options.dataDirectory, 'log'));
    // The disk's last callbacks may still send messages and emit observations, so the journal and the transport are
    // closed after the disk.
    releases.push(() => {
      this.#isDiskClosed = true;
      return this.#disk.close();
    });
    this.#timers = new SystemTimers(clock, (token) => this.#afterClockCheck().timerFired(token));
    this.#clients = new LocalClients(options.node, (envelope) => this.#afterClockCheck().receive(envelope));
    const notices = new DeadLetterNotices((event) => options.event?.(event));
    const ports: NodePorts = {
      clock,
      timers: this.#timers,
      network: { send: (envelope) => this.#send(envelope) },
      disk: this.#disk,
      work: this.#makeWork(),
      calendar,
      random,
      observe: (record) => this.#journal.record(record),
      diagnose: (failure) => options.event?.({ type: 'actor-failed', ...failure }),
      deadLetter: (letter) => {
        // Actors stop one after another, so dead letters between them are expected during shutdown.
        if (!this.#isStopping) notices.note(letter);
        this.#clients.returnToSender(letter);
      },
      halted: (reason) => this.#halt(reason),
    };
    [this.#actorNode, this.#entrance] = this.#deploy(ports);
    if (options.clockJumped !== undefined) this.#clockWatch = new ClockWatch(clock, () => options.clockJumped?.());
    releases.push(() => this.#clockWatch?.close());
  }

  #afterClockCheck(): NodeEntrance {
    this.#clockWatch?.check();
    return this.#entrance;
  }

  #deploy(ports: NodePorts): readonly [ActorNode, NodeEntrance] {
    const { options, releases } = this;
    const watched = watchActors();
    const deployment: Deployment = {
      node: options.node,
      actors: options.actors,
      ports,
      isolation: options.isolation ?? 'copy',
      stepsBefore: this.#journal.tail.step,
      lamport: this.#journal.tail.lamport,
      findLoss: (incarnation) => this.#findLoss(incarnation),
      making: watched?.making,
    };
    const recorder = options.recording && new Recorder(deployment, options.recording, options);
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
    if (tornBytes > 0) this.options.event?.({ type: 'journal-repaired', tornBytes });
    this.#entrance.start();
    while (this.#actorNode.status === 'opening') await sleep(OPENING_POLL_MS);
    this.#throwIfHalted();
    await this.#transport.open();
    this.#throwIfHalted();
  }

  get peers(): NodeOptions['peers'] {
    return this.#transport.peers;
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

  connect(answered: Answered, name?: string): LocalClient {
    return this.#clients.connect(answered, name);
  }

  raiseVersion(version: number): void {
    if (!this.#storedVersion.raise(version)) return;
    this.options.event?.({ type: 'version-raised', version });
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
    this.#entrance.stop();
    this.#timers.cancelAll();
    const untilMs = performance.now() + STOP_GRACE_MS;
    while (this.#actorNode.heldOutputs > 0 && performance.now() < untilMs) await sleep(STOP_POLL_MS);
    await releaseAll(this.releases);
  }

  /**
   * Sends a message once all earlier observations are in the journal. The `ActorNode` has already delayed the message
   * until the writes that it depends on were durable.
   */
  #send(envelope: Envelope): void {
    this.#journal.afterDurable(() => {
      if (!this.#clients.take(envelope)) this.#transport.send(envelope);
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
   * Throws NodeSetupError if the journal was written by a node with another id. This protects data directories from
   * older releases, which have no `owner.json`.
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
      received: (envelope) => this.#entrance.receive(envelope),
      event: (event) => this.options.event?.(event),
    });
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
      get acceptsSchema() {
        return { from: stored().current, to: stored().newest };
      },
      heardSchema: (version) => this.raiseVersion(version),
      condition: () => this.options.condition?.() ?? '',
    };
  }

  /**
   * Wraps the executor of `startWork` operations. If the executor throws, only that operation fails, and the node keeps
   * running.
   */
  #makeWork(): WorkPort {
    const done = (workId: number, result: WorkResult): void =>
      this.#afterClockCheck().workDone(workId, checkedResult(result));
    const work = this.options.work?.({ done, lamport: () => this.#actorNode.lamport }) ?? noWork(done);
    const cancelled = new Set<number>();
    const start: WorkPort['start'] = (workId, kind, input) => {
      try {
        work.start(workId, kind, input);
      } catch (error) {
        const reason = `the work could not be started: ${String(error)}`;
        setImmediate(done, workId, { ok: false, error: reason, mayHaveHappened: true });
      }
    };
    const end = (how: 'cancel' | 'abort', workId: number): void => {
      try {
        work[how]?.(workId);
      } catch (error) {
        this.options.event?.({ type: 'work-not-cancelled', workId, error });
      }
    };
    return {
      start: (workId, kind, input) =>
        this.#journal.afterDurable(() => {
          if (!cancelled.delete(workId)) start(workId, kind, input);
        }),
      cancel: (workId) => {
        cancelled.add(workId);
        this.#journal.afterDurable(() => {
          if (cancelled.delete(workId)) end('cancel', workId);
        });
      },
      abort: (workId) => this.#journal.afterDurable(() => end('abort', workId)),
    };
  }

  #halt(reason: string): void {
    if (this.#haltedBecause !== undefined || this.#isDiskClosed) return;
    this.#haltedBecause = reason;
    this.#journal.flush();
    this.#timers.cancelAll();
    void this.#transport.close(0);
    this.options.halted?.(reason);
  }

  #throwIfHalted(): void {
    if (this.#haltedBecause === undefined) return;
    throw new NodeSetupError(`data directory ${this.options.dataDirectory}: ${this.#haltedBecause}`);
  }
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
