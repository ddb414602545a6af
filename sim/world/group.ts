import { assert } from '../../runtime/assert.js';
import type { NodeId } from '../../runtime/actor/address.js';
import { DEFAULT_MAX_FRAME_BYTES, type Envelope } from '../../runtime/actor/envelope.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { WriteAheadLogOptions } from '../../runtime/storage/index.js';
import { drawEpochUs } from '../clock/node-clock.js';
import { hashText } from '../fate.js';
import type { PlacedActivity } from '../faults/aiming/activity.js';
import type { ProcessPlan } from '../faults/plan.js';
import type { KeptMessage } from '../network/active-rule.js';
import { arrivalStrategyOf } from '../network/arrival-strategies.js';
import { FrameLimit } from '../network/frame-limit.js';
import { Links } from '../network/links.js';
import { arrivalsOf } from '../network/scenario-latency.js';
import { DEFAULT_MAX_STEPS, type RunSettings, type TurnFailure } from '../run.js';
import type { NodePlan, RunSpec, Scenario, WorkItem } from '../scenario.js';
import { FingerprintChains } from '../trace/fingerprint.js';
import { lostRecord } from '../trace/lost-record.js';
import { TraceRecorder } from '../trace/trace-recorder.js';
import { Agenda } from './agenda.js';
import type { Command } from '../faults/command.js';
import { MessageWatches } from '../faults/message-watches.js';
import { NameTable } from './name-table.js';
import type { Database } from './host/machine.js';
import { NodeHost } from './host/node-host.js';
import type { NodeWorld } from './host/node-world.js';
import { databaseOf, type DatabaseKind } from '../process-nodes.js';
import { OutsideWork } from './outside-work.js';
import type { PreparedRun } from './inputs/prepared-run.js';
import type { Arrival, Halt, LastStep, PlacedObservation, UsedNames, WindowPlan, WindowReport } from './report.js';
import type { RunHooks } from './run-hooks.js';
import type { StepOf } from './inputs/step-address.js';
import { isKept } from './turn-failures.js';

export interface GroupOptions {
  readonly prepared: PreparedRun;
  /** The indexes of the nodes that this group hosts. */
  readonly hosted: readonly number[];
  readonly settings: RunSettings;
  readonly hooks: RunHooks;
  /** Called before each actor handler runs, for breakpoints. */
  readonly beforeTurn?: ((node: NodeId, step: number) => void) | undefined;
}

const MAX_EVENTS_PER_WINDOW = 1_000_000;

/**
 * The nodes that share a thread. The group simulates one slice of virtual time (a window) at a time, node by node. A
 * window is as long as the minimum link latency, so nothing that a node does can reach another node within the same
 * window. The result therefore does not depend on how nodes are grouped. Single-threaded runs use this class too.
 */
export class Group implements NodeWorld {
  readonly seed: number;
  readonly seedHash: number;
  readonly epochUs: number;
  readonly scenario: Scenario;
  readonly nodes: readonly NodePlan[];
  readonly workload: readonly WorkItem[];
  readonly processPlan: ProcessPlan;
  readonly recordings: RunSpec['recordings'];
  readonly storage: WriteAheadLogOptions;
  readonly names: NameTable;
  readonly links: Links;
  readonly frameLimit: FrameLimit;
  readonly chains: FingerprintChains;
  readonly trace: TraceRecorder | undefined;
  readonly settings: RunSettings;
  readonly hooks: RunHooks;
  readonly isNarrated: boolean;
  readonly maxStepsPerNode: number;
  readonly maxEventsPerWindow = MAX_EVENTS_PER_WINDOW;
  readonly beforeTurn: ((node: NodeId, step: number) => void) | undefined;

  readonly lookAheadUs: number;
  /** By node index. Undefined for nodes in other groups. */
  private readonly hosts: (NodeHost | undefined)[];
  private readonly agenda: Agenda;
  readonly outside: OutsideWork;
  watches: MessageWatches | undefined;
  private databaseKinds: ReadonlyMap<NodeId, DatabaseKind | undefined> | undefined;
  private running: NodeHost | undefined;
  private steps = 0;
  private lastStep: LastStep | undefined;
  private observations: PlacedObservation[] = [];
  private narrations: PlacedObservation[] = [];
  private halts: Halt[] = [];
  activities: PlacedActivity[] = [];
  private failures: TurnFailure[] = [];
  private departures: Arrival[] = [];

  constructor(private readonly options: GroupOptions) {
    const { prepared, hosted, settings, hooks } = options;
    const { setup, scenario, timing, randomSeed: seed } = prepared;
    this.seed = seed;
    this.seedHash = hashText(`seed ${seed}`);
    this.scenario = scenario;
    this.nodes = setup.nodes;
    this.workload = setup.workload;
    this.processPlan = prepared.plan.processes ?? {};
    this.recordings = prepared.recordings;
    this.storage = setup.storage ?? {};
    this.settings = settings;
    this.hooks = hooks;
    this.isNarrated = prepared.isFollowed || settings.narrate === true;
    this.maxStepsPerNode = settings.maxSteps ?? DEFAULT_MAX_STEPS;
    this.beforeTurn = options.beforeTurn;
    this.trace = settings.keepTrace === true ? new TraceRecorder() : undefined;
    this.lookAheadUs = timing.lookAheadUs;
    this.epochUs = setup.epochMs === undefined ? drawEpochUs(this.seedHash) : setup.epochMs * 1000;
    this.names = new NameTable(setup.nodes.map((node) => node.id));
    this.chains = new FingerprintChains(setup.nodes.length);
    const latency = arrivalsOf(scenario, setup, this.seedHash, this.names.nodeHashes);
    const { arrivalPlan } = prepared;
    const planned = arrivalPlan === undefined ? latency : arrivalStrategyOf(arrivalPlan, latency);
    this.links = new Links(
      this.seedHash,
      this.names.nodeHashes,
      hooks.arrivals ?? planned,
      this.lookAheadUs,
      hooks.saltAt,
    );
    this.frameLimit = new FrameLimit(scenario.maxFrameBytes ?? DEFAULT_MAX_FRAME_BYTES);
    this.hosts = setup.nodes.map(() => undefined);
    for (const index of hosted) this.hosts[index] = new NodeHost(this, index, setup.nodes[index]!);
    this.agenda = new Agenda(setup.nodes.length);
    this.outside = new OutsideWork(setup, this.names, (index) => this.hosts[index] !== undefined);
  }

  /** The first window of virtual time in which a node of this group has an event. */
  get nextWindow(): number {
    return Math.min(this.agenda.nextWindow, this.windowOf(this.outside.nextTimeUs));
  }

  /**
   * Queues the messages from other threads, executes the commands, and runs all nodes to the end of the current window
   * of virtual time. It then continues with later windows until it has something to report or reaches `limitWindow`.
   */
  run(plan: WindowPlan, arrivals: readonly Arrival[]): WindowReport {
    const { window, commands, limitWindow } = plan;
    for (const { to, arrivalUs, order, sentAtUs, envelope } of arrivals) {
      this.deliver(to, arrivalUs, order, sentAtUs, envelope);
    }
    for (const command of commands) this.execute(command, window * this.lookAheadUs);
    // When a command ends a fault, the fault's held messages are released. Deliver them only after all commands have
    // run, because a later `lose-in-flight` command must be able to drop them. That is impossible once another thread
    // has them.
    this.deliverReleased(window * this.lookAheadUs);
    let last = window;
    this.runWindow(last);
    for (let next = this.nextWindow; next < limitWindow && !this.hasOutput(plan); next = this.nextWindow) {
      last = next;
      this.runWindow(last);
    }
    return this.report(last, plan);
  }

  /** The two halves of each hosted node's running hash, for the fingerprint. */
  lanes(): readonly { readonly nodeIndex: number; readonly lanes: readonly [number, number] }[] {
    return this.options.hosted.map((nodeIndex) => ({ nodeIndex, lanes: this.chains.lanesOf(nodeIndex) }));
  }

  usedNames(): UsedNames {
    const hosts = this.hosts.filter((host) => host !== undefined);
    return {
      actors: hosts.flatMap(({ actorNode }) => actorNode?.actorPaths() ?? []).filter((path) => !path.includes('/')),
      messages: this.names.typeNames(),
      faultPoints: hosts.flatMap(({ faultPoints }) => faultPoints.reached()),
      abandonedAwaits: hosts.flatMap(({ machineHost }) => machineHost?.machine?.abandonedAwaits() ?? []),
      unawaitedErrors: hosts.flatMap(({ machineHost }) => machineHost?.machine?.unawaitedErrors() ?? []),
      assertingCallbacks: hosts.flatMap(({ machineHost }) => machineHost?.machine?.assertingCallbacks() ?? []),
      connectionProblems: hosts.flatMap(({ machineHost }) => machineHost?.machine?.connectionProblems() ?? []),
      probes: hosts.flatMap(({ machineHost }) => [...(machineHost?.machine?.probes ?? [])]),
    };
  }

  /** Ends the nodes' processes. Call it when the run is over. */
  dispose(): void {
    for (const host of this.hosts) host?.dispose();
  }

  readonly databaseAt = (node: NodeId): DatabaseKind | undefined => {
    this.databaseKinds ??= new Map(this.nodes.map((plan) => [plan.id, databaseOf(this.scenario, plan)]));
    return this.databaseKinds.get(node);
  };

  databaseOf(nodeIndex: number): Database | undefined {
    return this.hosts[nodeIndex]?.machineHost?.machine?.database;
  }

  hostOf(nodeIndex: number): NodeHost | undefined {
    return this.hosts[nodeIndex];
  }

  deliver(toIndex: number, arrivalUs: number, order: number, sentAtUs: number, envelope: Envelope): void {
    const host = this.hosts[toIndex];
    if (host === undefined) this.departures.push({ to: toIndex, arrivalUs, order, sentAtUs, envelope });
    else host.receive(arrivalUs, order, sentAtUs, envelope);
  }

  wake(nodeIndex: number, timeUs: number): void {
    const host = this.hosts[nodeIndex]!;
    // The node that is currently running is rescheduled when it finishes, so it does not need to be woken.
    if (host === this.running || host.isPaused) return;
    const window = this.windowOf(timeUs);
    if (window >= host.agendaWindow) return;
    host.agendaWindow = window;
    this.agenda.add(window, nodeIndex);
  }

  observe(nodeIndex: number, record: ObservedRecord): void {
    this.observations.push({ atUs: record.atUs, nodeIndex, record });
    this.trace?.add(record.atUs, nodeIndex, { kind: 'observation', record });
  }

  narrate(nodeIndex: number, record: ObservedRecord): void {
    this.narrations.push({ atUs: record.atUs, nodeIndex, record });
  }

  halted(nodeIndex: number, reason: string): void {
    const { step, clock } = this.hosts[nodeIndex]!;
    this.halts.push({ nodeIndex, step, atUs: clock.nowUs, reason });
  }

  diagnose(failure: TurnFailure): void {
    if (isKept(failure, this.failures)) this.failures.push(failure);
  }

  private runWindow(window: number): void {
    const endUs = (window + 1) * this.lookAheadUs;
    if (this.outside.nextTimeUs < endUs) {
      this.outside.injectUntil(endUs, (to, atUs, order, envelope) => this.deliver(to, atUs, order, atUs, envelope));
    }
    while (this.agenda.nextWindow <= window) {
      const host = this.hosts[this.agenda.take()]!;
      if (host.agendaWindow > window) continue;
      host.agendaWindow = Infinity;
      this.runNode(host, endUs);
    }
  }

  /**
   * Whether `run` must stop simulating and return to its caller. It must if the properties have something to check, or
   * if a message is waiting for another thread. It must also return after the simulation's last step.
   */
  private hasOutput({ stepsLeft, untilStep }: WindowPlan): boolean {
    return (
      this.observations.length > 0 ||
      this.narrations.length > 0 ||
      this.departures.length > 0 ||
      this.halts.length > 0 ||
      this.activities.length > 0 ||
      this.failures.length > 0 ||
      this.watches?.hasSightings === true ||
      this.steps > stepsLeft ||
      this.isTaken(untilStep)
    );
  }

  private windowOf(timeUs: number): number {
    return Math.floor(timeUs / this.lookAheadUs);
  }

  private runNode(host: NodeHost, endUs: number): void {
    this.hooks.beforeNode?.(host.index);
    const stepsBefore = host.step;
    this.running = host;
    host.runUntil(endUs);
    this.running = undefined;
    this.countSteps(host, stepsBefore);
    if (host.queue.size > 0) this.wake(host.index, host.nextEventUs);
  }

  private countSteps(host: NodeHost, stepsBefore: number): void {
    if (host.step === stepsBefore) return;
    this.steps += host.step - stepsBefore;
    const { nowUs } = host.clock;
    const last = this.lastStep;
    if (last === undefined || nowUs > last.atUs || (nowUs === last.atUs && host.index > last.nodeIndex)) {
      this.lastStep = { nodeIndex: host.index, step: host.step, atUs: nowUs };
    } else if (last.nodeIndex === host.index) {
      this.lastStep = { nodeIndex: host.index, step: host.step, atUs: nowUs };
    }
  }

  private execute(command: Command, startUs: number): void {
    switch (command.kind) {
      case 'add-link-rule':
        return this.links.add(command.rule, startUs);
      case 'remove-link-rule':
        return this.links.remove(command.name, command.from);
      case 'heal-links-within':
        return this.links.healWithin(command.nodes);
      case 'lose-in-flight':
        return this.loseInFlight(command, startUs);
      case 'list-timers':
        if (command.searchAfterUs !== undefined)
          for (const index of this.hosts.keys()) this.databaseOf(index)?.searchForJobs(command.searchAfterUs);
        return;
      case 'watch-messages':
        this.watches = new MessageWatches(command.watches, this.hosts.length);
        return;
    }
    const host = this.hosts[command.node];
    if (host === undefined) return;
    assert(host.clock.nowUs <= startUs, 'received a command for a time in the past');
    host.clock.nowUs = startUs;
    const stepsBefore = host.step;
    this.executeAt(host, command);
    this.countSteps(host, stepsBefore);
  }

  private deliverReleased(startUs: number): void {
    for (const message of this.links.takeReleased()) {
      const { to, order, sentAtUs, latencyUs, envelope, lostBy } = message;
      if (lostBy === '') this.deliver(to, startUs + latencyUs, order, sentAtUs, envelope);
      else this.recordLost(message, startUs, lostBy);
    }
  }

  private loseInFlight(command: Command & { readonly kind: 'lose-in-flight' }, startUs: number): void {
    const { name, from, to } = command;
    assert(this.departures.length === 0, 'a message left the group before all commands of the window boundary had run');
    for (const message of this.links.takeKept(from, to)) this.recordLost(message, startUs, name);
    const isFrom = new Uint8Array(this.hosts.length);
    for (const index of from) isFrom[index] = 1;
    for (const index of to) {
      const host = this.hosts[index];
      if (host === undefined) continue;
      host.clock.nowUs = startUs;
      host.loseInFlight(isFrom, name);
      if (command.isReset) host.machineHost?.machine?.resetConnections(from.map((peer) => this.names.nodes[peer]!));
    }
  }

  private recordLost({ from, envelope, sentAtUs }: KeptMessage, atUs: number, by: string): void {
    const at = { node: this.names.nodes[from]!, step: envelope.causeStep, atUs };
    this.trace?.add(atUs, from, lostRecord(at, envelope, sentAtUs, by));
  }

  private executeAt(host: NodeHost, command: Command & { readonly node: number }): void {
    switch (command.kind) {
      case 'start':
        return host.start();
      case 'crash':
        host.crash(command.loss);
        return this.catchUp(host);
      case 'pause':
        return host.pause();
      case 'resume':
        host.resume();
        return this.catchUp(host);
      case 'shift-wall-clock':
        return host.clock.shiftWall(command.byUs);
      case 'set-clock-rate':
        host.setClockRate(command.ppm);
        return this.catchUp(host);
      case 'set-turn-time':
        host.setTurnTime(command.turnUs);
        return this.catchUp(host);
      case 'wipe-disk':
        return host.wipeDisk(command.isRenewed);
      case 'set-program':
        host.program = command.program;
        return;
      case 'add-fault-point':
        return host.faultPoints.add(command.name, command.rule);
      case 'remove-fault-point':
        return host.faultPoints.remove(command.name);
      case 'database-fault':
        return this.databaseOf(host.index)?.inject(command.fault);
      case 'connection-fault':
        return host.machineHost?.machine?.controlConnection(command.fault);
      case 'add-disk-fault':
        return host.diskFaults.add(command.name, command.faults);
      case 'remove-disk-fault':
        return host.diskFaults.remove(command.name);
    }
  }

  /** Reschedules a node after a pause or slowdown ends, because its events may now be due sooner. */
  private catchUp(host: NodeHost): void {
    if (host.queue.size > 0) this.wake(host.index, host.nextEventUs);
  }

  private report(window: number, { untilStep, commands }: WindowPlan): WindowReport {
    const { steps, lastStep, observations, narrations, halts, failures, departures, activities } = this;
    const trace = this.trace?.take() ?? [];
    this.steps = 0;
    if (observations.length > 0) this.observations = [];
    if (narrations.length > 0) this.narrations = [];
    if (halts.length > 0) this.halts = [];
    if (activities.length > 0) this.activities = [];
    if (failures.length > 0) this.failures = [];
    if (departures.length > 0) this.departures = [];
    const sightings = this.watches?.take() ?? [];
    return {
      window,
      nextWindow: this.nextWindow,
      steps,
      lastStep,
      observations,
      narrations,
      trace,
      halts,
      failures,
      sightings,
      departures,
      activities,
      pending:
        commands.at(-1)?.kind === 'list-timers'
          ? this.hosts.flatMap((host) => host?.machineHost?.machine?.pendingWork() ?? [])
          : undefined,
      isUntilStepReached: this.isTaken(untilStep),
    };
  }

  /** Whether a node of this group has executed the given step. */
  private isTaken(step: StepOf | undefined): boolean {
    const host = step === undefined ? undefined : this.hosts[step.nodeIndex];
    return step !== undefined && host !== undefined && host.step >= step.step;
  }
}
