// A pool of two database connections, with an interface like that of the pool in `pg`.
import { call } from '../requests.js';

let idle = 2;
const waiting: (() => void)[] = [];

export async function acquire() {
  if (idle > 0) idle--;
  else await new Promise<void>((resolve) => waiting.push(resolve));
  return { query: (key: string) => call('GET', `http://database/${key}`), release };
}

function release(): void {
  const next = waiting.shift();
  if (next === undefined) idle++;
  else next();
}
