import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { isIgnoredByRandomFaults } from '../faults/aiming/activity.js';
import { Aimer } from '../faults/aiming/aimer.js';
import { FirstWrites } from '../faults/aiming/first-writes.js';
import { Hits } from '../faults/aiming/hits.js';
import type { FaultLedger } from '../faults/fault-ledger.js';
import { isForMessage } from '../faults/kinds/database.js';
import { settleMsOf } from '../races/ordering/messages.js';
import { TrafficControl } from '../races/ordering/traffic-control.js';
import { paletteOf } from '../faults/palette.js';
import type { FaultPlan } from '../faults/plan.js';
import { recordSearch } from '../usage/coverage.js';
import type { Usage } from '../properties/usage.js';
import type { Command } from '../faults/command.js';
import type { PendingTimer, PendingWork } from './host/machine.js';
import { IdlePollers } from './idle-pollers.js';
import type { PreparedRun } from './inputs/prepared-run.js';
import type { Phases } from './phases.js';
import type { WindowReport } from './report.js';

/** How long a database gets to search for jobs. */
const SEARCH_US = 20_000;
/** Requests stop taking turns when they have waited this long in total, because a client may never stop sending. */
const TURNS_MAX_US = 30_000_000;

/** Follows what the processes of a run do, starts the faults that are aimed at it, and keeps the run going until it is done. */
export class ProcessWork {
  readonly hits: Hits;
  readonly firstWrites = new FirstWrites();
  readonly traffic: TrafficControl | undefined;
  private readonly aimer: Aimer | undefined;
  private readonly runningClients: Set<string>;
  private readonly pollers: IdlePollers;
  private timers: readonly PendingTimer[] = [];
  private idleTimers: ReadonlySet<PendingTimer> = new Set();

  constructor(
    private readonly prepared: PreparedRun,
    private readonly ledger: FaultLedger,
    private readonly phases: Phases,
  ) {
    const { scenario, setup, plan, randomSeed: seed } = prepared;
    const palette = plan.processes?.aimsFaults === true ? paletteOf(scenario, setup) : undefined;
    this.aimer = palette && new Aimer(palette, plan.faults, seed);
    this.pollers = new IdlePollers(prepared);
    this.hits = new Hits(setup);
    this.runningClients = new Set(setup.nodes.filter(({ role }) => role === 'client').map(({ id }) => id));
    const order = plan.processes?.order;
    if (order !== undefined || plan.faults.some(({ fault }) => isForMessage(fault)))
      this.traffic = new TrafficControl(setup, ledger, settleMsOf(scenario, setup) * 1000, order);
    ledger.onBegin = (fault) => {
      this.hits.begin(fault);
      this.traffic?.begin(fault);
    };
  }

  /** The plan that repeats this run. */
  get plan(): FaultPlan {
    const { plan } = this.prepared;
    if (this.aimer === undefined) return plan;
    const { aimsFaults: _aimsFaults, ...processes } = { slow: [], ...plan.processes };
    return { ...plan, faults: [...plan.faults, ...this.aimer.faults], processes };
  }

  /** The command for the last window before the run would end. */
  get listCommand(): Command {
    return { kind: 'list-timers', searchAfterUs: this.pollers.searchAfterUs };
  }

  /** Call it at the start of each window, after the faults that are due. */
  advance(nowUs: number): void {
    const { traffic, phases, prepared } = this;
    if (traffic === undefined) return;
    const { waitedUs } = traffic;
    traffic.advance(nowUs);
    // Taking turns must not use up the time in which the clients have to finish.
    if (!prepared.isCut) phases.endUs += traffic.waitedUs - waitedUs;
  }

  observe(record: ObservedRecord): void {
    const { node, observation, atUs } = record;
    this.aimer?.observe(record);
    this.pollers.noteChange(atUs);
    if (observation.type !== 'process-exited') return;
    const wasClient = this.runningClients.delete(node);
    if (!wasClient || observation['code'] !== 0) this.pollers.noteFailure();
  }

  take(reports: readonly WindowReport[], steps: number): void {
    const { prepared, ledger, phases, aimer, traffic } = this;
    const { lookAheadUs, faultUs } = prepared.timing;
    const activities =
      reports.length === 1 ? [...reports[0]!.activities] : reports.flatMap((report) => report.activities);
    for (const activity of activities.sort((a, b) => a.atUs - b.atUs || a.nodeIndex - b.nodeIndex)) {
      const { type, nodeIndex, atUs } = activity;
      const startUs = (Math.floor(atUs / lookAheadUs) + 1) * lookAheadUs;
      if (traffic && (phases.allowsLateFaults ? traffic.waitedUs > TURNS_MAX_US : atUs >= faultUs))
        traffic.order = undefined;
      traffic?.note(activity, startUs);
      const { id } = prepared.setup.nodes[nodeIndex]!;
      this.firstWrites.add(id, activity);
      ledger.schedule.react(type, id, startUs, activity);
      if (isIgnoredByRandomFaults(activity)) continue;
      this.pollers.noteActivity(activity);
      this.hits.add(activity, ledger.active);
      if (aimer === undefined) continue;
      const before = aimer.faults.length;
      // The aimer counts every activity that the schedule counts, so that its faults start at the same ones in a replay.
      aimer.aimAt(
        activity,
        this.runningClients.size > 0,
        phases.allowsLateFaults ? Infinity : (faultUs - startUs) / 1000,
      );
      for (const [index, fault] of aimer.faults.slice(before).entries())
        ledger.schedule.addTriggered(fault, prepared.plan.faults.length + before + index, startUs, nodeIndex);
    }
    if (reports.some(({ pending }) => pending !== undefined))
      this.extendRun(
        reports.flatMap(({ pending = [] }) => pending),
        steps,
      );
  }

  /** @param isWhole Whether the run went on to its end. */
  recordUsage(usage: Usage, isWhole: boolean): void {
    if (this.aimer !== undefined || this.prepared.plan.processes?.order !== undefined) this.hits.recordUsage(usage);
    const { searchFacts, plan } = this.prepared;
    const injected = Object.values(this.ledger.counts).reduce((sum, count) => sum + count, 0);
    // A second hold is not reached if the first one blocks the other request. That order then cannot happen.
    if (searchFacts !== undefined) recordSearch(usage, searchFacts, injected > 0 || plan.faults.length === 0);
    if (!isWhole) return;
    for (const timer of this.timers) {
      const isPeriodic = timer.hasFired || this.idleTimers.has(timer);
      if (isPeriodic && timer.period !== undefined) usage.addNames('periodic-timer', [timer.period]);
      else if (timer.isNew) usage.addNames('unfired-timer', [timer.name]);
    }
  }

  private extendRun(pending: readonly PendingWork[], steps: number): void {
    const { pollers, phases, ledger } = this;
    if (phases.waitForStart(Math.max(...pending.map(({ startingUs = -Infinity }) => startingUs)))) return;
    const idle = this.runningClients.size === 0 ? pollers.idleTimers(pending, Object.keys(ledger.counts)) : [];
    if (idle === undefined) {
      phases.endUs += Math.max(SEARCH_US, this.prepared.timing.lookAheadUs);
      return;
    }
    this.timers = pending.flatMap(({ timers }) => timers);
    this.idleTimers = new Set(idle);
    const awaited = this.timers.filter((timer) =>
      timer.isRoutine ? timer.maySweep && phases.followsSweep(timer.dueUs, steps) : !this.idleTimers.has(timer),
    );
    phases.waitFor(
      awaited.map(({ dueUs }) => dueUs),
      steps,
    );
  }
}
