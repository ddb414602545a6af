import { getOrInsert } from '../../runtime/collections/lists.js';
import type { AnyActorDefinition, Handlers } from '../../runtime/actor/actor.js';
import { nodeOf, type AnyAddress, type NodeId } from '../../runtime/actor/address.js';
import type { Context } from '../../runtime/actor/context.js';
import type { Observation } from '../../runtime/actor/observation.js';
import { assert } from '../../runtime/assert.js';
import type { Random } from '../../runtime/ports.js';
import { randomStream } from '../../runtime/random.js';
import { copyPlain, type Message, type Plain } from '../../runtime/schema/data.js';
import type { MessageOf } from '../../runtime/schema/schema.js';
import type { CrashKind } from '../disk/index.js';
import type { Activity } from '../faults/aiming/activity.js';
import { FileHolds } from './fs/file-holds.js';
import type { ConnectionFault } from '../faults/world-control.js';
import type { TcpSegment } from '../network/tcp-segments.js';
import type {
  AssertingCallback,
  ConnectionProblems,
  Machine,
  MachineHost,
  PendingWork,
} from '../world/host/machine.js';
import { CallbackQueue, type EventLoop } from './event-loop.js';
import { ProcessMessages, type ProcessParams } from './messages.js';
import { requireWorkingHooks } from './host/thread-control.js';
import { GuestHistory, Guests } from './kernel-node/guests.js';
import { sharedPackages } from './kernel-node/packages.js';
import { requireWorkingDrain } from './microtasks.js';
import { Network } from './net/network.js';
import type { Device, Ending, OperatingSystem } from './process.js';
import { SimulatedProcess } from './simulated-process.js';
import { PhasedLoop } from './timing/phased-loop.js';
import { TimerHistory } from './timing/timer-history.js';

type ProcessContext = Context<MessageOf<typeof ProcessMessages>>;
type TimerName = 'callback' | 'system';

const RESTART_DELAY_US = 1_000_000;
const CLIENT_DELAY_US = 100_000;
/** Further subjects of a node's activities count as one, in case their names contain ids that were not recognised. */
const SUBJECTS_MAX = 500;

/** Runs a node's process as an actor. Each turn of the actor is one callback of the process and its microtasks. */
export class SimulatedMachine implements Machine, OperatingSystem {
  loop = new CallbackQueue(() => this.nowUs);
  process: SimulatedProcess | undefined;
  nowUs = 0;
  readonly probes = new Set<string>();
  private wallAheadUs = 0;
  /** The context of the current turn. */
  private context: ProcessContext | undefined;
  private readonly devices = new Map<unknown, Device>();
  private readonly randoms = new Map<string, Random>();
  /** When each of the actor's timers will fire. */
  private dueUs = { callback: Infinity, system: Infinity };
  /** The time by which the process has been blocked in this turn. */
  private blockedUs = 0;
  /** Until this time, the process is still busy with an earlier turn. */
  private busyUntilUs = 0;
  private starts = 0;
  /** When the last data that a blocked process wrote to a socket leaves. */
  private delayedOutputUs = -1;
  /** The time of the run minus the node's clock. */
  protected runAheadUs = 0;
  private lastIoUs = 0;
  private readonly subjects = new Set<string>();
  /** The user's awaits that were unfinished when the process last exited. */
  private abandoned: readonly string[] = [];
  private errorsAtExit: readonly string[] = [];
  private callbacksAtExit: readonly AssertingCallback[] = [];

  constructor(readonly host: MachineHost) {}

  get wallUs(): number {
    return this.nowUs + this.wallAheadUs;
  }

  get isNarrated(): boolean {
    return this.context?.isNarrated === true && !this.host.narratesOnlyAccesses;
  }

  get isBusy(): boolean {
    return this.busyUntilUs > 0 || this.blockedUs > 0;
  }

  get hasDelayedOutput(): boolean {
    return this.busyUntilUs > 0 && this.delayedOutputUs >= 0;
  }

  isStartingUp(hasConnections: boolean): boolean {
    const loop = this.process?.loop;
    if (loop === undefined || this.starts > 1) return false;
    return hasConnections || loop.isWorking || this.nowUs < loop.lastDelayUs + CLIENT_DELAY_US;
  }

  newLoop(): EventLoop {
    return new PhasedLoop(this);
  }

  device<T extends Device>(type: new (system: OperatingSystem) => T): T {
    if (!this.devices.has(type)) this.devices.set(type, new type(this));
    return this.devices.get(type) as T;
  }

  random(purpose: string): Random {
    return getOrInsert(this.randoms, purpose, () => {
      const name = `${this.host.node}/machine/${purpose}`;
      const own = randomStream(`${this.host.seed}/${name}`);
      return this.host.replaceRandom?.(name, own) ?? own;
    });
  }

  block(durationUs: number): void {
    this.flush();
    this.nowUs += durationUs;
    this.blockedUs += durationUs;
  }

  send(to: AnyAddress, message: Message): void {
    if ('bytes' in message && nodeOf(to) !== this.host.node) {
      if (this.blockedUs > 0) this.delayedOutputUs = this.nowUs;
      // A retransmission must not carry data from the future.
      else if (this.delayedOutputUs > this.nowUs)
        return void this.loop.after(this.delayedOutputUs - this.nowUs, 'output', () => this.send(to, message));
    }
    if (this.blockedUs === 0) return this.currentContext().send(to, message);
    this.later(copyPlain(message), (copy) => this.currentContext().send(to, copy));
  }

  observe(observation: Observation): void {
    if (this.blockedUs === 0) return this.currentContext().observe(observation);
    this.later(copyPlain(observation), (copy) => this.currentContext().observe(copy));
  }

  report(activity: Activity): void {
    const { host, subjects } = this;
    if (!activity.type.startsWith('timer:')) this.lastIoUs = this.nowUs;
    if (subjects.size < SUBJECTS_MAX) subjects.add(activity.subject);
    host.report(
      subjects.has(activity.subject) ? activity : { ...activity, subject: '*' },
      host.timeAfterUs(this.blockedUs),
    );
  }

  narrate(record: Observation): void {
    this.context?.narrate(record);
  }

  whenUnblocked(emit: () => void): void {
    if (this.blockedUs === 0) emit();
    else this.loop.after(0, 'output', emit);
  }

  /** Starts the process when the node comes up. A client waits first, so that the servers are listening. */
  boot(params: ProcessParams): void {
    if (!this.host.isClient) return this.start(params);
    this.busyUntilUs = Infinity;
    this.loop.after(CLIENT_DELAY_US, 'start', () => {
      this.unblock();
      this.start(params);
    });
  }

  private start(params: ProcessParams): void {
    this.process = new SimulatedProcess(this, params, ++this.starts, (ending) => this.ended(params, ending));
    this.process.start();
  }

  /** Runs one turn of the actor. */
  turn(context: ProcessContext, work: () => void): void {
    this.host.suspendGuard();
    this.context = context;
    const startUs = Math.round(context.nowMs() * 1000);
    this.nowUs = startUs;
    this.runAheadUs = this.host.timeAfterUs(0) - startUs;
    this.wallAheadUs = Math.round(context.wallMs() * 1000) - startUs;
    try {
      work();
      this.flush();
      if (this.blockedUs > 0) this.stayBusy();
      const callbackDueUs = Math.max(this.process?.threads.nextDueUs ?? Infinity, this.busyUntilUs);
      this.setTimer(context, 'callback', callbackDueUs, startUs);
      this.setTimer(context, 'system', this.loop.nextDueUs, startUs);
    } finally {
      this.context = undefined;
      this.blockedUs = 0;
    }
  }

  /** Runs a turn for a message from outside. The message waits if the process is still blocked. */
  receive(context: ProcessContext, work: () => void): void {
    if (this.busyUntilUs > 0) return context.stash();
    this.turn(context, work);
  }

  receiveMessage(value: Plain): void {
    this.process?.receiveMessage(value);
  }

  /** The kernel handles segments while the process is blocked. Their callbacks wait for the event loop's next poll. */
  receiveSegment(context: ProcessContext, segment: TcpSegment): void {
    const work = (): void => this.device(Network).receive(nodeOf(context.sender), segment);
    if (this.process === undefined) this.receive(context, work);
    else this.turn(context, work);
  }

  fire(context: ProcessContext, timer: TimerName): void {
    this.dueUs[timer] = Infinity;
    this.turn(context, () => {
      if (timer === 'system') this.loop.take()?.run();
      else if (this.busyUntilUs === 0) this.process?.threads.runNextCallback();
    });
  }

  crash(kind: CrashKind): void {
    if (this.process !== undefined) this.device(TimerHistory).narrateLoss(this.process.loop.timers());
    this.dispose();
    this.loop = new CallbackQueue(() => this.nowUs);
    this.dueUs = { callback: Infinity, system: Infinity };
    for (const device of this.devices.values()) device.crash?.(kind);
    this.busyUntilUs = 0;
    this.delayedOutputUs = -1;
  }

  wipeDisk(): void {
    for (const device of this.devices.values()) device.wipeDisk?.();
  }

  resetConnections(peers: readonly NodeId[]): void {
    this.device(Network).resetConnections(peers);
  }

  controlConnection(fault: ConnectionFault): void {
    this.network?.control(fault);
    (this.devices.get(FileHolds) as FileHolds | undefined)?.control(fault);
  }

  waits(): readonly string[] {
    if (this.process === undefined)
      return ['its process has exited', ...this.abandoned.map((place) => `leaving the await at ${place} unfinished`)];
    const places = this.process.waits();
    return places.length === 0 ? ['its process is idle'] : places.map((place) => `waiting at ${place}`);
  }

  pendingWork(): PendingWork {
    const history = this.device(TimerHistory);
    const leftover = this.process?.leftover;
    const timers = (this.process?.threads.members ?? [])
      .flatMap(({ loop }) => loop.timers())
      .map(([timer, dueUs]) => {
        const pending = history.pending(timer, dueUs + this.runAheadUs, dueUs - this.lastIoUs);
        return leftover?.adjustTimer(pending, timer, dueUs) ?? pending;
      });
    const startingUs =
      Math.max(this.network?.backlogUs ?? -Infinity, leftover?.awaitedUs ?? -Infinity) + this.runAheadUs;
    return { node: this.host.node, timers, ownCodeUs: history.ownCodeUs, startingUs };
  }

  connectionProblems(): ConnectionProblems {
    const { network } = this;
    // A process that has ended or restarted has a better reason for not serving.
    const isFirstStart = this.starts === Number(this.process !== undefined);
    return {
      node: this.host.node,
      localhostAttempts: [...(network?.localhostAttempts.values() ?? [])],
      unserved: isFirstStart ? network?.whyUnserved() : undefined,
      wrongPort: network?.wrongPort(),
      wrongAddresses: [...this.device(GuestHistory).wrongAddresses],
    };
  }

  /** Unlike `device`, it creates nothing, and so keeps the order in which devices are flushed. */
  private get network(): Network | undefined {
    return this.devices.get(Network) as Network | undefined;
  }

  abandonedAwaits(): readonly string[] {
    const places = this.process?.leftover?.isRunning ? this.process.waits() : this.abandoned;
    return places.map((place) => `${this.host.node} at ${place}`);
  }

  unawaitedErrors(): readonly string[] {
    const errors = this.process?.leftover?.unawaitedErrors() ?? this.errorsAtExit;
    return errors.map((error) => `${this.host.node} at ${error}`);
  }

  assertingCallbacks(): readonly AssertingCallback[] {
    const callbacks = this.process?.leftover?.assertingCallbacks() ?? this.callbacksAtExit;
    return callbacks.map(({ place, hasRun }) => ({ place: `${this.host.node} at ${place}`, hasRun }));
  }

  dispose(): void {
    this.process?.dispose();
    this.process = undefined;
  }

  private ended(params: ProcessParams, { code, signal, failure, isFatal, awaits = [], isStuck }: Ending): void {
    const leftover = this.process?.leftover;
    this.abandoned = code === 0 && leftover !== undefined ? this.process!.waits() : awaits;
    this.errorsAtExit = leftover?.unawaitedErrors() ?? [];
    this.callbacksAtExit = leftover?.assertingCallbacks() ?? [];
    this.process = undefined;
    if (code !== 0 || !leftover?.isRunning)
      this.observe({
        type: 'process-exited',
        code,
        signal,
        ...(isStuck === true && { isStuck }),
      });
    for (const device of this.devices.values()) device.processEnded?.();
    const isExpected = params.restart || this.device(GuestHistory).hasHalted;
    if (failure !== undefined && (isFatal || !isExpected))
      this.host.fail(failure.property, failure.text, failure.place);
    else if (params.restart && code !== 0) this.loop.after(RESTART_DELAY_US, 'restart', () => this.restart(params));
  }

  /** A process's actors need a new incarnation, so their whole node restarts with the process. */
  private restart(params: ProcessParams): void {
    const { host } = this;
    if (this.device(GuestHistory).hasGuests) host.callActors(0, () => host.reboot());
    else this.start(params);
  }

  private flush(): void {
    for (const device of this.devices.values()) device.flush?.();
  }

  /** Delays an output until the node's clock has caught up with the blocked process. */
  private later<T>(output: T, emit: (output: T) => void): void {
    this.loop.after(0, 'output', () => emit(output));
  }

  private stayBusy(): void {
    this.busyUntilUs = this.nowUs + 1;
    this.loop.after(0, 'unblock', () => this.unblock());
  }

  private unblock(): void {
    this.delayedOutputUs = -1;
    this.busyUntilUs = 0;
    this.currentContext().unstashAll();
  }

  private setTimer(context: ProcessContext, name: TimerName, dueUs: number, nowUs: number): void {
    // An overdue timer keeps its place among the events that were delayed by a pause.
    if (Math.max(dueUs, nowUs) === Math.max(this.dueUs[name], nowUs)) return;
    this.dueUs[name] = dueUs;
    if (dueUs === Infinity) context.cancelTimer(name);
    else context.setTimer(name, Math.max(0, dueUs - nowUs) / 1000, { type: name });
  }

  private currentContext(): ProcessContext {
    assert(this.context !== undefined, 'a process produced output outside of its turn');
    return this.context;
  }
}

/** Returns the definition of the actor that runs this node's process. */
export function bindTo(host: MachineHost): AnyActorDefinition {
  requireWorkingDrain();
  requireWorkingHooks();
  const machine = (host.machine ??= new SimulatedMachine(host)) as SimulatedMachine;
  const guests = (host.embedding = new Guests(machine, sharedPackages));
  const segment = (context: ProcessContext, _state: null, message: TcpSegment): void =>
    machine.receiveSegment(context, message);
  const on: Handlers<null, MessageOf<typeof ProcessMessages>> = {
    callback: (context) => machine.fire(context, 'callback'),
    system: (context) => machine.fire(context, 'system'),
    signal: (context, _state, { signal }) => machine.receive(context, () => machine.process?.receiveSignal(signal)),
    message: (context, _state, { value }) => machine.receive(context, () => machine.receiveMessage(value)),
    'from-actors': (context) => machine.receive(context, () => guests.inbox.passOldest()),
    'tcp-syn': segment,
    'tcp-syn-ack': segment,
    'tcp-data': segment,
    'tcp-fin': segment,
    'tcp-ack': segment,
    'tcp-probe': segment,
    'tcp-reset': segment,
  };
  return {
    messages: ProcessMessages,
    init: () => null,
    start: (context: ProcessContext, _state, params: ProcessParams) =>
      machine.turn(context, () => machine.boot(params)),
    on,
  };
}
