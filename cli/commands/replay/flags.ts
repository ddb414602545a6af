export interface ReplayFlags {
  readonly seed?: number;
  /** If the saved run was minimised, replay the original run instead. */
  readonly original?: true;
  readonly plan?: string;
  readonly uncut?: true;
  readonly until?: string;
  readonly break?: string;
  /** The address of the actor whose state to show. */
  readonly state?: string;
  /** Show the actor's state after this step. Defaults to the step of the violation. */
  readonly at?: string;
  /** Show only how the state changed during step `at`. */
  readonly diff?: true;
  readonly verify?: true;
  readonly guard: boolean;
  readonly seedTimeout?: number;
  readonly maxSteps?: number;
  readonly seedMemory?: number;
  /** The number of trace lines to show. If unset, the causes of the violation are shown instead. */
  readonly lines?: number;
  /** Print all console output of the processes. */
  readonly console?: true;
  readonly json?: string;
  readonly picture?: string;
  /** The two arguments of `--export`: a format and a file name. */
  readonly export?: readonly string[];
  readonly fromMs?: number;
  readonly toMs?: number;
}
