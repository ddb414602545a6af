// Stores each order as a file. Orders are written in batches, so that they share the sync of the directory.
import { mkdir, open, readdir, writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';

const FOLDER = 'orders';
await mkdir(FOLDER, { recursive: true });
await syncDirectory('.');

let batch: { readonly ids: string[]; readonly saved: Promise<void> } | undefined;
let lastSaved = Promise.resolve();

/** Resolves when the order is durable. */
export function saveOrder(id: string): Promise<void> {
  if (batch === undefined) {
    const ids: string[] = [];
    lastSaved = Promise.all([lastSaved, sleep(50)]).then(() => writeBatch(ids));
    batch = { ids, saved: lastSaved };
  }
  batch.ids.push(id);
  return batch.saved;
}

/** Waits for the orders that are being saved, and returns the ids of all orders. */
export async function listOrders(): Promise<string[]> {
  await lastSaved;
  return readdir(FOLDER);
}

async function writeBatch(ids: readonly string[]): Promise<void> {
  batch = undefined;
  for (const id of ids) await writeFile(`${FOLDER}/${encodeURIComponent(id)}`, id, { flush: true });
  await syncDirectory(FOLDER);
}

async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path);
  await directory.sync();
  await directory.close();
}
