import type { KeyValue } from '../../protocols/coordinator/index.js';
import { FIRST_PAGE, nextPageSize, totalSizeBytes } from '../../protocols/recipes/client/page-size.js';
import type { RunningNode } from '../../runtime/node/index.js';
import { archiveOf, type ArchiveRecord, type Gap } from '../client/node-archive.js';
import { BackupWriter, readLastRecord } from './backup-file.js';
import { StoreReader } from './store-reader.js';
import { tunableCount } from '../../runtime/node/requests/tunable.js';

const PAGE_ENTRIES_MAX = tunableCount(200);

/**
 * A record in a backup. The store is read in pages at different revisions, and concurrent changes are recorded too. To
 * get the state at the revision in `end`, take the entry with the highest `modRevision` for each key.
 */
export type BackupRecord =
  | { readonly kind: 'begin'; readonly node: string; readonly takenMs: number }
  | { readonly kind: 'present'; readonly entries: readonly KeyValue[] }
  | { readonly kind: 'deleted'; readonly entries: readonly KeyValue[] }
  /** Older builds take an unknown kind for a list of entries, so this has an empty one. */
  | { readonly kind: 'archive'; readonly entries: readonly never[]; readonly archived: ArchiveRecord }
  | { readonly kind: 'end'; readonly revision: number };

/**
 * Backs up a running cluster's store and this node's archive to a file, including every write acknowledged before the call. Rejects, and leaves
 * no file, if the cluster does not respond or the disk is nearly full.
 */
export async function takeBackup(
  node: Pick<RunningNode, 'node' | 'connect'>,
  file: string,
  dataDirectory?: string,
): Promise<void> {
  const writer = await BackupWriter.create(file, dataDirectory);
  const add = (record: BackupRecord): Promise<void> => writer.add(record);
  let isWhole = false;
  const store = new StoreReader(node, (events) => {
    if (isWhole) return;
    const of = (kind: 'put' | 'delete'): KeyValue[] =>
      events.filter((event) => event.kind === kind).map(({ entry }) => entry);
    void add({ kind: 'present', entries: of('put') });
    void add({ kind: 'deleted', entries: of('delete') });
  });
  try {
    await add({ kind: 'begin', node: node.node, takenMs: Date.now() });
    await store.follow();
    let page = await store.readAfter('', FIRST_PAGE);
    for (;;) {
      await add({ kind: 'present', entries: page.entries });
      const last = page.entries.at(-1);
      if (!page.more || last === undefined) break;
      const fitting = nextPageSize(page.entries.length, page.entries.length, totalSizeBytes(page.entries));
      page = await store.readAfter(last.key, Math.min(PAGE_ENTRIES_MAX, fitting));
    }
    const revision = await store.waitForRevision(page.revision);
    isWhole = true;
    await add({ kind: 'end', revision });
    // The archive is read last, so it has every run that retention has deleted during the backup.
    for await (const archived of archiveOf(node)?.backupRecords() ?? [])
      await add({ kind: 'archive', entries: [], archived });
    await writer.finish();
  } catch (error) {
    await writer.discard();
    throw error;
  } finally {
    store.close();
  }
}

/** What a backup lacks. `archiveError` says why the archive could not be read. */
export type MissingHistory = { readonly archiveError?: string; readonly gaps?: readonly Gap[] };

export async function missingHistoryIn(file: string): Promise<MissingHistory> {
  const last = (await readLastRecord(file)) as BackupRecord | undefined;
  if (last?.kind !== 'archive' || last.archived.part !== 'coverage') return {};
  const { failure, gaps } = last.archived;
  return { ...(failure !== undefined && { archiveError: failure }), ...(gaps.length > 0 && { gaps }) };
}
