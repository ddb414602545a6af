// The application's outbox relay. It reports the rows that it reads. In some seeds it holds back the first rows until
// the user asks for them, which is after the store has forgotten their runs.
import type { Queryable, Scheduler } from '../../../../tasks/index.js';
import { hostname } from 'node:os';
import { report } from '../../application/observations.js';
import { application } from '../environment.js';
import { pool, throughDriver } from './database.js';

/** Finds run ids in the JSON of rows, also where a row's own JSON is escaped. */
const RUN_ID = /(?<="run_id\\*": ?\\*")[^\\]+/g;

let delaysRows = application.cluster?.delaysRows === true && hostname() === 'app1';
/** Releases the rows that are held back. Undefined until some have been. */
let deliver: (() => void) | undefined;

export function startRelay(client: Pick<Scheduler, 'relay'>): void {
  client.relay(withReports(throughDriver(pool())), delaysRows ? { pollMs: 300 } : {});
}

export function hasLateRows(): boolean {
  return deliver !== undefined;
}

export function deliverLateRows(): void {
  delaysRows = false;
  deliver?.();
}

/** Wraps a query function, to report its rows and hold them back. A `pg` pool is returned unchanged. */
function withReports(driver: Queryable): Queryable {
  if (typeof driver !== 'function') return driver;
  return async (text, values) => {
    const startMs = performance.now();
    const rows = await driver(text, values);
    const runIds = [...(JSON.stringify(rows).match(RUN_ID) ?? [])];
    if (runIds.length > 0) report({ type: 'rows-read', runIds, tookMs: performance.now() - startMs });
    // The store remembers a run with a key (a `~` in its id) for days, so only a run without one is worth holding back.
    const hasRunWithoutKey = runIds.some((id) => !id.includes('~'));
    if (delaysRows && hasRunWithoutKey) await new Promise<void>((resolve) => (deliver = resolve));
    return rows;
  };
}
