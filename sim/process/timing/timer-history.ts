import type { PendingTimer } from '../../world/host/machine.js';
import type { Callback, ScheduledTimer } from '../event-loop.js';
import type { Device, OperatingSystem } from '../process.js';
import { callingOwnPlace, callingPackageLines } from '../stacks/package-lines.js';

/**
 * A run stops waiting for a kind of timer after it has fired this often, because a periodic job never ends. A client's loop
 * is the test itself, so it gets the most.
 */
const FIRINGS_MAX = { repeating: 2, single: 10, client: 200 };
/** A first timer that is longer than this is taken for maintenance, and not for the backoff of a retry. */
const BACKOFF_MAX_US = 300_000_000;
/** A faster timer would use up the steps of a run long before anything expires. */
const SWEEP_MIN_US = 500_000;
/** Reading the stack is slow, so only the first few calls with a long delay get an origin. */
const ORIGINS = { delayMinUs: 1_000_000, countMax: 20 };

/** Reports a node's timers as activities, and tells pending work from routine. Timers of similar length are one kind. */
export class TimerHistory implements Device {
  /** See `PendingWork.ownCodeUs`. */
  ownCodeUs = 0;
  private readonly firings = new Map<number, number>();
  /** By the call with its exact delay. */
  private readonly calls = new Map<string, { readonly isRepeated: boolean; readonly firedUs?: number }>();
  /** By the call with its exact delay: the package's line that made it first, or undefined for the user's own code. */
  private readonly origins = new Map<string, string | undefined>();
  /** The kinds that were set or fired in a step that ran the user's code. */
  private readonly ownKinds = new Set<number>();
  /** In a narrated run: where and in which step the user's own code set a timeout. */
  private readonly setters = new WeakMap<Callback, { readonly place: string; readonly setStep: number }>();
  private latest = { step: -1, kinds: new Set<number>() };
  /** The timeout that fired last, until it is known to have run the user's code. */
  private fired: { readonly timer: Callback; readonly step: number; readonly setUs: number } | undefined;

  constructor(private readonly system: OperatingSystem) {}

  /** The program starts afresh, and its first timers are new work. */
  crash(): void {
    this.firings.clear();
    this.calls.clear();
  }

  set(timer: Callback): void {
    const earlier = this.calls.get(timer.cause);
    if (earlier?.isRepeated !== true) this.calls.set(timer.cause, { isRepeated: earlier !== undefined });
    this.report('timer:set', timer);
    if (earlier === undefined && timer.delayUs >= ORIGINS.delayMinUs && this.origins.size < ORIGINS.countMax)
      this.origins.set(timer.cause, callingPackageLines()[0]?.place);
    const packageLines = this.system.isNarrated && timer.cause.startsWith('set') ? callingPackageLines() : [];
    if (packageLines.length > 0)
      this.system.narrate({ type: 'package-call', call: timer.cause, paths: [], packageLines });
    const place = this.system.isNarrated && timer.cause.startsWith('setTimeout') ? callingOwnPlace() : undefined;
    if (place !== undefined) this.setters.set(timer, { place, setStep: this.system.host.step() });
  }

  /** Narrates the user's timeouts among the timers that a crash destroys. */
  narrateLoss(timers: readonly ScheduledTimer[]): void {
    for (const [timer] of timers) {
      const setter = this.setters.get(timer);
      if (setter !== undefined) this.system.host.narrate({ type: 'timer-lost', call: timer.cause, ...setter });
    }
  }

  fire(timer: Callback): void {
    this.firings.set(scaleMs(timer), (this.firings.get(scaleMs(timer)) ?? 0) + 1);
    this.calls.set(timer.cause, { isRepeated: true, firedUs: this.system.host.timeAfterUs(0) });
    this.report('timer:fire', timer);
    const { host } = this.system;
    if (!host.isClient && !timer.cause.startsWith('setInterval'))
      this.fired = { timer, step: host.step(), setUs: host.timeAfterUs(0) - timer.delayUs };
  }

  noteOwnCode(): void {
    this.ownCodeUs = this.system.host.timeAfterUs(0);
    if (this.latest.step === this.system.host.step()) for (const kind of this.latest.kinds) this.ownKinds.add(kind);
    const { fired } = this;
    this.fired = undefined;
    if (fired?.step === this.system.host.step())
      this.system.report({ type: 'timer:wake', subject: subjectOf(fired.timer), setUs: fired.setUs });
  }

  /** @param quietUs The time from the node's last use of a socket or file until the timer is due. */
  pending(timer: Callback, dueUs: number, quietUs: number): PendingTimer {
    const { isClient, node } = this.system.host;
    const count = this.firings.get(scaleMs(timer)) ?? 0;
    const use = isClient && timer.hasRef ? 'client' : timer.scheduleCount > 1 ? 'repeating' : 'single';
    // Jitter must not give each run a name of its own.
    const periodMs = Number((timer.delayUs / 1000).toPrecision(timer.scheduleCount > 1 ? 3 : 1));
    const { isRepeated = false, firedUs = Infinity } = this.calls.get(timer.cause) ?? {};
    const mayBeBackoff = !isRepeated && timer.scheduleCount <= 1 && timer.delayUs <= BACKOFF_MAX_US;
    const [isOwn, isCall] = [this.ownKinds.has(scaleMs(timer)), timer.cause.startsWith('set')];
    // A package's interval that neither involves the user's code nor does I/O, such as the reaper of a connection pool.
    const isHousekeeping = timer.scheduleCount > 1 && !isOwn && quietUs > 2 * timer.delayUs;
    const origin = this.origins.get(timer.cause);
    return {
      name: `${timer.cause} on ${node}${origin === undefined ? '' : `, first set at ${origin}`}`,
      period: isCall && !isHousekeeping ? `${timer.cause.replace(/\d+/, String(periodMs))} on ${node}` : undefined,
      roundStartUs: mayBeBackoff ? -Infinity : Math.min(firedUs, dueUs - timer.delayUs),
      dueUs,
      isNew: count === 0 && timer.hasRef,
      hasFired: count > 0,
      isRoutine: count >= FIRINGS_MAX[use],
      maySweep: !isClient && count > 0 && timer.delayUs >= SWEEP_MIN_US && isOwn && isCall,
    };
  }

  private report(type: 'timer:set' | 'timer:fire', timer: Callback): void {
    const step = this.system.host.step();
    if (step !== this.latest.step) this.latest = { step, kinds: new Set() };
    this.latest.kinds.add(scaleMs(timer));
    // A client gets only network faults.
    if (!this.system.host.isClient) this.system.report({ type, subject: subjectOf(timer), delayUs: timer.delayUs });
  }
}

function subjectOf(timer: Callback): string {
  return `up to ${scaleMs(timer)} ms`;
}

/** Rounds a delay up to 1, 2 or 5 times a power of ten, so that jitter does not make each timer a new kind. */
function scaleMs({ delayUs }: Callback): number {
  let power = 1;
  while (5_000 * power < delayUs) power *= 10;
  return power * (delayUs <= 1_000 * power ? 1 : delayUs <= 2_000 * power ? 2 : 5);
}
