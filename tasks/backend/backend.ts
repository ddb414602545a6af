import type { TaskFunction } from '../../service/executors/function/function-executor.js';
import type { Log } from '../../service/log/log.js';
import type { Connection } from '../connection.js';
import type { AttemptEvents } from '../events.js';
import type { SchedulerSettings } from '../settings.js';

/** A connection that also runs the handlers of a started `Scheduler`. */
export interface Backend extends Connection {
  readonly coordinator: string;
  readonly log: Log;
  /** Called after handlers were added. Until then, no runs are assigned to the new handlers. */
  functionsAdded(): void;
  /** See `Scheduler.reload`. */
  reload?(): { readonly taken: readonly string[]; readonly needRestart: readonly string[] };
  /** See `Scheduler.close`. */
  close(graceMs: number): Promise<void>;
}

/** The parts of a `Scheduler` that its backend uses. */
export interface BackendOwner {
  readonly settings: SchedulerSettings;
  /** The handlers by name. The scheduler keeps adding to this map. */
  readonly functions: ReadonlyMap<string, TaskFunction>;
  /** The longest `leaseMs` among the handlers' options, or 0. */
  readonly longestLeaseMs: number;
  readonly events: AttemptEvents;
  /** Creates the log. `node` is the name in each line of the default log. */
  logAs(node: string): Log;
  /** Called when the backend cannot continue. */
  halted(reason: string): void;
}
