import { clearTimeout, setTimeout } from '../../runtime/node/real-time.js';
import type { Resumption } from '../replay/port.js';
import { tunableCount } from '../../runtime/node/requests/tunable.js';
import type { JournalEnd } from './attempt-journal.js';

/** A shorter journal is cheap to replay, and replaying it shows mistakes in the function early. */
const RECORDS_MIN = tunableCount(64);
const EXECUTIONS_MAX = 100;
const KEEP_MS = 30_000;

export interface SuspendedExecution extends Resumption {
  readonly journalEnd: JournalEnd;
}

/** Where a worker keeps suspended executions. A scope identifies one journal of one run. */
export interface Resumptions {
  keep(scope: string, execution: SuspendedExecution): void;
  take(scope: string): SuspendedExecution | undefined;
}

/**
 * Keeps the suspended executions of long runs for a short time. Without it, a loop of waits or children would replay
 * its whole journal in every iteration.
 */
export class SuspendedExecutions implements Resumptions {
  /** By the scope of the journal, oldest first. */
  readonly #kept = new Map<string, { readonly execution: SuspendedExecution; readonly timer: NodeJS.Timeout }>();

  keep(scope: string, execution: SuspendedExecution): void {
    if (execution.recordCount < RECORDS_MIN) return;
    this.take(scope);
    const [oldestScope] = this.#kept.keys();
    if (oldestScope !== undefined && this.#kept.size === EXECUTIONS_MAX) this.take(oldestScope);
    this.#kept.set(scope, { execution, timer: setTimeout(() => this.take(scope), KEEP_MS).unref() });
  }

  take(scope: string): SuspendedExecution | undefined {
    // V8 would intern the new string to look it up, even in an empty map.
    if (this.#kept.size === 0) return undefined;
    const kept = this.#kept.get(scope);
    clearTimeout(kept?.timer);
    this.#kept.delete(scope);
    return kept?.execution;
  }
}
