import type { ActorSpec } from '../../../runtime/actor/actor.js';
import {
  actorPathOf,
  addressOf,
  localEdgeOf,
  nodeOf,
  type AnyAddress,
  type NodeId,
} from '../../../runtime/actor/address.js';
import type { DeadLetter } from '../../../runtime/actor/dead-letter.js';
import type { Envelope } from '../../../runtime/actor/envelope.js';
import { dropGuests, startGuests, stopGuests } from '../../../runtime/actor/guests.js';
import type { Observation, ObservedRecord } from '../../../runtime/actor/observation.js';
import { required } from '../../../runtime/assert.js';
import { DeadLetterNotices } from '../../../runtime/node/dead-letter-notices.js';
import type { NodeEvent } from '../../../runtime/node/node-options.js';
import type { Calendar, NodePorts, WorkPort } from '../../../runtime/ports.js';
import type { FrameLimit } from '../../network/frame-limit.js';
import type { Embedding } from '../../world/host/machine.js';
import { onHost } from '../globals.js';
import { drainMicrotasks } from '../microtasks.js';
import { PROCESS_ACTOR } from '../../process-nodes.js';
import type { Device, OperatingSystem, Process } from '../process.js';
import { EarlyMail } from './early-mail.js';
import { Inbox, type Origin } from './inbox.js';
import { Outbox } from './outbox.js';
import { isKeepAlive, Peers } from './peers.js';
import { hasSettledPromise, watchPromises } from './settled-promises.js';

/** The process's side of its node. Every method is called in a turn of the process. */
export interface GuestListener {
  readonly work: WorkPort;
  /** Set if the node has a limit of its own. The scenario's limit applies too. */
  readonly frameLimit: FrameLimit | undefined;
  /** Gets a message for a local client, or the reply to an `ask`. */
  take(envelope: Envelope): void;
  lost(letter: DeadLetter): void;
  /** Undefined if the program does not listen, because each observation would cost a turn. */
  readonly observed: ((record: ObservedRecord) => void) | undefined;
  report(event: NodeEvent): void;
  halted(reason: string): void;
}

/** What a node remembers of its earlier processes. */
export class GuestHistory implements Device {
  /** Whether a process has imported `orrery/node`. */
  expectsGuests = false;
  /** Whether a process has called `startNode` since the node came up. */
  hasGuests = false;
  /** Whether the guests have halted. The process is then expected to exit with an error. */
  hasHalted = false;
  dataDirectory: string | undefined;
  /** See `ConnectionProblems`. */
  readonly wrongAddresses = new Set<string>();

  crash(): void {
    this.hasGuests = this.hasHalted = false;
  }
}

/** After its actors have halted, the process has this long to react. Then its node goes down. */
const HALT_GRACE_US = 1000;
/** A run is too short for a snapshot of Raft to become due. So half of all starts take up to this many early. */
const EARLY_SNAPSHOTS_MAX = 8;

/**
 * Runs the actors that a process passes to `startNode` on the simulator's kernel, for one incarnation of the node.
 * Their messages for peers go over the simulated network, and their other outputs go to the process.
 */
export class Guests implements Embedding {
  readonly packages: Embedding['packages'];
  readonly inbox: Inbox;
  readonly peers: Peers;
  readonly #early: EarlyMail;
  readonly #outbox: Outbox;
  readonly #processAddress: AnyAddress;
  /** How the addresses of the process's local clients start, and those of `RunningNode.ask`. */
  readonly #clientPrefix: string;
  readonly #askPrefix: string;
  #ports: NodePorts | undefined;
  /** The guests' process, while they run. */
  #running: Process | undefined;
  #listener: GuestListener | undefined;
  #roots: ReadonlySet<string> = new Set();
  /** The process, while its globals are installed for its actors. */
  #lender: Process | undefined;
  #actorInTurn = '';
  /** Set during a guest's turn, if its lines are recorded. */
  #recorded: Process | undefined;
  /** The guest whose handler has settled a promise since the globals were installed. */
  #promiseSettler: string | undefined;
  /** Set from a halt until the end of that event, when the runtime is off the stack and the guests can be removed. */
  #isHalting = false;
  #isStopping = false;
  #earlySnapshotsLeft = 0;
  /** The nodes that are not peers, and for which a dropped message has been reported. */
  readonly #strangers = new Set<NodeId>();
  readonly #deadLetters = new DeadLetterNotices((event) => this.#report(event));

  constructor(
    private readonly system: OperatingSystem,
    packagesFor: (system: OperatingSystem, guests: Guests) => Embedding['packages'],
  ) {
    const { node } = system.host;
    this.#processAddress = addressOf(node, PROCESS_ACTOR);
    this.#clientPrefix = addressOf(localEdgeOf(node), '');
    this.#askPrefix = addressOf(node, '$ask-');
    this.inbox = new Inbox(system);
    this.peers = new Peers(system, system.device(GuestHistory).wrongAddresses);
    this.#early = new EarlyMail(system.host, (envelope) => this.#drop(envelope));
    this.#outbox = new Outbox(system, (envelope) => {
      if (nodeOf(envelope.to) === node) system.host.deliver(envelope);
      else required(this.#ports, "the node's ports").network.send(envelope);
    });
    this.packages = packagesFor(system, this);
  }

  /** Call it in a turn of the process. The guests end when the process does. */
  start(process: Process, specs: readonly ActorSpec[], listener: GuestListener): void {
    const { host } = this.system;
    const actors = host.actors();
    this.#roots = new Set(specs.map(({ name }) => name));
    this.#listener = listener;
    this.#running = process;
    this.system.device(GuestHistory).hasGuests = true;
    this.#earlySnapshotsLeft = this.system.random('snapshots').between(0, 1) * EARLY_SNAPSHOTS_MAX;
    process.onDispose(() => {
      this.#returnGlobals();
      if (this.#running !== undefined) dropGuests(actors);
      this.#running = undefined;
    });
    startGuests(
      actors,
      specs.map((spec) => host.watchActor?.(spec) ?? spec),
    );
    this.system.report({ type: 'actor:start', subject: 'its actors' });
    this.peers.keepAlive(() => this.#running !== undefined);
    for (const envelope of this.#early.takeAll()) if (!this.intercept(envelope)) host.deliver(envelope);
  }

  /** Calls the guests' `stopping` handlers after this turn, and then `stopped` in the process. */
  stop(stopped: () => void): void {
    this.#outbox.flush();
    this.system.host.callActors(0, (actors) => {
      this.#isStopping = true;
      if (this.#running !== undefined) stopGuests(actors);
      this.#running = undefined;
      this.inbox.post('the node has stopped', stopped);
    });
  }

  /** Sends a message of the process to an actor on this node or on a peer. */
  send(envelope: Envelope): void {
    this.#outbox.send({ ...envelope, causeStep: this.system.host.step() });
  }

  /** Records what a guest's handler prints, or which lines it ran. */
  readonly #narrate = (observation: Observation): void => {
    const { node, incarnation, step, lamport } = this.system.host.actors();
    this.#ports?.narrate?.({ node, incarnation, step, atUs: 0, actor: this.#actorInTurn, lamport, observation });
  };

  wrapPorts(ports: NodePorts): NodePorts {
    this.#ports = ports;
    const work = (cause: string, call: (port: WorkPort) => void): void => this.#post(cause, ({ work }) => call(work));
    return {
      ...ports,
      calendar: onHostCalendar(ports.calendar),
      faultPoint: (name) => ports.faultPoint?.(name) === true || this.#takesEarlySnapshot(name),
      guard: {
        enter: (node, actor, step) => {
          this.#startTurn(actor);
          ports.guard?.enter(node, actor, step);
        },
        leave: () => {
          if (this.#lender !== undefined && hasSettledPromise()) this.#promiseSettler ??= this.#actorInTurn;
          ports.guard?.leave();
          const lines = this.#recorded?.tracer.lines() ?? [];
          this.#recorded = undefined;
          if (lines.length > 0) this.#narrate({ type: 'actor-lines', lines });
        },
      },
      network: { send: (envelope) => this.#route(envelope, ports) },
      work: {
        start: (id, kind, input) =>
          this.#listener
            ? work(`${kind} work`, (port) => port.start(id, kind, input))
            : ports.work.start(id, kind, input),
        cancel: (id) => (this.#listener ? work('work is cancelled', (port) => port.cancel(id)) : ports.work.cancel(id)),
        abort: (id) => (this.#listener ? work('work is aborted', (port) => port.abort?.(id)) : ports.work.abort?.(id)),
      },
      observe: (record) => {
        ports.observe(record);
        this.peers.table?.learn(record, (event) => this.#report(event));
        if (this.#listener?.observed !== undefined && this.#isGuest(record.actor))
          this.#post(`observed ${record.observation.type}`, ({ observed }) => observed?.(record));
      },
      diagnose: (failure) => {
        ports.diagnose?.(failure);
        if (this.#isGuest(failure.actor)) this.#report({ type: 'actor-failed', ...failure });
      },
      warn: (warning, isBug) => {
        ports.warn?.(warning, isBug);
        this.#report({ type: 'actor-warning', ...warning });
      },
      deadLetter: (letter) => {
        if (this.#isProcessClient(letter.from)) return this.#post('dead letter', (listener) => listener.lost(letter));
        ports.deadLetter?.(letter);
        // Actors stop one after another, so dead letters between them are expected during a stop.
        if (this.#running !== undefined && !this.#isStopping) this.#deadLetters.note(letter);
      },
      halted: (reason) => (this.#running === undefined ? ports.halted(reason) : this.#halt(reason, ports)),
    };
  }

  /** Takes the replies to the process's asks, and the messages that the real transport would not deliver. */
  intercept(envelope: Envelope): boolean {
    const { host } = this.system;
    const isForProcess = envelope.to === this.#processAddress;
    const isKept = isKeepAlive(envelope, host.node);
    if (isForProcess && !isKept) return false;
    if (this.#isEarly(envelope)) {
      this.#early.hold(envelope);
      return true;
    }
    const sender = host.nodeOf(envelope.from);
    const isPeer = this.peers.has(sender) || !host.nodes.includes(sender);
    const isHeardStranger = !isPeer && this.peers.table?.isHeard(envelope) === true;
    // An actor's replies to a stranger are dropped without a report.
    if (isHeardStranger) this.#strangers.add(sender);
    const isAdmitted = this.#running !== undefined && (isPeer || isHeardStranger);
    if (isAdmitted) this.peers.noteReceived(sender);
    if (isAdmitted && isKept) this.peers.checkHello(envelope);
    if (isKept) return true;
    if (isAdmitted && this.#isProcessClient(envelope.to)) this.#passToProcess(envelope);
    else if (isAdmitted || this.#listener === undefined || this.#isResident(envelope)) return false;
    else this.#drop(envelope);
    return true;
  }

  afterEvent(): void {
    this.#returnGlobals();
    if (this.#isHalting) dropGuests(this.system.host.actors());
    this.#isHalting = false;
  }

  /** A guest sees its process's globals, such as `process.env`. They stay installed until the process or the simulator runs. */
  #startTurn(actor: string): void {
    this.#actorInTurn = actor;
    if (this.#running === undefined || actor === PROCESS_ACTOR || !this.#isGuest(actor)) return this.#returnGlobals();
    if (this.#lender === undefined) this.#running.lendGlobals(this.#narrate);
    this.#lender = this.#running;
    this.#recorded = this.system.host.narratesOnlyAccesses ? undefined : this.#running;
    this.#recorded?.tracer.recordActorTurn();
    watchPromises();
  }

  /** Whether a message may be for a guest that has not started yet. */
  #isEarly(envelope: Envelope): boolean {
    if (this.#listener !== undefined) return false;
    if (this.system.host.actors().status === 'opening') return true;
    return this.system.device(GuestHistory).expectsGuests && !this.#isResident(envelope);
  }

  #takesEarlySnapshot(faultPoint: string): boolean {
    if (faultPoint !== 'raft.compact-early' || this.#earlySnapshotsLeft === 0) return false;
    const isTaken = this.system.random('snapshots').between(0, 1) === 0;
    if (isTaken) this.#earlySnapshotsLeft--;
    return isTaken;
  }

  #drop(envelope: Envelope): void {
    if (!isKeepAlive(envelope, this.system.host.node))
      this.#ports?.deadLetter?.({ reason: 'not-up', detail: '', ...envelope });
  }

  #route(envelope: Envelope, ports: NodePorts): void {
    const { from, to } = envelope;
    if (from === this.#processAddress || !this.#isGuest(actorPathOf(from))) return ports.network.send(envelope);
    if (to.startsWith(this.#clientPrefix)) return this.#passToProcess(envelope);
    const { host } = this.system;
    const peer = host.nodeOf(to);
    if (!this.peers.has(peer) && host.nodes.includes(peer)) {
      if (this.#strangers.has(peer)) return;
      this.#strangers.add(peer);
      return this.#report({ type: 'message-dropped', peer, reason: 'unknown-peer', message: envelope.message.type });
    }
    if (this.#listener?.frameLimit?.isExceededBy(envelope) === true) {
      host.dropTooLarge(envelope);
      return this.#report({ type: 'message-dropped', peer, reason: 'too-large', message: envelope.message.type });
    }
    this.peers.noteSent(peer);
    ports.network.send(envelope);
  }

  #passToProcess(envelope: Envelope): void {
    this.#post(`${envelope.message.type} from ${envelope.from}`, (listener) => listener.take(envelope), envelope);
  }

  #report(event: NodeEvent): void {
    this.#post(event.type, (listener) => listener.report(event));
  }

  #post(cause: string, call: (listener: GuestListener) => void, origin?: Origin): void {
    const listener = this.#listener;
    if (listener !== undefined) this.inbox.post(cause, () => call(listener), origin);
  }

  #halt(reason: string, ports: NodePorts): void {
    this.#running = undefined;
    this.#isHalting = this.system.device(GuestHistory).hasHalted = true;
    this.#post('the node has halted', (listener) => listener.halted(reason));
    this.system.host.callActors(HALT_GRACE_US, () => ports.halted(reason));
  }

  #returnGlobals(): void {
    if (this.#promiseSettler !== undefined) this.#refusePromise(this.#promiseSettler);
    this.#lender?.reclaimGlobals();
    this.#lender = this.#promiseSettler = undefined;
  }

  /** Fails the run, and lets the promise's callbacks finish while the process's globals are still installed. */
  #refusePromise(actor: string): void {
    const text = `actor ${actor} settled a promise; a handler can reach its process only through its context, so use context.reply() or context.observe()`;
    const failure = { property: 'process-unsupported', text, place: '' };
    this.system.process?.end({ code: 1, signal: null, failure });
    drainMicrotasks();
  }

  #isGuest(actorPath: string): boolean {
    return this.#roots.has(actorPath) || this.#roots.has(actorPath.split('/', 1).join());
  }

  /** Whether a message is for an actor that the scenario has put on this node. */
  #isResident({ to }: Envelope): boolean {
    const path = actorPathOf(to);
    return path !== PROCESS_ACTOR && !this.#isGuest(path) && this.system.host.actors().actorPaths().includes(path);
  }

  /** Whether an address belongs to a local client or to `RunningNode.ask`. */
  #isProcessClient(address: string): boolean {
    return address.startsWith(this.#clientPrefix) || address.startsWith(this.#askPrefix);
  }
}

/** The calendar keeps its formats for all runs, so it must not use a process's `Intl`. */
function onHostCalendar(calendar: Calendar): Calendar {
  return {
    get zoneDataVersion() {
      return calendar.zoneDataVersion;
    },
    nextTick: (...asked) => onHost(() => calendar.nextTick(...asked)),
    findFault: (...asked) => onHost(() => calendar.findFault(...asked)),
  };
}
