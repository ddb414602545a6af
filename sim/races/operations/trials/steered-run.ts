import type { AnyAddress } from '../../../../runtime/actor/address.js';
import type { Access } from '../../access/access.js';
import type { PlacedActivity } from '../../../faults/aiming/activity.js';
import { logActivities, type LoggedActivity } from '../../ordering/messages.js';
import type { PlannedFault } from '../../../faults/plan.js';
import type { RunResult, RunSettings } from '../../../run.js';
import type { RunSpec, Scenario } from '../../../scenario.js';
import type { WorkItem } from '../../../setup.js';
import { adviceOf } from '../../../world/final-databases.js';
import { Group } from '../../../world/group.js';
import { prepareRun, type PreparedRun } from '../../../world/inputs/prepared-run.js';
import type { RunHooks } from '../../../world/run-hooks.js';
import { resultOf } from '../../../world/run-in-progress.js';
import { World } from '../../../world/world.js';
import { required } from '../../../../runtime/assert.js';

type OpenFault = Omit<PlannedFault, 'forMs'> & { forMs?: number };

/** A run controls single messages only if its plan has such a fault. This one never starts. */
const PLACEHOLDER: PlannedFault = {
  name: 'placeholder',
  fault: 'hold-message',
  target: { kind: 'all' },
  forMs: 1,
  params: {},
  at: { on: 'socket:request', subject: 'nothing', occurrence: 1 },
};

/**
 * A run whose workload and faults are chosen while it goes on. Its result lists them, so an ordinary run repeats it.
 * The simulation advances in *windows* of time. The scenario's must be 1 ms long, so that a window's number is its time.
 */
export class SteeredRun {
  /** Every event before this time has happened. */
  nowMs = 0;
  private readonly prepared: PreparedRun;
  private readonly world: World;
  private readonly group: Group;
  private readonly workload: WorkItem[] = [];
  private readonly faults: PlannedFault[] = [];
  /** The faults that last until `endFaults`, with their start. */
  private readonly open = new Map<OpenFault, number>();
  /** How often each kind of activity has happened, for `logActivities`. */
  private readonly counts = new Map<string, number>();
  private result: RunResult | undefined;

  constructor(
    scenario: Scenario,
    spec: RunSpec,
    settings: RunSettings,
    hooks: RunHooks,
    private readonly onActivity: (activity: LoggedActivity) => void,
  ) {
    const prepared = prepareRun(scenario, { ...spec, plan: { faults: [PLACEHOLDER] } });
    this.prepared = prepared;
    this.world = new World(prepared, settings);
    this.group = new Group({ prepared, hosted: [...prepared.setup.nodes.keys()], settings, hooks });
  }

  get hasStopped(): boolean {
    return this.world.isStopped;
  }

  runFor(durationMs: number): void {
    this.runUntil(() => false, durationMs);
  }

  /** Returns whether the condition became true in time. It is checked after each observation and activity. */
  runUntil(isDone: () => boolean, limitMs: number): boolean {
    const { world, group } = this;
    const endMs = this.nowMs + limitMs;
    while (!isDone()) {
      const plan = world.nextWindow(group.nextWindow) < endMs ? world.next(group.nextWindow) : undefined;
      if (plan === undefined) {
        if (!this.hasStopped) this.nowMs = endMs;
        return false;
      }
      const report = group.run({ ...plan, limitWindow: Math.min(plan.limitWindow, endMs) }, []);
      this.nowMs = report.window + 1;
      logActivities(report.activities, this.prepared.setup, this.counts).forEach(this.onActivity);
      world.finish([report]);
    }
    return true;
  }

  send(to: AnyAddress, message: WorkItem['message']): void {
    if (this.hasStopped) return;
    const item = { atMs: this.nowMs, to, message };
    this.group.outside.append(item, this.workload.length);
    this.workload.push(item);
  }

  /** Starts a fault now, or after the activity that `onActivity` has just reported. */
  inject({ forMs = Infinity, ...given }: PlannedFault, activity?: PlacedActivity): void {
    const startMs = activity === undefined ? this.nowMs : Math.floor(activity.atUs / 1000) + 1;
    const fault: OpenFault = { ...given, name: `${given.name}-${this.faults.length + 1}` };
    if (forMs === Infinity) this.open.set(fault, startMs);
    else fault.forMs = forMs;
    this.faults.push(fault);
    this.world.ledger.schedule.addTriggered(fault, this.faults.length, startMs * 1000, activity?.nodeIndex, activity);
  }

  endFaults(): void {
    const { active, schedule } = this.world.ledger;
    for (const [fault, startMs] of this.open) {
      fault.forMs = Math.max(1, this.nowMs - startMs);
      const started = active.find(({ planned }) => planned === fault);
      // The end is counted from the fault's start with the `forMs` just set, so the fault ends now.
      if (started !== undefined) schedule.planEnd(started, startMs * 1000);
    }
    this.open.clear();
  }

  /** Returns the accesses since this time, and forgets all. */
  takeAccesses(fromUs: number): readonly Access[] {
    const log = this.world.takeAccessLog((index) => this.group.databaseOf(index));
    return log?.accesses.filter(({ sent }) => sent.atUs >= fromUs) ?? [];
  }

  waitsOf(node: string): string {
    const nodeIndex = this.prepared.setup.nodes.findIndex(({ id }) => id === node);
    return required(this.group.hostOf(nodeIndex), 'the host of a node').waits().join(', ');
  }

  advice(): readonly string[] {
    const { group, prepared } = this;
    const problems = group
      .usedNames()
      .connectionProblems.map((one) => ({ ...one, unserved: one.unserved ?? one.wrongPort }));
    return adviceOf(prepared.setup, (index) => group.databaseOf(index), problems);
  }

  stop(): RunResult {
    const { world, group, prepared, workload, faults } = this;
    world.isStopped = true;
    this.result ??= resultOf(prepared, world, group, 0);
    return { ...this.result, setup: { ...prepared.setup, workload }, plan: { ...prepared.plan, faults } };
  }

  dispose(): void {
    this.group.dispose();
  }
}
