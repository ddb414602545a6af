import { existsSync } from 'node:fs';
import { readFile, rename, writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';

const state = existsSync('state.json') ? JSON.parse(await readFile('state.json', 'utf8')) : { offset: 0 };

while (state.offset++ < 20) {
  // Fix: `flush` syncs the data before the rename. A power loss leaves an old state or the new one.
  await writeFile('state.tmp', JSON.stringify(state), { flush: true });
  await rename('state.tmp', 'state.json');
  await sleep(100);
}
