import { LIST_LIMIT, type PlaceInList } from '../../../../scheduler/requests/index.js';
import type { RunRecord } from '../../../../scheduler/model/index.js';
import type { NodeClient, Result } from '../../../client/with-node.js';

const PAGES_MAX = 50;

/** Fetches the most recent finished runs, up to 50,000. */
export async function fetchHistory(client: NodeClient): Promise<readonly RunRecord[]> {
  const history: RunRecord[] = [];
  let before: PlaceInList | undefined;
  for (let page = 0; page < PAGES_MAX; page++) {
    const { done, next } = (await client.ask({
      verb: 'list',
      limit: LIST_LIMIT,
      ...(before && { before }),
    })) as Result<'listed'>;
    history.push(...done);
    if (next === undefined) break;
    before = next;
  }
  return history;
}
