import { clearTimeout, setTimeout } from '../../../runtime/node/real-time.js';
import type { Caller } from '../../client/roles.js';
import { REQUESTS_PATH } from '../../control/wire.js';
import type { Log } from '../../log/log.js';
import { audit } from '../access/audit.js';

const PERIOD_MS = 1_000;

/** Counts the submissions of remote producers for the audit log. An entry for each would flood the log. */
export class SubmissionAudit {
  readonly #counts = new Map<string, { caller: Caller; from: string; task: string; count: number }>();
  #timer: NodeJS.Timeout | undefined;

  constructor(private readonly log: Log) {}

  count(caller: Caller, from: string, task: string): void {
    const key = `${from} ${task} ${caller.name}`;
    const counted = this.#counts.get(key);
    if (counted === undefined) this.#counts.set(key, { caller, from, task, count: 1 });
    else counted.count++;
    this.#timer ??= setTimeout(() => this.flush(), PERIOD_MS).unref();
  }

  /** Writes one entry for each token, connection and task. */
  flush(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    for (const { caller, from, task, count } of this.#counts.values())
      audit(this.log, caller, { from, path: REQUESTS_PATH, status: 200 }, { verb: 'submit', task, count: `${count}` });
    this.#counts.clear();
  }
}
