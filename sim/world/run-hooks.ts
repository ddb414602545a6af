import type { NodeId } from '../../runtime/actor/address.js';
import type { Envelope } from '../../runtime/actor/envelope.js';
import type { Calendar, Random } from '../../runtime/ports.js';
import type { TurnGuard } from '../../runtime/actor/turn-guard.js';
import type { PlacedActivity } from '../faults/aiming/activity.js';
import type { SentMessage } from '../network/arrival-plan.js';
import type { ArrivalStrategy } from '../network/latency.js';
import type { EndOfRun } from '../properties/property.js';
import type { RunSettings } from '../run.js';
import type { Scenario } from '../scenario.js';
import type { EffectListener } from './host/effects.js';
import type { Tamper } from './tamper.js';

/** Returns the programs for one start of a node. Starts are counted from 1. */
export type ProgramsOf = (node: NodeId, incarnation: number) => Scenario['programs'];

/** The callbacks of a run. They cannot be sent to other threads. Plain-data options are in `RunSettings`. */
export interface RunHooks {
  /** Evaluates cron expressions and time zones. `runtime/node` provides an implementation. */
  readonly calendar: Calendar;
  /** Reads the real clock in milliseconds. It is only used for the result's `wallMs`, which is 0 without it. */
  readonly stopwatchMs?: (() => number) | undefined;
  /** Detects nondeterministic calls made by actor handlers (see `sim/guard`). */
  readonly guard?: TurnGuard | undefined;
  /** Called just before the step of `breakAtStep`. */
  readonly breakpoint?: (() => void) | undefined;
  /** Decides when messages arrive, replacing the scenario's latencies. */
  readonly arrivals?: ArrivalStrategy | undefined;
  /** Called for every message sent on a link, in each node's send order. */
  readonly onSend?: ((sent: SentMessage, envelope: Envelope) => void) | undefined;
  /**
   * Called for every message that reaches a node, before it is handled. Times are virtual. If `isUp` is false, the
   * message is lost.
   */
  readonly onArrival?: ((envelope: Envelope, sentAtUs: number, atUs: number, isUp: boolean) => void) | undefined;
  /** @internal Called for everything that a process does and at which a fault can be aimed. */
  readonly onActivity?: ((activity: PlacedActivity) => void) | undefined;
  /** @internal Runs with the same memory share the search's observed runs. They must have the same scenario and params. */
  readonly searchMemory?: SharedArrayBuffer | undefined;
  readonly tamper?: Tamper | undefined;
  /** Called for each action of each node, in order. Used to compare two runs. */
  readonly effects?: EffectListener | undefined;
  /** Overrides the scenario's programs for each start of a node, so that no module state survives a crash. */
  readonly programsOf?: ProgramsOf | undefined;
  /** Replaces a random stream of a node that runs a process. `name` is unique in the run. */
  readonly machineRandom?: ((name: string, own: Random) => Random) | undefined;
  /** @internal A value other than 0 changes the simulator's random decisions at that time, except for base latencies. */
  readonly saltAt?: ((atUs: number) => number) | undefined;
  /** Called with the final states just before the properties check them. Not called if the run stops early. */
  readonly onEnd?: ((end: EndOfRun) => void) | undefined;
  /** Called with the index of the node that is about to run, or -1 for none. Used by watchdogs. */
  readonly beforeNode?: ((nodeIndex: number) => void) | undefined;
}

/** Splits an options object into the settings, which can be sent to other threads, and everything else. */
export function splitOptions<Others extends object>(
  options: RunSettings & Others,
): { readonly settings: RunSettings; readonly others: Omit<Others, keyof RunSettings> } {
  const {
    deepFingerprint,
    keepTrace,
    narrate,
    keepAccesses,
    omitOwners,
    countStates,
    trackUsage,
    untilStep,
    breakAtStep,
    maxSteps,
    freezeMessages,
    ...others
  } = options;
  const settings = {
    deepFingerprint,
    keepTrace,
    narrate,
    keepAccesses,
    omitOwners,
    countStates,
    trackUsage,
    untilStep,
    breakAtStep,
    maxSteps,
    freezeMessages,
    // Omitting a setting here is a compile error.
  } satisfies Record<keyof RunSettings, unknown>;
  return { settings, others };
}
