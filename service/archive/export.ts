import type { ArchiveRecord, SearchQuery } from '../client/node-archive.js';
import type { Call } from './database/operations.js';

const PAGE_RUNS = 1_000;
const PAGE_BYTES = 1_000_000;

/** Reads a whole archive in pages, for a backup. The coverage is read first, so the pages include all that it claims. */
export async function* exportArchive(call: Call): AsyncGenerator<ArchiveRecord> {
  yield { part: 'coverage', ...(await call('coverage')) };
  for (let query: SearchQuery | undefined = { limit: PAGE_RUNS }; query !== undefined;) {
    const { runs, next }: Awaited<ReturnType<typeof call<'readRuns'>>> = await call('readRuns', query, PAGE_BYTES);
    yield { part: 'runs', runs };
    query = next && { limit: PAGE_RUNS, before: next };
  }
  for (let page = await call('exportLogs', 0, PAGE_BYTES); page.chunks.length > 0;) {
    yield { part: 'logs', chunks: page.chunks };
    page = await call('exportLogs', page.next, PAGE_BYTES);
  }
}
