import type { Effect } from '../../../../scheduler/index.js';

/** The faults injected into a node's machine. An absent field means no fault. */
export interface MachineFaults {
  readonly syncDelayMs?: number;
  readonly isDiskFull?: boolean;
  readonly clockOffsetMs?: number;
}

/**
 * A message from the test process to a node's process. It travels over the IPC channel, which partitions do not affect.
 */
export type ToNode =
  | { readonly type: 'machine-faults'; readonly faults: MachineFaults }
  | { readonly type: 'effect-acknowledged'; readonly id: number };

/**
 * A task attempt sends this message to apply its side effect. It then waits for the test process to acknowledge the
 * message.
 */
export interface FromNode {
  readonly id: number;
  readonly effect: Effect;
}
