import {
  packTransaction,
  storeOfImage,
  unpackTransaction,
  type PackedTransaction,
  type Store,
  type StoreEntry,
  type StoreImage,
} from '../../store/index.js';

/** A replicated store's server sets this cell, because a single store cannot see the data of the Raft actor. */
export const REPLICATED_CELL = 'replicated';

export type LoggedEntry = StoreEntry | (PackedTransaction & { readonly requestId: string });

/** The store's state after the entry at `logIndex`. */
export type ServerSnapshot = {
  readonly logIndex: number;
  readonly image: StoreImage;
  /**
   * The store's entries, as a series of encoded lists. A stored snapshot without this field has its entries in
   * `image`.
   */
  readonly pages?: Uint8Array[];
};

export function loggedForm(entry: StoreEntry): LoggedEntry {
  if (entry.kind !== 'txn') return entry;
  const packed = packTransaction(entry);
  return packed === undefined ? entry : { ...packed, requestId: entry.requestId };
}

export function entryOfLogged(logged: LoggedEntry): StoreEntry {
  return logged.kind === 'packed-txn' ? { ...unpackTransaction(logged), requestId: logged.requestId } : logged;
}

export function storeOfSnapshot({ image, pages }: ServerSnapshot): Store {
  return storeOfImage(image, pages);
}
