import { setMaxListeners } from 'node:events';
import { resolve } from 'node:path';
import { deployedActors } from '../../../runtime/actor/actor.js';
import type { ActorNode } from '../../../runtime/actor/actor-node.js';
import { nodeOf, type NodeId } from '../../../runtime/actor/address.js';
import type { DeadLetterReason } from '../../../runtime/actor/dead-letter.js';
import type { Envelope } from '../../../runtime/actor/envelope.js';
import { ClockWatch } from '../../../runtime/node/clock-watch.js';
import { printEvent, reportHalt } from '../../../runtime/node/default-log.js';
import {
  LocalClients,
  type Answered,
  type ClientMessage,
  type LocalClient,
} from '../../../runtime/node/local-clients.js';
import type { NodeEvent, NodeOptions, StartOptions } from '../../../runtime/node/node-options.js';
import { PendingAsks } from '../../../runtime/node/pending-asks.js';
import { waitUntil } from '../../../runtime/node/real-time.js';
import { RequestError, type RequestOptions } from '../../../runtime/node/request-error.js';
import { STOP_GRACE_MS, type RunningNode } from '../../../runtime/node/running-node.js';
import { listenError, NodeSetupError, noTlsError } from '../../../runtime/node/setup-error.js';
import { FIRST_VERSION } from '../../../runtime/node/stored-version.js';
import type { DropReason } from '../../../runtime/node/transport/events.js';
import { RELEASE } from '../../../runtime/node/transport/handshake.js';
import { DEFAULT_LIMITS } from '../../../runtime/node/transport/limits.js';
import { deployedHostOf, PeerTable, type WithPeerTable } from '../../../runtime/node/transport/peer-table.js';
import { checkTls, type TlsOptions } from '../../../runtime/node/transport/security.js';
import { workPort } from '../../../runtime/node/work.js';
import { copyIfPlain, NOT_PLAIN, type Message } from '../../../runtime/schema/data.js';
import { FrameLimit } from '../../network/frame-limit.js';
import type { Handle } from '../event-loop.js';
import { onHost, runningProcess } from '../globals.js';
import { Network, type Binding } from '../net/network.js';
import { PROCESS_ACTOR } from '../../process-nodes.js';
import type { Process } from '../process.js';
import { GuestHistory, type GuestListener, type Guests } from './guests.js';

/** The time that a node takes to open or close its log and its port. */
const IO_US = 1000;
/** The port of a node that asks for a free one. */
const FREE_PORT = 49_152;
const NO_CONNECTIONS = 'the simulator passes messages between actors without connections';

/** The `startNode` of a simulated process. The simulator's kernel runs the actors, and has their log and network. */
export async function startKernelNode(process: Process, guests: Guests, options: StartOptions): Promise<RunningNode> {
  refuseUnsupported(process, options);
  const { tls } = options;
  if (tls !== undefined) onHost(() => checkTls(tls));
  const node = new KernelNode(process, guests, options);
  await node.open();
  return node;
}

function refuseUnsupported(process: Process, options: StartOptions): void {
  const { node } = process.system.host;
  const history = process.system.device(GuestHistory);
  const dataDirectory = resolve(process.cwd, options.dataDirectory);
  const refuse = (what: string, remedy: string): never => process.refuse(what, remedy, false);
  if (runningProcess() !== process) refuse('startNode() in a worker thread', 'call it in the main thread');
  if (history.hasGuests) refuse('a second startNode() in one process', 'give each node a server of its own');
  if (options.node !== node)
    refuse(
      `startNode() with the id ${JSON.stringify(options.node)} on the simulated node ${node}`,
      'give both the same name, for example with `node: os.hostname()`',
    );
  if (dataDirectory !== (history.dataDirectory ??= dataDirectory))
    refuse('startNode() with another dataDirectory after a restart', 'use the same directory at every start');
  if (options.actors.some(({ name }) => name === PROCESS_ACTOR))
    refuse(`an actor named "${PROCESS_ACTOR}"`, 'the simulator uses that name, so choose another');
  if (options.condition !== undefined) refuse('the option condition of startNode()', NO_CONNECTIONS);
}

class KernelNode implements RunningNode, WithPeerTable {
  readonly node: NodeId;
  readonly version: number;
  readonly #ended = new AbortController();
  readonly signal = this.#ended.signal;
  readonly #actors: ActorNode;
  readonly #clients: LocalClients;
  readonly #asks: PendingAsks;
  readonly #frameLimit: FrameLimit;
  /** Set while the node has its port. */
  #binding: Binding | undefined;
  /** Keeps the process running, as the listening socket of a real node does. */
  #handle: Handle | undefined;
  readonly #clockWatch: ClockWatch | undefined;
  readonly peerTable: PeerTable;
  #isOpen = false;
  #haltedBecause: string | undefined;
  #stopping: Promise<void> | undefined;

  constructor(
    private readonly process: Process,
    private readonly guests: Guests,
    private readonly options: StartOptions,
  ) {
    this.node = options.node;
    this.#frameLimit = new FrameLimit(options.limits?.maxFrameBytes ?? DEFAULT_LIMITS.maxFrameBytes);
    this.version = options.oldestVersion ?? FIRST_VERSION;
    // Every request in flight may listen to the signal.
    setMaxListeners(0, this.signal);
    this.peerTable = new PeerTable(this.node, options);
    this.setPeers(options.peers);
    this.#actors = process.system.host.actors();
    const clock = { wallUs: () => process.wallUs(), monotonicUs: () => process.uptimeUs() };
    this.#clockWatch = options.clockJumped && new ClockWatch(clock, () => options.clockJumped?.());
    const receive = (envelope: Envelope): void => {
      this.#clockWatch?.check();
      guests.send(envelope);
    };
    this.#clients = new LocalClients(this.node, receive, 'copy');
    this.#asks = new PendingAsks({
      node: this.node,
      incarnation: () => this.incarnation,
      lamport: () => this.#actors.lamport,
      receive,
      send: (envelope) => this.#sendToPeer(envelope),
    });
  }

  async open(): Promise<void> {
    this.#bind();
    this.#handle = this.process.loop.openHandle();
    this.guests.peers.table = this.peerTable;
    this.guests.peers.identity = { ...this.options, port: this.port };
    // Copies would hide a change to a value that has been sent, which `share` does not allow.
    if (this.options.isolation === 'share') this.#actors.isolation = 'freeze';
    this.guests.start(
      this.process,
      deployedActors(this.options.actors, deployedHostOf(this.options)),
      this.#listener(),
    );
    await this.#afterIo('the node has started');
    if (this.#haltedBecause !== undefined)
      throw new NodeSetupError(`data directory ${this.options.dataDirectory}: ${this.#haltedBecause}`);
    this.#isOpen = true;
  }

  /** Takes the node's port, so that a server of the process cannot have it too. */
  #bind(): void {
    const { host, port } = this.options.listen;
    const binding = { address: host === 'localhost' ? '127.0.0.1' : host, port: port || FREE_PORT, isV6Only: false };
    if (!this.process.system.device(Network).reserve(binding)) {
      const message = `listen EADDRINUSE: address already in use ${host}:${port}`;
      throw listenError({ host, port }, { name: 'Error', code: 'EADDRINUSE', message });
    }
    this.#binding = binding;
  }

  get port(): number {
    return this.#binding?.port ?? 0;
  }
  get incarnation(): number {
    return this.#actors.incarnation;
  }
  get deadLetters(): number {
    return this.#actors.deadLetters;
  }
  get deadLetterCounts(): ReadonlyMap<DeadLetterReason, number> {
    return new Map(this.#actors.deadLetterCounts);
  }
  get transport(): never {
    return this.process.refuse('node.transport', NO_CONNECTIONS, false);
  }
  get peers(): NodeOptions['peers'] {
    const preferred = [...this.peerTable.endpoints].map(([peer, [endpoint]]) => [peer, endpoint]);
    return structuredClone(Object.fromEntries(preferred));
  }

  setPeers(peers: NodeOptions['peers']): void {
    this.peerTable.configure(peers);
  }

  releaseOf(peer: NodeId): string | undefined {
    return this.isConnectedTo(peer) ? RELEASE : undefined;
  }

  isConnectedTo(peer: NodeId): boolean {
    return !this.signal.aborted && this.guests.peers.isConnectedTo(peer);
  }

  stateOf<State, Part>(actorPath: string, pick?: (state: State) => Part): Part | undefined {
    const state = this.#actors.stateOf(actorPath);
    const part = state === undefined || pick === undefined ? (state as Part) : pick(state as State);
    const copy = copyIfPlain(part);
    return copy === NOT_PLAIN ? structuredClone(part) : copy;
  }

  ask(to: string, message: Message, options?: RequestOptions): Promise<ClientMessage> {
    return this.#asks.ask(to, message, options);
  }

  connect(answered: Answered, name?: string): LocalClient {
    return this.#clients.connect(answered, name);
  }

  raiseVersion(): never {
    return this.process.refuse('node.raiseVersion()', NO_CONNECTIONS, false);
  }

  renewTls(tls: TlsOptions): void {
    onHost(() => checkTls(tls));
    const { peers } = this.guests;
    if (peers.identity?.tls === undefined) throw noTlsError();
    peers.identity = { ...peers.identity, hasRenewedTls: true };
  }

  stop(): Promise<void> {
    return (this.#stopping ??= this.#stop());
  }

  async #stop(): Promise<void> {
    this.#end(`node ${this.node} has stopped`);
    await new Promise<void>((stopped) => this.guests.stop(stopped));
    await waitUntil(() => this.#actors.heldOutputs === 0, STOP_GRACE_MS);
    // The actors' last replies reach the process meanwhile.
    await this.#afterIo('the node has closed its log');
    this.#asks.failPending();
    this.#clockWatch?.close();
    this.#handle?.setOpen(false);
    if (this.#binding !== undefined) this.process.system.device(Network).reserved.delete(this.#binding);
    this.#binding = undefined;
  }

  #afterIo(cause: string): Promise<void> {
    return new Promise((done) => this.process.loop.after(IO_US, cause, done));
  }

  #listener(): GuestListener {
    const { options, process } = this;
    const { host } = process.system;
    const report = (event: NodeEvent): void => (options.event ? options.event(event) : printEvent(this.node, event));
    return {
      work: workPort(options, {
        signal: this.signal,
        done: (workId, result) =>
          process.system.whenUnblocked(() => host.callActors(0, (actors) => actors.workDone(workId, result))),
        lamport: () => this.#actors.lamport,
        afterJournal: (callback) => callback(),
        event: report,
      }),
      frameLimit: options.limits?.maxFrameBytes === undefined ? undefined : this.#frameLimit,
      take: (envelope) => void (this.#asks.take(envelope) || this.#clients.take(envelope)),
      lost: (letter) => {
        this.#clients.returnToSender(letter);
        this.#asks.returnToSender(letter);
      },
      observed: options.observed?.bind(options),
      report,
      halted: (reason) => this.#halt(reason),
    };
  }

  #sendToPeer(envelope: Envelope): DropReason | undefined {
    if (!this.guests.peers.has(nodeOf(envelope.to))) return 'unknown-peer';
    if (this.#frameLimit.isExceededBy(envelope)) return 'too-large';
    this.guests.send(envelope);
    return undefined;
  }

  #halt(reason: string): void {
    this.#haltedBecause = reason;
    this.#end(`node ${this.node} has halted: ${reason}`);
    this.#asks.failPending();
    if (this.options.halted !== undefined) this.options.halted(reason);
    // Until the node is open, `startNode` rejects with the reason.
    else if (this.#isOpen) reportHalt(this.node, reason);
  }

  #end(reason: string): void {
    this.#asks.close(reason);
    this.#ended.abort(new RequestError('stopped', reason, true));
  }
}
