import type { NodeId } from '../../runtime/actor/address.js';
import { copyState } from '../properties/copy-state.js';
import type { RunResult, RunSettings } from '../run.js';
import type { RunSpec, Scenario } from '../scenario.js';
import { Group, type GroupOptions } from './group.js';
import type { NodeHost } from './host/node-host.js';
import type { PreparedRun } from './inputs/prepared-run.js';
import { prepareSearchedRun } from './inputs/searched-run.js';
import type { WindowPlan } from './report.js';
import type { RunHooks } from './run-hooks.js';
import { readStepAddress, type StepOf } from './inputs/step-address.js';
import { World, type Progress } from './world.js';

/** How far to advance a run: to a virtual time, or until a step (`node:step`) has been taken. */
export type Goal = { readonly atMs: number } | { readonly step: string };

/** A snapshot of a paused run. */
export interface RunView extends Progress {
  readonly isOver: boolean;
  readonly nodes: readonly NodeView[];
}

export interface NodeView {
  readonly id: NodeId;
  readonly isUp: boolean;
  /** The node's last step. The count continues across restarts. */
  readonly step: number;
  /** Copies of its actors' states, by path. Empty if the node is down. */
  readonly states: ReadonlyMap<string, unknown>;
}

const NO_NODE = -1;
const NO_ARRIVALS: readonly [] = Object.freeze([]);

/** A run in this thread that the caller advances in stages. Pausing does not affect the result. */
export class RunInProgress {
  private readonly prepared: PreparedRun;
  private readonly world: World;
  private readonly group: Group;
  private readonly startMs: number;
  private isOver = false;
  private ended: RunResult | undefined;

  private constructor(
    scenario: Scenario,
    spec: RunSpec,
    settings: RunSettings,
    private readonly hooks: RunHooks,
  ) {
    this.startMs = hooks.stopwatchMs?.() ?? 0;
    const prepared = prepareHere(scenario, spec, hooks);
    this.prepared = prepared;
    this.world = new World(prepared, settings, hooks.saltAt);
    this.group = new Group({
      prepared,
      hosted: prepared.setup.nodes.map((_, index) => index),
      settings,
      hooks,
      beforeTurn: breaksAt(prepared, settings, hooks),
    });
  }

  /**
   * Creates a run without advancing it, so no node has started yet. Throws `InvalidRun` or `InvalidPlan` if the spec is
   * invalid.
   */
  static begin(scenario: Scenario, spec: RunSpec, settings: RunSettings, hooks: RunHooks): RunInProgress {
    return new RunInProgress(scenario, spec, settings, hooks);
  }

  /**
   * Advances until the goal is reached, or to the end of the run if there is no goal. The run can only pause at
   * multiples of the minimum link latency, so it may go slightly past the goal. Throws `InvalidRun` if the goal names
   * an unknown node.
   */
  advance(goal?: Goal): void {
    const { world, group, prepared } = this;
    const step = goal !== undefined && 'step' in goal ? readStepAddress(goal.step, prepared.setup) : undefined;
    const pauseWindow = goal !== undefined && 'atMs' in goal ? world.windowFrom(goal.atMs * 1000) : Infinity;
    while (!this.isOver && !this.isTaken(step) && world.nextWindow(group.nextWindow) < pauseWindow) {
      const plan = world.next(group.nextWindow);
      // `group.run` normally simulates several time slices in one call. Limit it to the goal's time or, if the goal is
      // a step, to one slice per call.
      const limitWindow = step === undefined ? pauseWindow : 0;
      if (plan === undefined) this.isOver = true;
      else this.runWindow(limitWindow < plan.limitWindow ? { ...plan, limitWindow } : plan);
    }
  }

  /** Returns a snapshot of the run. Throws `TypeError` if an actor's state cannot be copied. */
  look(): RunView {
    const nodes = this.prepared.setup.nodes.map(({ id }, index) => {
      const host = this.group.hostOf(index);
      const paths = host?.actorNode?.actorPaths() ?? [];
      const states = new Map(paths.map((path) => [path, copyOf(this.group, index, path)]));
      return { id, isUp: host?.isUp === true, step: host?.step ?? 0, states };
    });
    return { ...this.world.progress, isOver: this.isOver, nodes };
  }

  /**
   * The live actors and the disk of the node with this index. This is meant for measurement tools, which must not
   * modify them.
   */
  insideOf(index: number): Pick<NodeHost, 'actorNode' | 'disk'> | undefined {
    return this.group.hostOf(index);
  }

  /** Advances to the end and returns the result. */
  result(): RunResult {
    try {
      this.advance();
      const wallMs = (this.hooks.stopwatchMs?.() ?? 0) - this.startMs;
      return (this.ended ??= resultOf(this.prepared, this.world, this.group, wallMs));
    } finally {
      this.group.dispose();
    }
  }

  private runWindow(plan: WindowPlan): void {
    const report = this.group.run(plan, NO_ARRIVALS);
    this.hooks.beforeNode?.(NO_NODE);
    if (this.hooks.onActivity) for (const activity of report.activities) this.hooks.onActivity(activity);
    this.world.finish([report]);
    this.isOver = this.world.isStopped;
  }

  private isTaken(step: StepOf | undefined): boolean {
    return step !== undefined && this.group.hostOf(step.nodeIndex)!.step >= step.step;
  }
}

/** The result of a run whose nodes are all in one group. */
export function resultOf(prepared: PreparedRun, world: World, group: Group, wallMs: number): RunResult {
  const result = world.result(
    {
      lanes: prepared.setup.nodes.map((_, index) => group.chains.lanesOf(index)),
      waits: (index) => group.hostOf(index)?.waits() ?? [],
      deadLetters: (index) => group.hostOf(index)?.deadLetters.all() ?? [],
      state: (index, path) => copyOf(group, index, path),
      database: (index) => group.databaseOf(index),
      usedNames: () => [group.usedNames()],
    },
    wallMs,
    group.hooks.onEnd,
  );
  const refusal = prepared.setup.nodes.map((_, index) => group.databaseOf(index)?.refusal).find(Boolean);
  if (refusal !== undefined) throw refusal;
  return result;
}

function copyOf(group: Group, index: number, actorPath: string): unknown {
  return copyState(group.hostOf(index)?.actorNode?.stateOf(actorPath), group.nodes[index]!.id, actorPath);
}

/** Prepares a run. The search's observation runs happen in this thread, unseen by all hooks except the watchdog's. */
export function prepareHere(
  scenario: Scenario,
  spec: RunSpec,
  { calendar, beforeNode, searchMemory }: RunHooks,
): PreparedRun {
  return prepareSearchedRun(scenario, spec, searchMemory, (observed, hooks) =>
    RunInProgress.begin(scenario, observed, { keepAccesses: true }, { ...hooks, calendar, beforeNode }).result(),
  );
}

function breaksAt(
  { setup }: PreparedRun,
  { breakAtStep }: RunSettings,
  { breakpoint }: RunHooks,
): GroupOptions['beforeTurn'] {
  if (breakAtStep === undefined) return undefined;
  const { nodeIndex, step: breakStep } = readStepAddress(breakAtStep, setup);
  const breakNode = setup.nodes[nodeIndex]!.id;
  if (breakpoint === undefined) return undefined;
  return (node, step) => {
    if (step === breakStep && node === breakNode) breakpoint();
  };
}
