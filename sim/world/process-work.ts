import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { Aimer } from '../faults/aiming/aimer.js';
import { Hits } from '../faults/aiming/hits.js';
import type { FaultLedger } from '../faults/fault-ledger.js';
import { paletteOf } from '../faults/palette.js';
import type { FaultPlan } from '../faults/plan.js';
import type { Usage } from '../usage/usage.js';
import type { PendingTimer } from './host/machine.js';
import type { PreparedRun } from './inputs/prepared-run.js';
import type { Phases } from './phases.js';
import type { WindowReport } from './report.js';

/** Follows what the processes of a run do, starts the faults that are aimed at it, and keeps the run going until it is done. */
export class ProcessWork {
  readonly hits: Hits;
  private readonly aimer: Aimer | undefined;
  private readonly runningClients: Set<string>;
  private timers: readonly PendingTimer[] = [];

  constructor(
    private readonly prepared: PreparedRun,
    private readonly ledger: FaultLedger,
    private readonly phases: Phases,
  ) {
    const { scenario, setup, plan, seed } = prepared;
    const palette = plan.processes?.aimsFaults === true ? paletteOf(scenario, setup) : undefined;
    this.aimer = palette && new Aimer(palette, plan.faults, seed);
    this.hits = new Hits(setup);
    this.runningClients = new Set(setup.nodes.filter(({ role }) => role === 'client').map(({ id }) => id));
    ledger.onBegin = (fault) => this.hits.begin(fault);
  }

  /** The plan that repeats this run. */
  get plan(): FaultPlan {
    const { plan } = this.prepared;
    if (this.aimer === undefined) return plan;
    return { ...plan, faults: [...plan.faults, ...this.aimer.faults], processes: { slow: plan.processes?.slow ?? [] } };
  }

  observe({ node, observation }: ObservedRecord): void {
    if (observation.type === 'process-exited') this.runningClients.delete(node);
  }

  take(reports: readonly WindowReport[], steps: number): void {
    const { prepared, ledger, phases, aimer } = this;
    const { lookAheadUs, faultUs } = prepared.timing;
    const activities =
      reports.length === 1 ? [...reports[0]!.activities] : reports.flatMap((report) => report.activities);
    for (const activity of activities.sort((a, b) => a.atUs - b.atUs || a.nodeIndex - b.nodeIndex)) {
      const { type, subject, nodeIndex, atUs } = activity;
      const startUs = (Math.floor(atUs / lookAheadUs) + 1) * lookAheadUs;
      this.hits.add(activity, ledger.active);
      ledger.schedule.react(type, prepared.setup.nodes[nodeIndex]!.id, startUs, subject);
      // The aimer counts every activity that the schedule counts, so that its faults start at the same ones in a replay.
      const fault = aimer?.aimAt(
        activity,
        this.runningClients.size > 0,
        phases.allowsLateFaults ? Infinity : (faultUs - startUs) / 1000,
      );
      if (fault !== undefined)
        ledger.schedule.addTriggered(fault, prepared.plan.faults.length + aimer!.faults.length - 1, startUs, nodeIndex);
    }
    if (reports.every(({ timers }) => timers === undefined)) return;
    this.timers = reports.flatMap(({ timers = [] }) => timers);
    phases.waitFor(
      this.timers.map(({ dueUs }) => dueUs),
      steps,
    );
  }

  /** @param isWhole Whether the run went on to its end. */
  recordUsage(usage: Usage, isWhole: boolean): void {
    if (this.aimer !== undefined) this.hits.recordUsage(usage);
    if (isWhole)
      usage.addNames(
        'unfired-timer',
        this.timers.flatMap(({ name, isNew }) => (isNew ? name : [])),
      );
  }
}
