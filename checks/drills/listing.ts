import type { RunRecord } from '../../scheduler/model/index.js';
import type { ControlRequestBody, ControlResult } from '../../service/control/control-protocol.js';

interface Listed {
  readonly open: readonly RunRecord[];
  readonly done: readonly RunRecord[];
  /** The cursor for the next page. Absent on the last page. */
  readonly next?: { readonly atMs: number; readonly executionId: string };
}

/** The maximum number of pages to fetch. A page has up to 1,000 runs. */
const PAGES_MAX = 1000;

/** Lists all runs, page by page. */
export async function listAll(ask: (request: ControlRequestBody) => Promise<ControlResult>): Promise<Listed> {
  const open: RunRecord[] = [];
  const done: RunRecord[] = [];
  let before: Listed['next'];
  for (let page = 0; page < PAGES_MAX; page++) {
    const asked = { verb: 'list', limit: 1000, ...(before === undefined ? {} : { before }) } as const;
    const listed = (await ask(asked)) as unknown as Listed;
    open.push(...listed.open);
    done.push(...listed.done);
    before = listed.next;
    if (before === undefined) break;
  }
  return { open, done };
}
