import { clearTimeout, setTimeout } from '../../runtime/node/real-time.js';
import type { Resumption } from './port.js';
import { tunableCount } from '../requests/tunable.js';

/** A shorter journal is cheap to replay, and replaying it shows mistakes in the function early. */
const RECORDS_MIN = tunableCount(64);
const EXECUTIONS_MAX = 100;
const KEEP_MS = 30_000;
/** A restore skips a billion revisions, so fencing tokens rise by more than this. No workload does so within `KEEP_MS`. */
const RESTORE_TOKEN_GAP = 500_000_000;

interface Kept {
  readonly resumption: Resumption;
  readonly fencingToken: number;
  readonly timer: NodeJS.Timeout;
}

export interface Resumptions {
  keep(scope: string, resumption: Resumption, fencingToken: number): void;
  take(scope: string, fencingToken: number): Resumption | undefined;
}

/**
 * Keeps the suspended executions of long runs for a short time. Without it, a loop of waits or children would replay
 * its whole journal in every iteration.
 */
export class SuspendedExecutions implements Resumptions {
  /** By the scope of the journal, oldest first. */
  readonly #kept = new Map<string, Kept>();

  keep(scope: string, resumption: Resumption, fencingToken: number): void {
    if (resumption.recordCount < RECORDS_MIN) return;
    this.#remove(scope);
    if (this.#kept.size === EXECUTIONS_MAX) this.#remove(this.#kept.keys().next().value!);
    this.#kept.set(scope, { resumption, fencingToken, timer: setTimeout(() => this.#remove(scope), KEEP_MS).unref() });
  }

  /** After a restore, the journal can lack records that the execution has seen. The run must then be replayed. */
  take(scope: string, fencingToken: number): Resumption | undefined {
    const kept = this.#kept.get(scope);
    if (kept === undefined) return undefined;
    this.#remove(scope);
    const gap = fencingToken - kept.fencingToken;
    return gap >= 0 && gap < RESTORE_TOKEN_GAP ? kept.resumption : undefined;
  }

  #remove(scope: string): void {
    clearTimeout(this.#kept.get(scope)?.timer);
    this.#kept.delete(scope);
  }
}
