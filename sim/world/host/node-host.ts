import type { ActorSpec } from '../../../runtime/actor/actor.js';
import { ActorNode, waitsExceptTimersOf } from '../../../runtime/actor/actor-node.js';
import type { AnyAddress, NodeId } from '../../../runtime/actor/address.js';
import { assert, AssertionFailure, required } from '../../../runtime/assert.js';
import { copyPlain, type Message, type Plain } from '../../../runtime/schema/data.js';
import type { Envelope } from '../../../runtime/actor/envelope.js';
import { RAFT_ENTRY, type Observation, type ObservedRecord } from '../../../runtime/actor/observation.js';
import { CONTINUE_TOKEN, type Disk, type NodePorts } from '../../../runtime/ports.js';
import { randomStream } from '../../../runtime/random.js';
import { writeAheadLog } from '../../../runtime/storage/index.js';
import { NodeClock } from '../../clock/node-clock.js';
import { SimulatedDisk, StorageChecker, type CrashKind } from '../../disk/index.js';
import { ActiveDiskFaults } from '../../faults/active-disk-faults.js';
import { ActiveFaultPoints } from '../../faults/active-fault-points.js';
import { drawFate, foldWord } from '../../fate.js';
import type { NodePlan } from '../../scenario.js';
import { describeThrown } from '../turn-failures.js';
import { actorPicker } from './actor-picks.js';
import { BusyInstant } from './busy-instant.js';
import { listenedPorts } from './effects.js';
import { ClosedPorts } from './closed-ports.js';
import { DeadLetterCounter } from './dead-letter-counter.js';
import * as event from './event-queue.js';
import { EventQueue, orderOf } from './event-queue.js';
import { needsMachine, type MachineHost } from './machine.js';
import { NodeRecorder, type LifecycleObservation } from './node-recorder.js';
import { machineFacts, type NodeWorld } from './node-world.js';
import { Outgoing, type PendingEffects } from './outgoing.js';
import { Pace } from './pace.js';
import { changeClockRate } from './retime-timers.js';
import { SimulatedWork } from './simulated-work.js';
import { ZeroDelays } from './zero-delays.js';

/**
 * Hosts one simulated node: its event queue, disk and clocks, which survive crashes, and its current incarnation if it
 * is up.
 */
export class NodeHost {
  readonly queue = new EventQueue();
  readonly clock: NodeClock;
  readonly disk: SimulatedDisk;
  /** The window of virtual time in which this node is next scheduled to run. */
  agendaWindow = Infinity;
  isPaused = false;
  /** The last step taken. The count continues across restarts. */
  step = 0;
  actorNode: ActorNode | undefined;

  private readonly id: NodeId;
  /** The disk as the node sees it. */
  private readonly diskPort: Disk;
  readonly diskFaults: ActiveDiskFaults;
  readonly faultPoints: ActiveFaultPoints;
  private readonly storageChecker: StorageChecker;
  private readonly pace = new Pace();
  private readonly busyInstant = new BusyInstant();
  private readonly zeroDelays = new ZeroDelays();
  /** The program for the node's next start. */
  program: string;
  private readonly work: SimulatedWork;
  private readonly salt = (): number => this.world.hooks.saltAt?.(this.clock.nowUs) ?? 0;
  /**
   * The number of times the node has started. It is at least 1 while the node is up, so it cannot be confused with
   * `ANY_INCARNATION`.
   */
  private generation = 0;
  /** Counts all events that this node has scheduled, for itself or for other nodes. */
  private sequence = 0;
  /** The highest incarnation so far. */
  private lastIncarnation = 0;
  private leastIncarnation = 1;
  private haltReason: string | undefined;
  private eventsInWindow = 0;
  private readonly cancelledTimers = new Set<number>();
  /**
   * Only used with the `tamper.order` test hook, which changes the sort key of queued messages. Maps each changed key
   * back to the original one, which is the key that goes into the fingerprint.
   */
  private readonly displaced = new Map<number, number>();
  private readonly closedPorts = new ClosedPorts((to, message) => this.sendWithoutActor(to, message));
  readonly deadLetters = new DeadLetterCounter(() => this.place(), this.closedPorts);
  private readonly outgoing: Outgoing;
  private readonly recorder: NodeRecorder;
  /** Set once the node has run a process. */
  machineHost: MachineHost | undefined;
  private machineActor: string | undefined;

  constructor(
    private readonly world: NodeWorld,
    readonly index: number,
    private readonly plan: NodePlan,
  ) {
    this.id = plan.id;
    this.clock = new NodeClock(world.epochUs);
    this.work = new SimulatedWork(() => world.seed + this.salt(), plan.id, world.scenario);
    this.recorder = new NodeRecorder(world, index, plan.id, this.clock, this.busyInstant);
    this.outgoing = new Outgoing(world, index, this.clock, () => this.nextOrder(), this.deadLetters);
    this.program = plan.program;
    const diskKey = foldWord(world.seedHash, world.names.nodeHashes[index]!);
    this.faultPoints = new ActiveFaultPoints(diskKey, this.salt);
    this.disk = new SimulatedDisk({
      node: plan.id,
      nowUs: () => this.clock.nowUs,
      schedule: (delayUs, complete) => this.scheduleOwn(delayUs, event.EVENT_DISK, this.generation, 0, complete),
      fate: (purpose, file, occurrence) =>
        drawFate(diskKey ^ this.salt(), world.names.typeOf(purpose).hash, world.names.typeOf(file).hash, occurrence),
      onBytes: (kind, file, bytes) => this.recorder.bytes(kind, file, bytes, this.place().step),
    });
    this.diskFaults = new ActiveDiskFaults(this.disk);
    this.diskPort = world.hooks.tamper?.disk?.(plan.id, this.disk) ?? this.disk;
    this.storageChecker = new StorageChecker({
      step: () => this.place().step,
      isHonest: () => this.diskFaults.isHonest,
      violated: (property, text) => world.diagnose({ ...this.place(), actor: '', isAssertion: true, property, text }),
    });
  }

  get isUp(): boolean {
    return this.actorNode !== undefined;
  }

  /** The time at which the node will finish handling its next event, or Infinity. */
  get nextEventUs(): number {
    return this.queue.size === 0 ? Infinity : this.doneUs(this.queue.nextTimeUs);
  }

  setClockRate(ppm: number): void {
    changeClockRate(this.queue, this.generation, this.clock, ppm);
  }

  /** Sets how much virtual time each actor turn (handler call) takes. With 0, handlers take no time. */
  setTurnTime(turnUs: number): void {
    this.pace.set(turnUs);
  }

  /** Erases the disk. With `isRenewed` the incarnation numbers continue. Otherwise they restart at 1. */
  wipeDisk(isRenewed: boolean): void {
    assert(this.actorNode === undefined, `cannot wipe the disk of ${this.id} while it is up`);
    this.disk.wipe();
    this.machineHost?.machine?.wipeDisk();
    this.diskFaults.isHonest = true;
    this.storageChecker.reset();
    this.leastIncarnation = isRenewed ? this.lastIncarnation + 1 : 1;
  }

  start(): void {
    assert(this.actorNode === undefined, `${this.id} is already up`);
    const { world, plan } = this;
    this.generation++;
    this.closedPorts.hasCrashedProcess = false;
    this.clock.startIncarnation();
    world.links.restarted(this.index);
    const program = (world.hooks.programsOf?.(this.id, this.generation) ?? world.scenario.programs)[this.program];
    assert(program !== undefined, `${this.id}: the scenario has no program named ${this.program}`);
    const specs = program(this.id, copyPlain(plan.params));
    if (typeof specs?.map !== 'function')
      throw new TypeError(`programs.${this.program} must return a list, as in () => [nodeProcess(url)]`);
    const { beforeTurn, trace, settings } = world;
    const { effects } = world.hooks;
    const actors = specs.map((spec) => this.bindToMachine(spec));
    const ports = this.machineHost?.embedding?.wrapPorts(this.ports()) ?? this.ports();
    const position = { node: this.id, stepNow: () => this.place().step, nowUs: () => this.clock.nowUs };
    this.actorNode = new ActorNode({
      node: this.id,
      actors,
      ports: effects === undefined ? ports : listenedPorts(ports, position, effects),
      storage: this.storageChecker.watch(
        writeAheadLog(this.diskPort, world.storage, (point) => this.faultPoints.pass(point)),
      ),
      pick: actorPicker(`${world.seed}/${this.id}/${this.generation}/pick`, this.salt),
      isolation: settings.freezeMessages === true ? 'freeze' : 'copy',
      checkIncoming: true,
      stepsBefore: this.step,
      leastIncarnation: this.leastIncarnation,
      ...(beforeTurn === undefined && trace === undefined && effects === undefined
        ? {}
        : { beforeTurn: (step, actorPath, what) => this.recorder.turn(step, actorPath, what) }),
    });
    this.actorNode.start();
    this.afterEntry();
  }

  /**
   * Crashes the node, which discards its memory. The disk keeps all synced data and possibly some unsynced data.
   * Messages in flight still arrive.
   */
  crash(kind: CrashKind): void {
    if (this.actorNode === undefined) return;
    this.observeOwn({ type: 'node-crashed' });
    this.endIncarnation(kind);
  }

  waits(): readonly string[] {
    // The timers of a process's actor are the simulator's, and mean nothing to the reader.
    return [...(this.machineHost?.machine?.waits() ?? []), ...waitsExceptTimersOf(this.actorNode, this.machineActor)];
  }

  /** Ends the node's process, if it has one, because the run is over. */
  dispose(): void {
    this.machineHost?.machine?.dispose();
    this.machineHost?.machine?.database?.release();
  }

  pause(): void {
    if (this.actorNode === undefined || this.isPaused) return;
    this.isPaused = true;
    this.observeOwn({ type: 'node-paused' });
  }

  /** Events that became due during the pause now run, in order. */
  resume(): void {
    if (!this.isPaused) return;
    this.isPaused = false;
    this.observeOwn({ type: 'node-resumed' });
  }

  /** Runs all events before `endUs`. Events that were delayed by a pause run at the current time. */
  runUntil(endUs: number): void {
    const { queue, clock, world } = this;
    this.eventsInWindow = 0;
    while (queue.nextTimeUs < endUs && !this.isPaused) {
      const doneUs = this.doneUs(queue.nextTimeUs);
      if (doneUs >= endUs) return;
      const order = queue.nextOrder;
      clock.nowUs = doneUs;
      const stepsBefore = this.step;
      this.runEvent(queue.pop(), this.displaced.size === 0 ? order : (this.displaced.get(order) ?? order));
      this.pace.took(this.step - stepsBefore, doneUs);
      if (++this.eventsInWindow > world.maxEventsPerWindow) {
        this.halt(`endless loop: more than ${world.maxEventsPerWindow} events within one window of virtual time`);
        return;
      }
    }
  }

  /**
   * The time at which the node will finish handling an event. A node that is down discards events without taking any
   * time.
   */
  private doneUs(timeUs: number): number {
    const { nowUs } = this.clock;
    return this.actorNode === undefined ? Math.max(timeUs, nowUs) : this.pace.doneUs(timeUs, nowUs);
  }

  receive(arrivalUs: number, order: number, sentAtUs: number, envelope: Envelope): void {
    const typeHash = this.world.names.typeOf(envelope.message.type).hash;
    const { tamper } = this.world.hooks;
    const place = tamper?.order?.(this.id, arrivalUs, order) ?? order;
    if (place !== order) this.displaced.set(place, order);
    this.queue.push(arrivalUs, place, event.EVENT_MESSAGE, event.ANY_INCARNATION, typeHash, sentAtUs, envelope);
    this.world.wake(this.index, arrivalUs);
  }

  /** Breaks the connections from the given nodes and drops their messages in flight. */
  loseInFlight(from: Uint8Array, by: string): void {
    for (const lost of this.queue.cancelMessagesAfter(this.clock.nowUs, (source) => from[source] === 1))
      this.recorder.loss(lost.payload as Envelope, this.step, lost.sentAtUs, by);
  }

  private runEvent(slot: number, order: number): void {
    const { queue } = this;
    const kind = queue.kinds[slot]!;
    const number = queue.numbers[slot]!;
    const generation = queue.incarnations[slot]!;
    const sentAtUs = queue.sentAtUs[slot]!;
    const payload = queue.takePayload(slot);
    if (generation !== event.ANY_INCARNATION && generation !== this.generation) return;
    if (kind === event.EVENT_EFFECTS) return this.outgoing.sendEffects(payload as PendingEffects, this.step);
    const { actorNode } = this;
    if (kind === event.EVENT_MESSAGE)
      this.world.hooks.onArrival?.(payload as Envelope, sentAtUs, this.clock.nowUs, this.isUp);
    if (actorNode === undefined) {
      if (kind === event.EVENT_MESSAGE) this.deadLetters.add({ reason: 'not-up', ...(payload as Envelope) });
      return;
    }
    if (kind === event.EVENT_TIMER && this.cancelledTimers.size > 0 && this.cancelledTimers.delete(number)) return;
    this.recorder.event(kind, order, number, this.step);
    try {
      this.enter(actorNode, kind, number, sentAtUs, payload);
    } catch (error) {
      // Supervisors handle the errors that actors throw, so an error here is a bug in the runtime.
      this.diagnose('', actorNode.step, error);
      this.haltReason ??= 'its runtime failed an assertion or threw; see the failures of the run';
    }
    this.afterEntry();
  }

  private enter(actorNode: ActorNode, kind: number, number: number, sentAtUs: number, payload: unknown): void {
    switch (kind) {
      case event.EVENT_MESSAGE:
        if (this.machineHost?.embedding?.intercept?.(payload as Envelope) !== true)
          this.deliverTo(actorNode, payload as Envelope, sentAtUs);
        break;
      case event.EVENT_TIMER:
        actorNode.timerFired(number);
        break;
      case event.EVENT_DISK:
      case event.EVENT_CALL:
        (payload as (actors: ActorNode) => void)(actorNode);
        break;
      case event.EVENT_WORK: {
        const result = this.work.finish(number);
        if (result !== undefined) actorNode.workDone(number, result);
      }
    }
  }

  private deliverTo(actorNode: ActorNode, sent: Envelope, sentAtUs: number): void {
    const { world } = this;
    const envelope = world.hooks.tamper?.envelope?.(sent, this.clock.nowUs) ?? sent;
    this.recorder.delivery(envelope, this.step + 1, sentAtUs);
    if (world.watches !== undefined) this.recorder.sighting(envelope);
    actorNode.receive(envelope);
  }

  /** Unlike a timer of 0 ms, a yield never takes virtual time. */
  private readonly continueTurns = (actorNode: ActorNode): void => {
    this.haltReason ??= this.busyInstant.yielded(actorNode, this.clock.nowUs);
    if (this.haltReason === undefined) actorNode.timerFired(CONTINUE_TOKEN);
  };

  /**
   * Runs each time the node's code returns. It updates the step count. If the node asked to halt, it halts the node
   * now, because the node's code is off the stack.
   */
  private afterEntry(): void {
    const { actorNode } = this;
    if (actorNode === undefined) return;
    this.machineHost?.embedding?.afterEvent?.();
    this.step = actorNode.step;
    if (this.step > this.world.maxStepsPerNode) this.haltReason ??= `more than ${this.world.maxStepsPerNode} steps`;
    if (this.haltReason !== undefined) this.halt(this.haltReason);
  }

  private halt(reason: string): void {
    if (this.actorNode === undefined) return;
    this.world.halted(this.index, reason);
    this.observeOwn({ type: 'node-halted' });
    this.endIncarnation('process');
  }

  private endIncarnation(kind: CrashKind): void {
    this.lastIncarnation = Math.max(this.lastIncarnation, this.actorNode?.incarnation ?? 0);
    this.actorNode = undefined;
    this.isPaused = false;
    this.haltReason = undefined;
    this.closedPorts.hasCrashedProcess = kind === 'process';
    this.work.endIncarnation();
    this.machineHost?.machine?.crash(kind);
    // The end of a process cancels the timers of its actors, and the next incarnation uses the same tokens.
    this.cancelledTimers.clear();
    this.disk.crash(kind);
    this.disk.reboot();
  }

  private bindToMachine(spec: ActorSpec): ActorSpec {
    if (!needsMachine(spec.definition)) return spec;
    const { world } = this;
    this.machineActor = spec.name;
    this.machineHost ??= {
      ...machineFacts(world, this.plan),
      machine: undefined,
      timeAfterUs: (delayUs) => this.clock.nowUs + this.clock.untilUs(delayUs),
      // V8 is slow at spreading an object and then adding fields.
      report: (activity, atUs) => world.activities.push({ nodeIndex: this.index, atUs, ...activity }),
      step: () => this.place().step,
      replaceRandom: world.hooks.machineRandom,
      diskFaults: () => this.diskFaults.current,
      send: (to, message) => this.sendWithoutActor(to, message),
      narrate: (observation) => this.recorder.narration(this.ownRecord(observation)),
      recordOutput: (subject, bytes) => this.recorder.output(subject, bytes, this.place().step),
      fail: (property, text, place = '') =>
        world.diagnose({ ...this.place(), actor: spec.name, isAssertion: true, property, text, place }),
      suspendGuard: () => world.hooks.guard?.leave(),
      actors: () => required(this.actorNode, 'the actors of a node that is up'),
      deliver: (envelope) => {
        const sentAtUs = this.clock.nowUs;
        this.machineHost?.callActors(0, (actors) => this.deliverTo(actors, envelope, sentAtUs));
      },
      callActors: (delayUs, call) => this.scheduleOwn(delayUs, event.EVENT_CALL, this.generation, 0, call),
      dropTooLarge: (envelope) => this.deadLetters.add({ reason: 'too-large', ...envelope }),
      reboot: () => {
        this.crash('process');
        this.start();
      },
    };
    return { ...spec, definition: spec.definition.bindTo(this.machineHost) };
  }

  private sendWithoutActor(to: AnyAddress, message: Message): void {
    this.scheduleOwn(0, event.EVENT_EFFECTS, event.ANY_INCARNATION, 0, { effects: [{ to, message }] });
  }

  private place(): { readonly node: NodeId; readonly step: number; readonly atUs: number } {
    return { node: this.id, step: this.actorNode?.step ?? this.step, atUs: this.clock.nowUs };
  }

  private ports(): NodePorts {
    const { generation } = this;
    const { calendar, guard } = this.world.hooks;
    return {
      clock: this.clock,
      timers: {
        set: (token, delayUs) =>
          token === CONTINUE_TOKEN
            ? this.scheduleOwn(0, event.EVENT_CALL, generation, 0, this.continueTurns)
            : this.scheduleOwn(this.clock.untilUs(delayUs), event.EVENT_TIMER, generation, token, undefined),
        cancel: (token) => void this.cancelledTimers.add(token),
      },
      network: {
        send: (envelope) => {
          this.storageChecker.sent(envelope.from, envelope.causeStep, envelope.stamp);
          this.busyInstant.released++;
          this.outgoing.send(envelope);
        },
      },
      disk: this.diskPort,
      work: {
        start: (workId, kind, input) => this.startWork(workId, kind, input),
        cancel: (workId) => this.work.cancel(workId),
      },
      calendar,
      faultPoint: (name) => this.faultPoints.pass(name),
      ...(guard === undefined ? {} : { guard }),
      random: (name) => randomStream(`${this.world.seed}/${this.id}/${this.actorNode?.incarnation ?? 0}/${name}`),
      observe: (record) => this.observe(record),
      ...(this.world.isNarrated || this.world.settings.keepAccesses
        ? { narrate: (record) => this.recorder.narration(record) }
        : {}),
      diagnose: ({ actor, step, error }) => this.diagnose(actor, step, error),
      warn: ({ actor, warning: text }, isBug) => {
        if (isBug) this.world.diagnose({ ...this.place(), actor, isAssertion: false, property: 'actor-warning', text });
      },
      deadLetter: (letter) => this.deadLetters.add(letter),
      // The node's code is still running, so the halt is deferred until the current call returns.
      halted: (reason) => void (this.haltReason ??= reason),
    };
  }

  private diagnose(actor: string, step: number, error: unknown): void {
    this.world.diagnose({ ...this.place(), actor, step, ...describeThrown(error) });
  }

  private nextOrder(): number {
    return orderOf(this.index, ++this.sequence);
  }

  private scheduleOwn(delayUs: number, kind: number, generation: number, number: number, payload: unknown): void {
    if (!Number.isSafeInteger(delayUs) || delayUs < 0)
      throw new AssertionFailure(`${this.id}: the delay must be a non-negative integer, got ${delayUs} us`);
    const { nowUs } = this.clock;
    const mayRepeat = kind === event.EVENT_TIMER || kind === event.EVENT_WORK;
    const timeUs = nowUs + (mayRepeat ? this.zeroDelays.adjust(delayUs, nowUs) : delayUs);
    this.queue.push(timeUs, this.nextOrder(), kind, generation, number, nowUs, payload);
    this.world.wake(this.index, timeUs);
  }

  private startWork(workId: number, kind: string, input: Plain): void {
    const work = this.work.start(workId, kind, input);
    this.world.chains.integer(this.index, work.durationUs);
    // Order matters: an operation's side effects must be sent before the node learns that the operation has finished.
    if (work.effects.length > 0) this.scheduleOwn(work.durationUs, event.EVENT_EFFECTS, event.ANY_INCARNATION, 0, work);
    this.scheduleOwn(work.durationUs, event.EVENT_WORK, this.generation, workId, undefined);
  }

  private observe(made: ObservedRecord): void {
    this.busyInstant.released++;
    // A committed command is durable on a majority, whatever this node's disk holds.
    if (!(RAFT_ENTRY in made.observation)) this.storageChecker.observed(made.actor, made.step);
    this.world.observe(this.index, this.recorder.observation(made));
  }

  private observeOwn(observation: LifecycleObservation): void {
    this.observe(this.ownRecord(observation));
  }

  private ownRecord(observation: Observation): ObservedRecord {
    const { incarnation = 0, lamport = 0 } = this.actorNode ?? {};
    return { node: this.id, incarnation, step: this.step, atUs: 0, actor: '', lamport, observation };
  }
}
