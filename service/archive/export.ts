import type { ArchiveRecord, SearchQuery } from '../client/node-archive.js';
import type { Call } from './database/operations.js';
import { tunableCount } from '../../runtime/node/requests/tunable.js';

const PAGE_RUNS = tunableCount(1_000);
const PAGE_BYTES = 1_000_000;

export async function* exportArchive(call: Call): AsyncGenerator<ArchiveRecord> {
  for (let query: SearchQuery | undefined = { limit: PAGE_RUNS }; query !== undefined;) {
    const { runs, next }: Awaited<ReturnType<typeof call<'readRuns'>>> = await call('readRuns', query, PAGE_BYTES);
    yield { part: 'runs', runs };
    query = next && { limit: PAGE_RUNS, before: next };
  }
  for (let after = 0, hasMore = true; hasMore;) {
    const page = await call('exportLogs', { after, fromMs: 0 }, PAGE_BYTES);
    yield { part: 'logs', chunks: page.chunks };
    ({ next: after, hasMore } = page);
  }
}
