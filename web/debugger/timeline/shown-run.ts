import type { Turn } from '../../../sim/explanation/capture/turn.js';
import type { Cause } from '../../../sim/races/access/cause.js';
import type { ProcessStep } from '../../../sim/explanation/process/process-steps.js';
import type { RanLine } from '../../../sim/world/host/machine.js';
import type { MachineStep } from '../replay/machine-step.js';
import type { Timeline } from './timeline.js';

/** A simulated or recorded run, as the debugger displays it. */
export interface ShownRun {
  readonly timeline: Timeline;
  readonly verdict: 'passed' | 'failed' | 'unjudged';
  /** The verdict in a sentence. */
  readonly summary: string;
  readonly story: readonly StoryEntry[];
  /** A note about the list of events that led to the violation, such as why it is empty. May be ''. */
  readonly remark: string;
  readonly cause?: Cause;
  /** Set only for a simulated run. */
  readonly fingerprint?: string;
  /** Set only for a run with processes. The keys are `node:step`. */
  readonly steps?: Readonly<Record<string, RecordedStep>>;
}

/** The details of one step of a run with processes. */
export interface RecordedStep {
  /** The step that caused this one, or ''. */
  readonly cause: string;
  /** See `MessageLog.occurrenceAt`. */
  readonly occurrence: number;
  /** Set if a process did something to show. */
  readonly process?: ProcessStep;
  /** Set if an actor took the step. */
  readonly turn?: Omit<Turn, 'commands'>;
  /** The user's lines that an actor of a process ran. */
  readonly lines?: readonly RanLine[];
  readonly machine?: MachineStep;
}

/** A description of one event that led to the violation. */
export interface StoryEntry {
  readonly atUs: number;
  /** The index in the timeline, or `NO_EVENT` for a fault. */
  readonly event: number;
  /** The fault's name, if the entry is a fault. */
  readonly fault?: string;
  readonly isViolation: boolean;
  /** True if the violation depends directly on this step. */
  readonly isKey?: boolean;
  /** A line that describes the event, followed by lines for its effects. */
  readonly lines: readonly string[];
}
