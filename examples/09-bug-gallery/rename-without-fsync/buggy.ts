import { existsSync } from 'node:fs';
import { readFile, rename, writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';

const state = existsSync('state.json') ? JSON.parse(await readFile('state.json', 'utf8')) : { offset: 0 };

while (state.offset++ < 20) {
  // Bug: the rename can reach the disk before the data, so a power loss can leave an empty or torn state.json.
  await writeFile('state.tmp', JSON.stringify(state));
  await rename('state.tmp', 'state.json');
  await sleep(100);
}
