// A simulation that the caller drives step by step. An ordinary run gets its whole workload and fault plan in advance. Here the
// caller decides as it goes: `send` starts an operation, `runUntil` waits for its UPDATE, and `inject` holds that message.
// `stop` returns these decisions as a workload and a plan, so an ordinary run can repeat them.
//
// The simulator advances in *windows* of time. `World` plans each window and keeps the faults, and `Group` runs the nodes
// through it. A window must last 1 ms, so that its number is also its time.
import type { AnyAddress } from '../../../../runtime/actor/address.js';
import { NO_ACCESSES, type AccessLog } from '../../access/access.js';
import type { Mutable } from '../../access/transactions.js';
import type { PlacedActivity } from '../../../faults/aiming/activity.js';
import { logActivities, type LoggedActivity } from '../../ordering/messages.js';
import type { FaultPlan, PlannedFault } from '../../../faults/plan.js';
import type { RunResult, RunSettings } from '../../../run.js';
import type { RunSpec, Scenario } from '../../../scenario.js';
import type { WorkItem } from '../../../setup.js';
import { adviceOf } from '../../../world/final-databases.js';
import { Group } from '../../../world/group.js';
import type { NodeHost } from '../../../world/host/node-host.js';
import { prepareRun, type PreparedRun } from '../../../world/inputs/prepared-run.js';
import type { RunHooks } from '../../../world/run-hooks.js';
import { resultOf } from '../../../world/run-in-progress.js';
import { World } from '../../../world/world.js';
import { assert, required } from '../../../../runtime/assert.js';

/**
 * A run can hold messages only if its initial plan has a `hold-message` fault. So the plan gets one whose trigger never
 * happens.
 */
const NEVER = { on: 'socket:request', subject: 'nothing', occurrence: 1 };
const INITIAL_PLAN: FaultPlan = {
  faults: [{ name: 'placeholder', fault: 'hold-message', at: NEVER, forMs: 1, params: {}, target: { kind: 'all' } }],
  processes: { holdsFiles: true },
};

export class SteeredRun {
  /** Every event before this time has happened. */
  nowMs = 0;
  private readonly prepared: PreparedRun;
  private readonly world: World;
  private readonly group: Group;
  private readonly workload: WorkItem[] = [];
  private readonly faults: PlannedFault[] = [];
  /** The faults that were injected without `forMs`, and have not been ended. */
  private readonly openFaults: { readonly fault: Mutable<PlannedFault>; readonly startMs: number }[] = [];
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
    const prepared = prepareRun(scenario, { ...spec, plan: INITIAL_PLAN });
    assert(prepared.timing.lookAheadUs === 1000, 'a steered run needs windows of 1 ms');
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
      const isNextInTime = world.nextWindow(group.nextWindow) < endMs;
      const windows = isNextInTime ? world.next(group.nextWindow) : undefined;
      if (windows === undefined) {
        if (!this.hasStopped) this.nowMs = endMs;
        return false;
      }
      const report = group.run({ ...windows, limitWindow: Math.min(windows.limitWindow, endMs) }, []);
      this.nowMs = report.window + 1;
      for (const activity of logActivities(report.activities, this.prepared.setup, this.counts))
        this.onActivity(activity);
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

  /** Starts a fault now, or after the activity that `onActivity` has just reported. Without `forMs`, it lasts until `endFaults`. */
  inject(planned: PlannedFault, activity?: PlacedActivity): void {
    const startMs = activity === undefined ? this.nowMs : Math.floor(activity.atUs / 1000) + 1;
    const fault = { ...planned, name: `${planned.name}-${this.faults.length + 1}` };
    if (fault.forMs === undefined) this.openFaults.push({ fault, startMs });
    this.faults.push(fault);
    this.world.ledger.schedule.addTriggered(fault, this.faults.length, startMs * 1000, activity?.nodeIndex, activity);
  }

  /** Ends the oldest open faults now. Each gets the `forMs` that it turned out to have, so that a replay ends it at the same time. */
  endFaults(count = Infinity): void {
    const { active, schedule } = this.world.ledger;
    for (const { fault, startMs } of this.openFaults.splice(0, count)) {
      fault.forMs = Math.max(1, this.nowMs - startMs);
      const started = active.find(({ planned }) => planned === fault);
      if (started !== undefined) schedule.planEnd(started, startMs * 1000);
    }
  }

  /** Returns the accesses since the last call, and frees their records. */
  takeAccessLog(): AccessLog {
    return this.world.takeAccessLog((index) => this.group.databaseOf(index)) ?? NO_ACCESSES;
  }

  /** Describes what a node's process is waiting for. */
  waitsOf(node: string): string {
    return this.hostOf(node).waits().join(', ');
  }

  hostOf(node: string): NodeHost {
    const nodeIndex = this.prepared.setup.nodes.findIndex(({ id }) => id === node);
    return required(this.group.hostOf(nodeIndex), 'the host of a node');
  }

  /** Says how to correct the addresses and logins that have failed. */
  advice(): readonly string[] {
    const { group, prepared } = this;
    // A wrong port needs advice even if other operations reach that server.
    const problems = group
      .usedNames()
      .connectionProblems.map((one) => ({ ...one, unserved: one.unserved ?? one.wrongPort }));
    return adviceOf(prepared.setup, (index) => group.databaseOf(index), problems);
  }

  /** Ends the run. The result has the workload and the faults that the caller chose, so that it can be replayed. */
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
