import { timeOfUs } from '../trace/first-difference.js';
import { StateCensus } from '../trace/state-census.js';
import { FaultLedger } from '../faults/fault-ledger.js';
import { Judge } from '../properties/judge.js';
import { whyProgressIsNotRequired } from '../properties/progress-required.js';
import type { EndOfRun, Violation } from '../properties/property.js';
import { automaticProperties } from '../protocol-checks/automatic.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import {
  DEFAULT_MAX_STEPS,
  type DeadLetterCount,
  type RunResult,
  type RunSettings,
  type TraceRecord,
  type TurnFailure,
} from '../run.js';
import { foldFingerprint } from '../trace/fingerprint.js';
import { failureGroup } from '../trace/failure-group.js';
import { mergeInTraceOrder } from '../trace/trace-recorder.js';
import { Usage } from '../properties/usage.js';
import { CommandCopies } from './command-copies.js';
import { accessLogOf, queryOf, recordingsOf, withAdvice, type DatabaseAt } from './final-databases.js';
import type { FinalDatabase } from './host/machine.js';
import type { PreparedRun } from './inputs/prepared-run.js';
import type { LastStep, UsedNames, WindowPlan, WindowReport } from './report.js';
import { describeStall } from './stall.js';
import { readStepAddress, type StepOf } from './inputs/step-address.js';
import { Phases } from './phases.js';
import { ProcessWork } from './process-work.js';
import { crashOf, FAILURES_KEPT, isNeverTolerated } from './turn-failures.js';

/** The final state of the nodes, collected from all threads at the end of a run. */
export interface FinalState {
  /** The two 32-bit halves of each node's running hash, by node index. */
  readonly lanes: readonly (readonly [number, number])[];
  /** A copy of the state of an actor, or undefined. */
  state(nodeIndex: number, actorPath: string): unknown;
  /** Describes what the actors of a running node are waiting for. */
  waits(nodeIndex: number): readonly string[];
  /** The messages that a node could not deliver. */
  deadLetters(nodeIndex: number): readonly DeadLetterCount[];
  readonly database: (nodeIndex: number) => FinalDatabase | undefined;
  /** One entry for each thread that hosts nodes. */
  usedNames(): readonly UsedNames[];
}

/** How far a run has advanced. */
export interface Progress {
  /** Every event before this virtual time has been executed. */
  readonly atMs: number;
  /** The last step taken, as `node:step`. */
  readonly lastStep: string;
  /** The number of trace records so far, if the trace is recorded. */
  readonly traceLength: number;
}

/**
 * Coordinates one run. It decides which slice of virtual time (window) is simulated next and which faults apply, and
 * passes observations to the properties. It is synchronous and knows nothing about threads. The caller calls `next`,
 * runs the returned window on all nodes, and then calls `finish`.
 */
export class World {
  readonly ledger: FaultLedger;
  private readonly checker: Judge;
  /** Why the liveness checks are skipped, if they are. */
  private livenessSkipReason: string | undefined;
  private readonly census: StateCensus | undefined;
  private readonly usage: Usage | undefined;
  private readonly healWindow: number;
  private readonly phases: Phases;
  private readonly work: ProcessWork | undefined;
  private readonly maxSteps: number;
  private readonly untilStep: StepOf | undefined;
  private readonly trace: TraceRecord[] = [];
  private readonly accessRecords: ObservedRecord[] = [];
  private readonly narration: ObservedRecord[] = [];
  private readonly failures: TurnFailure[] = [];
  private readonly crashes: Violation[] = [];
  private readonly commands = new CommandCopies();
  private nextFreeWindow = 0;
  /** Like `nextFreeWindow`, but without a last window that only asked for the processes' timers. */
  private busyWindows = 0;
  private hasHealed = false;
  /** The indexes of the nodes whose faults are undone at the end of the fault phase. */
  private core: readonly number[];
  /** True if the run ends early, for example because a property failed or `untilStep` was taken. */
  isStopped = false;
  private steps = 0;
  private lastStep: LastStep | undefined;
  /** The type of each node's last observation, by node index. */
  private readonly lastObserved: string[] = [];
  /** When the cluster became idle, which means that no node had a pending event. */
  private idleFromUs: number | undefined;

  constructor(
    private readonly prepared: PreparedRun,
    private readonly settings: RunSettings,
    saltAt?: (atUs: number) => number,
  ) {
    const { scenario, setup, plan, timing } = prepared;
    this.ledger = new FaultLedger(plan, setup, prepared.randomSeed, timing.faultUs, saltAt);
    this.core = [...prepared.core, ...prepared.unlessHit.map(({ node }) => node)];
    this.livenessSkipReason = this.whyNotOwed();
    this.usage = settings.trackUsage === true ? new Usage() : undefined;
    const automatic = automaticProperties(scenario, this.ledger.counts);
    this.checker = new Judge(scenario, setup, this.livenessSkipReason === undefined, this.usage, automatic);
    this.census = settings.countStates === true ? new StateCensus(scenario, setup) : undefined;
    this.healWindow = this.windowFrom(timing.faultUs);
    this.phases = new Phases(prepared);
    this.work = plan.processes && new ProcessWork(prepared, this.ledger, this.phases);
    this.maxSteps = settings.maxSteps ?? DEFAULT_MAX_STEPS;
    this.untilStep = settings.untilStep === undefined ? undefined : readStepAddress(settings.untilStep, setup);
  }

  /**
   * Returns the next window of virtual time in which something happens. That can be a node's event, a fault, or the end
   * of a phase. `groupsNextWindow` is the first window in which a node has an event.
   */
  nextWindow(groupsNextWindow: number): number {
    const { nextFreeWindow } = this;
    if (nextFreeWindow === 0) return 0;
    return Math.max(nextFreeWindow, Math.min(groupsNextWindow, this.nextFaultWindow()));
  }

  /**
   * Starts the next window of virtual time and applies the faults that are due. Returns undefined at the end of the
   * run.
   */
  next(groupsNextWindow: number): WindowPlan | undefined {
    if (this.isStopped) return undefined;
    const { ledger, nextFreeWindow } = this;
    const window = this.nextWindow(groupsNextWindow);
    if (window >= this.endWindow) {
      if (groupsNextWindow === Infinity) this.idleFromUs = this.busyWindows * this.prepared.timing.lookAheadUs;
      return undefined;
    }
    if (nextFreeWindow === 0) ledger.startAll();
    const nowUs = window * this.prepared.timing.lookAheadUs;
    if (window < this.healWindow) ledger.advance(nowUs);
    else if (!this.hasHealed) this.heal(nowUs);
    else if (ledger.schedule.nextDueUs <= nowUs) this.phases.advanceLateFaults(ledger, nowUs);
    this.work?.advance(nowUs);
    const due = ledger.takeCommands();
    const commands =
      this.phases.waitsForTimers && window === this.endWindow - 1 ? [...due, this.work!.listCommand] : due;
    const { untilStep } = this;
    return { window, commands, limitWindow: this.nextFaultWindow(), stepsLeft: this.maxSteps - this.steps, untilStep };
  }

  /**
   * Processes the threads' reports. Each report covers its thread's latest window of virtual time. The reports can be
   * in any order.
   */
  finish(reports: readonly WindowReport[]): void {
    for (const report of reports) this.takeIn(report);
    this.takeFailures(reports);
    this.takeHalts(reports);
    if (this.settings.keepTrace === true) this.takeTrace(reports);
    this.takeSightings(reports);
    this.takeObservations(reports);
    this.takeNarrations(reports);
    this.work?.take(reports, this.steps);
    if (this.steps > this.maxSteps) {
      this.addCrash('step-limit', `the run took more than ${this.maxSteps} steps; raise maxSteps if this is expected`);
    }
    if (this.checker.violations.length > 0 || this.crashes.length > 0) this.isStopped = true;
  }

  get progress(): Progress {
    return {
      atMs: Math.min(this.nextFreeWindow * this.prepared.timing.lookAheadUs, this.phases.endUs) / 1000,
      lastStep: this.lastStepAddress(),
      traceLength: this.trace.length + (this.settings.keepTrace === true ? this.ledger.trace.length : 0),
    };
  }

  /** Runs the end-of-run checks, unless the run stopped early, and builds the result. */
  result(final: FinalState, wallMs: number, onEnd?: (end: EndOfRun) => void): RunResult {
    const { prepared, checker, settings } = this;
    const { seed, setup, plan } = prepared;
    const simulatedMs = this.simulatedMs();
    if ((!this.isStopped && !prepared.isCut) || this.needsEarlyEndCheck())
      this.checkEnd(this.endOfRun(final, simulatedMs), onEnd);
    const applicable = this.applicableViolations(checker.violations).map((violation) =>
      this.explainStall(violation, final),
    );
    const violations = [...this.crashes, ...applicable];
    const deadLetters = setup.nodes.flatMap((_, index) => final.deadLetters(index));
    const result: RunResult = {
      seed,
      fingerprint: foldFingerprint(final.lanes),
      steps: this.steps,
      simulatedMs,
      wallMs,
      verdict: violations.length === 0 ? 'passed' : 'failed',
      violations: withAdvice(violations, setup, final),
      ...(this.livenessSkipReason === undefined ? {} : { progressNotOwed: this.livenessSkipReason }),
      reached: checker.reached,
      setup,
      plan: this.work?.plan ?? plan,
      faults: { ...this.ledger.counts },
      ...(this.work && { faultHits: this.work.hits.count }),
      ...(this.work && settings.keepTrace === true && { firstWrites: this.work.firstWrites.all() }),
      ...(prepared.arrivalPlan === undefined ? {} : { arrivals: prepared.arrivalPlan }),
      ...(this.census === undefined ? {} : { states: this.census.states() }),
      ...(this.usage === undefined ? {} : { usage: this.finishUsage(this.usage, final) }),
      ...(deadLetters.length > 0 ? { deadLetters } : {}),
      ...(this.failures.length > 0 ? { failures: this.failures } : {}),
      ...(settings.keepTrace === true ? { trace: this.wholeTrace(), ...recordingsOf(setup, final.database) } : {}),
      ...(settings.narrate === true ? { narration: this.narration } : {}),
      ...(checker.figures === undefined ? {} : { figures: checker.figures }),
      ...(checker.exemptions && { exemptions: checker.exemptions }),
      ...(violations.length === 0
        ? {}
        : { failureGroup: failureGroup(violations[0]!, setup, this.lastObserved, this.failures) }),
    };
    // This comes last, because it queries the servers.
    const accessLog = settings.keepAccesses === true ? this.takeAccessLog(final.database) : undefined;
    return accessLog === undefined ? result : { ...result, accessLog };
  }

  /** With `keepAccesses`: the accesses since the last call. It may query the servers, so call it while they are idle. */
  takeAccessLog(databaseAt: DatabaseAt): RunResult['accessLog'] {
    return accessLogOf(this.prepared.setup, databaseAt, this.accessRecords.splice(0));
  }

  private heal(nowUs: number): void {
    this.hasHealed = true;
    this.core = this.nodesToHeal();
    this.livenessSkipReason = this.whyNotOwed();
    if (!this.phases.allowsLateFaults) return this.ledger.heal(this.core, nowUs);
    this.ledger.endUnaimed(nowUs);
    this.phases.advanceLateFaults(this.ledger, nowUs);
  }

  private get endWindow(): number {
    return this.windowFrom(this.phases.endUs);
  }

  private needsEarlyEndCheck(): boolean {
    const { endsWhen = '', checksEarlyEnd } = this.prepared.scenario;
    const { reached, violations } = this.checker;
    return checksEarlyEnd === true && reached[endsWhen] === 1 && violations.length + this.crashes.length === 0;
  }

  private finishUsage(usage: Usage, final: FinalState): readonly string[] {
    const { scenario, setup, seed } = this.prepared;
    usage.addNames(
      'node',
      setup.nodes.map(({ id }) => id),
    );
    usage.addNames(
      'injected-fault',
      this.ledger.trace.map(({ name }) => name),
    );
    for (const used of final.usedNames()) {
      const { actors, messages, faultPoints, abandonedAwaits, assertingCallbacks, probes } = used;
      for (const error of used.unawaitedErrors) usage.addNames('unawaited-error', [`${error}\t${seed}`]);
      usage.addNames('probe', probes);
      for (const { wrongAddresses } of used.connectionProblems) usage.addNames('wrong-address', wrongAddresses);
      usage.addNames('abandoned-await', abandonedAwaits);
      for (const { place, hasRun } of assertingCallbacks) usage.addNames(hasRun ? 'hit' : 'idle-callback', [place]);
      usage.addNames('actor', actors);
      usage.addNames('message', messages);
      usage.addNames('fault-point', faultPoints);
    }
    this.work?.recordUsage(usage, !this.isStopped);
    this.checker.recordUsage(this.checker.reached[scenario.endsWhen ?? ''] === 1);
    return usage.toArray();
  }

  /**
   * Runs the end-of-run checks. It first checks again that a quorum is up. A restarted node may have halted after
   * finding that its disk had lost data.
   */
  private checkEnd(end: EndOfRun, onEnd: ((end: EndOfRun) => void) | undefined): void {
    onEnd?.(end);
    const { scenario, setup } = this.prepared;
    this.livenessSkipReason ??= whyProgressIsNotRequired(scenario, setup, end.core);
    this.checker.end(end, this.lastStepAddress(), this.livenessSkipReason === undefined);
  }

  /**
   * An exhaustive search drops messages on purpose, and the cluster cannot be expected to make progress then. For such
   * runs, this removes the violations of `eventually` properties.
   */
  private applicableViolations(violations: readonly Violation[]): readonly Violation[] {
    const { arrivalPlan } = this.prepared;
    const isProgressRequired = arrivalPlan?.kind !== 'listed' || arrivalPlan.owesProgress;
    return isProgressRequired ? violations : violations.filter(({ kind }) => kind !== 'eventually');
  }

  /**
   * The next window of virtual time that starts with a fault event, the end of the fault phase, or the end of the run.
   */
  private nextFaultWindow(): number {
    const lastWindow = this.endWindow - Number(this.phases.waitsForTimers);
    return Math.min(
      this.hasHealed ? Infinity : this.healWindow,
      lastWindow,
      this.windowFrom(Math.min(this.ledger.schedule.nextDueUs, this.work?.traffic?.dueUs ?? Infinity)),
    );
  }

  /** The first window of virtual time that starts at or after this time. */
  windowFrom(timeUs: number): number {
    return Math.ceil(timeUs / this.prepared.timing.lookAheadUs);
  }

  private simulatedMs(): number {
    return this.isStopped ? this.progress.atMs : this.phases.endUs / 1000;
  }

  private takeIn({ window, steps, pending, lastStep, isUntilStepReached }: WindowReport): void {
    this.nextFreeWindow = Math.max(this.nextFreeWindow, window + 1);
    this.steps += steps;
    if (steps > 0 || pending === undefined) this.busyWindows = this.nextFreeWindow;
    if (lastStep !== undefined && (this.lastStep === undefined || isLater(lastStep, this.lastStep)))
      this.lastStep = lastStep;
    if (isUntilStepReached) this.isStopped = true;
  }

  private takeHalts(reports: readonly WindowReport[]): void {
    if (reports.every(({ halts }) => halts.length === 0)) return;
    const halts = reports
      .flatMap((report) => report.halts)
      .sort((a, b) => a.atUs - b.atUs || a.nodeIndex - b.nodeIndex);
    for (const { nodeIndex, step, atUs, reason } of halts) {
      if (this.ledger.nodeHalted(nodeIndex)) continue;
      const node = this.prepared.setup.nodes[nodeIndex]!.id;
      const message = `${node} halted: ${reason}`;
      this.crashes.push({
        property: 'node-halted',
        kind: 'crash',
        step: `${node}:${step}`,
        atMs: atUs / 1000,
        message,
      });
    }
  }

  /**
   * Collects the errors that handlers threw. One error often causes others, so only the first becomes a violation. The
   * rest are listed in the run's `failures`.
   */
  private takeFailures(reports: readonly WindowReport[]): void {
    if (reports.every(({ failures }) => failures.length === 0)) return;
    const { setup, scenario } = this.prepared;
    const indexOf = new Map(setup.nodes.map(({ id }, index) => [id, index]));
    const failures = reports
      .flatMap((report) => report.failures)
      .sort((a, b) => a.atUs - b.atUs || indexOf.get(a.node)! - indexOf.get(b.node)!);
    this.failures.push(...failures.slice(0, FAILURES_KEPT - this.failures.length));
    const first = failures.find((failure) => scenario.toleratesActorFailures !== true || isNeverTolerated(failure));
    if (first === undefined) return;
    this.crashes.push(crashOf(first));
    if (!this.failures.includes(first)) this.failures.push(first);
  }

  private takeTrace(reports: readonly WindowReport[]): void {
    for (const { record } of mergeInTraceOrder(reports.map(({ trace }) => trace)))
      if (record.kind !== 'observation' || !this.commands.isCopy(record.record)) this.trace.push(record);
  }

  private takeSightings(reports: readonly WindowReport[]): void {
    if (reports.every(({ sightings }) => sightings.length === 0)) return;
    const nextLineUs = this.nextFreeWindow * this.prepared.timing.lookAheadUs;
    const sightings = reports.flatMap((report) => report.sightings);
    sightings.sort((a, b) => a.atUs - b.atUs || a.nodeIndex - b.nodeIndex || a.place - b.place);
    for (const sighting of sightings) this.ledger.schedule.reactToMessage(sighting, nextLineUs);
  }

  private takeObservations(reports: readonly WindowReport[]): void {
    if (reports.every(({ observations }) => observations.length === 0)) return;
    const { ledger, checker } = this;
    const nextLineUs = this.nextFreeWindow * this.prepared.timing.lookAheadUs;
    for (const { record, nodeIndex } of mergeInTraceOrder(reports.map(({ observations }) => observations))) {
      if (this.commands.isCopy(record)) continue;
      this.lastObserved[nodeIndex] = record.observation.type;
      ledger.schedule.react(record.observation.type, record.node, nextLineUs);
      this.work?.observe(record);
      checker.observe(record);
      this.census?.observe(record);
      if (checker.violations.length > 0) return;
    }
    const { endsWhen } = this.prepared.scenario;
    if (endsWhen !== undefined && checker.reached[endsWhen] === 1) this.isStopped = true;
  }

  private takeNarrations(reports: readonly WindowReport[]): void {
    for (const { record } of mergeInTraceOrder(reports.map(({ narrations }) => narrations))) {
      if (this.settings.narrate === true) this.narration.push(record);
      if (this.settings.keepAccesses === true) this.accessRecords.push(record);
      if (this.prepared.isFollowed && this.checker.violations.length === 0) this.checker.follow(record);
    }
  }

  /**
   * If a liveness property failed and no events are pending, the run has stalled. This extends the violation's message
   * to say what each node is waiting for.
   */
  private explainStall(violation: Violation, final: FinalState): Violation {
    const { idleFromUs, prepared } = this;
    if (idleFromUs === undefined || violation.kind !== 'eventually' || violation.propertyError) return violation;
    const up = new Set(this.ledger.upNodes());
    const stall = describeStall(prepared.setup, idleFromUs, (index) =>
      up.has(index) ? final.waits(index) : undefined,
    );
    return { ...violation, message: `${violation.message}; ${stall}` };
  }

  private addCrash(property: string, message: string): void {
    const atMs = (this.lastStep?.atUs ?? 0) / 1000;
    this.crashes.push({ property, kind: 'crash', step: this.lastStepAddress(), atMs, message });
  }

  private whyNotOwed(): string | undefined {
    const { scenario, setup } = this.prepared;
    const core = this.core.map((index) => setup.nodes[index]!.id);
    return whyProgressIsNotRequired(scenario, setup, core);
  }

  private nodesToHeal(): readonly number[] {
    const { core, unlessHit } = this.prepared;
    const spared = unlessHit.filter(({ node, faults }) => !faults.some((name) => this.ledger.isHit(node, name)));
    return [...core, ...spared.map(({ node }) => node)].sort((a, b) => a - b);
  }

  private lastStepAddress(): string {
    const { lastStep, prepared } = this;
    const { nodes } = prepared.setup;
    return lastStep === undefined ? `${nodes[0]!.id}:0` : `${nodes[lastStep.nodeIndex]!.id}:${lastStep.step}`;
  }

  private endOfRun(final: FinalState, simulatedMs: number): EndOfRun {
    const { core } = this;
    const { setup } = this.prepared;
    const ids = setup.nodes.map(({ id }) => id);
    const up = new Set(this.ledger.upNodes());
    // All properties share one copy of each actor's state, because they only read it and states can be large.
    const copies = new Map<string, unknown>();
    const state = (nodeIndex: number, actorPath: string): unknown => {
      const key = `${nodeIndex}/${actorPath}`;
      if (!copies.has(key)) copies.set(key, up.has(nodeIndex) ? final.state(nodeIndex, actorPath) : undefined);
      return copies.get(key);
    };
    return {
      setup,
      nodes: ids,
      core: core.filter((index) => up.has(index)).map((index) => ids[index]!),
      simulatedMs,
      healedAtMs: this.phases.healedUs / 1000,
      state: (node, actorPath) => state(ids.indexOf(node), actorPath),
      states: (actorPath) => [...up].map((index) => state(index, actorPath)).filter((found) => found !== undefined),
      query: queryOf(setup, final.database),
      waits: (node) => (up.has(ids.indexOf(node)) ? final.waits(ids.indexOf(node)) : []),
      faults: { ...this.ledger.counts },
    };
  }

  /** Merges the fault records into the trace. A fault comes before other events with the same timestamp. */
  private wholeTrace(): readonly TraceRecord[] {
    const { trace, ledger } = this;
    const merged: TraceRecord[] = [];
    let next = 0;
    for (const fault of ledger.trace) {
      while (next < trace.length && timeOfUs(trace[next]!) < fault.atUs) merged.push(trace[next++]!);
      merged.push(fault);
    }
    while (next < trace.length) merged.push(trace[next++]!);
    return cutAfter(merged, this.settings.untilStep);
  }
}

function isLater(a: LastStep, b: LastStep): boolean {
  return a.atUs > b.atUs || (a.atUs === b.atUs && a.nodeIndex >= b.nodeIndex);
}

/** The trace up to and including a step, or the whole trace if the step was never taken. */
function cutAfter(trace: readonly TraceRecord[], untilStep: string | undefined): readonly TraceRecord[] {
  if (untilStep === undefined) return trace;
  const last = trace.findLastIndex((record) => {
    // Skip `lost` records when looking for the end of the step. They can carry the sending step's number but appear
    // much later in the trace.
    if (record.kind === 'fault' || record.kind === 'lost') return false;
    const { node, step } = record.kind === 'observation' ? record.record : record;
    return `${node}:${step}` === untilStep;
  });
  return last < 0 ? trace : trace.slice(0, last + 1);
}
