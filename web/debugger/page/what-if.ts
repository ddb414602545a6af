import type { FaultPlan } from '../../../sim/faults/plan.js';
import type { SentMessage } from '../../../sim/network/arrival-plan.js';
import type { Simulation } from '../file/page-data.js';
import { addFault, messageFault } from '../replay/plan-edits.js';
import { NO_EVENT, seriesOf } from '../timeline/timeline.js';
import type { Session } from './session.js';
import { RecordedSimulator } from './recorded-simulator.js';
import { SimulatorClient, type SimulatorAccess } from './simulator-client.js';

export const PLAN_FILE = 'what-if-plan.json';

/** Reruns the same seed and workload with an edited fault plan. */
export class WhatIf {
  /** The simulation in progress, and the fraction that is complete. */
  pending: SimulatorAccess | undefined;
  progress = 0;
  /** Why the last edited fault plan could not be run, or ''. */
  refusal = '';
  private plans: readonly FaultPlan[] = [];

  constructor(
    private readonly session: Session,
    readonly simulation: Simulation,
  ) {}

  /** False for a saved page of processes. */
  get canRun(): boolean {
    const { runner } = this.simulation;
    return 'code' in runner || runner.isServed;
  }

  /** The command that replays the edited run, using the exported fault plan. */
  get command(): string {
    const { replayCommand, order } = this.simulation;
    return `${replayCommand} --plan ${PLAN_FILE}${order.runCase.cutAtMs === undefined ? '' : ' --uncut'}`;
  }

  /**
   * The selected network message, or the reason why it cannot be dropped or delayed. Undefined if no message is
   * selected, or if the page cannot rerun.
   */
  get selectedMessage(): SentMessage | string | undefined {
    const {
      active: { timeline },
      event,
      inspection,
    } = this.session;
    if (!this.canRun || event === NO_EVENT || inspection === undefined || inspection instanceof Error) return undefined;
    const { kind, lane, fromLane, type } = seriesOf(timeline, event);
    if (kind !== 'turn' || fromLane < 0 || (inspection.turn ?? inspection.recorded) === undefined) return undefined;
    const [{ occurrence }, sentAtUs] = [inspection, timeline.sinceUs[event]!];
    if (occurrence === 0) return 'This message is a duplicate created by a fault. Edit that fault to remove it.';
    if (sentAtUs >= this.simulation.timing.faultUs)
      return 'This message was sent after the fault phase, so it cannot be dropped or delayed.';
    return { from: timeline.lanes[fromLane]!, to: timeline.lanes[lane]!, type, occurrence, sentAtUs };
  }

  /** Delays the selected message, or drops it if `delayMs` is omitted. */
  faultMessage(delayMs?: number): void {
    const message = this.selectedMessage;
    if (typeof message !== 'object') return;
    void this.run(
      addFault(this.session.active.plan!, messageFault(message, this.simulation.timing.lookAheadUs, delayMs)),
    );
  }

  /** @param earlier The undo stack. */
  async run(plan: FaultPlan, earlier = this.plans): Promise<void> {
    const { order, runner } = this.simulation;
    // `cutAtMs` ends a minimised run right after its violation. Run the edited plan to the end instead. Otherwise an
    // edit that only delays the violation would seem to have fixed it.
    const { cutAtMs: _cut, ...uncut } = order.runCase;
    this.cancel();
    const simulator: SimulatorAccess =
      'code' in runner
        ? new SimulatorClient(runner.code, (share) => this.reportProgress(share))
        : new RecordedSimulator(this.session.original, runner.isServed);
    this.pending = simulator;
    this.reportProgress(0);
    try {
      await simulator.ask('record', { ...order, runCase: { ...uncut, plan } });
      const shown = await simulator.ask('show');
      this.plans = [...earlier, plan];
      this.pending = undefined;
      this.session.compareWith({ ...shown, plan, simulator });
      this.session.notify('what-if');
    } catch (error) {
      if (this.pending === simulator) this.cancel((error as Error).message);
    }
  }

  cancel(refusal = ''): void {
    this.pending?.end();
    this.pending = undefined;
    this.refusal = refusal;
    this.session.notify('what-if');
  }

  undo(): void {
    const before = this.plans.at(-2);
    if (before === undefined) this.discard();
    else void this.run(before, this.plans.slice(0, -2));
  }

  discard(): void {
    this.cancel();
    this.plans = [];
    this.session.compareWith(undefined);
  }

  download(): void {
    const plan = this.plans.at(-1);
    if (plan === undefined) return;
    const href = `data:application/json,${encodeURIComponent(`${JSON.stringify(plan, null, 2)}\n`)}`;
    Object.assign(document.createElement('a'), { href, download: PLAN_FILE }).click();
  }

  private reportProgress(share: number): void {
    this.progress = share;
    this.session.notify('what-if');
  }
}
