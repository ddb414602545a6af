import assert from 'node:assert';
import { call, retry } from '../requests.js';

const seen: { id: number; name: string }[] = [];

async function publishAndRead(name: string): Promise<void> {
  await retry(() => call('POST', `http://app/events/${name}`));
  const cursor = seen.at(-1)?.id ?? 0;
  seen.push(...(await retry(() => call<typeof seen>('GET', `http://app/events/after/${cursor}`))));
  const names = seen.map((event) => event.name);
  assert.ok(names.includes(name), `the feed skipped the event ${name}`);
}

await Promise.all(['ordered', 'paid'].map(publishAndRead));
