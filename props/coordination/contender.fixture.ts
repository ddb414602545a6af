// A simulated process that keeps taking a lock and a leadership, and watches the guarded writes of all holders.
import { setTimeout as sleep } from 'node:timers/promises';
import { observe } from '../../sim/process/observe.js';
import { CoordinationError, coordinatorClient, type Held } from '../../protocols/node/coordinator/index.js';
import { node } from './member.fixture.js';

const STEP_MS = 50;
/** Work that outlasts the TTL occurs only early in a process's life, so that a healed run ends soon. */
const LONG_WORK_UNTIL_MS = 6000;
const store = coordinatorClient(node);

async function work(verb: string, { token, signal, guard }: Held): Promise<void> {
  const isLong = performance.now() < LONG_WORK_UNTIL_MS && Math.random() < 0.4;
  const untilMs = performance.now() + (isLong ? 4000 : 200);
  if (isLong) observe({ type: 'long-work-started', verb });
  // This write has no signal, like one that is already on its way when the right is lost.
  const write = (): void => void store.put(`written/${verb}`, token, { guard }).catch(() => undefined);
  const holder = crypto.randomUUID();
  write();
  while (!signal.aborted && performance.now() < untilMs) {
    const beforeMs = performance.now();
    await sleep(STEP_MS);
    // After a pause, this timer runs before the one that aborts the signal. Only the guard helps then.
    const wasPaused = performance.now() - beforeMs > 2 * STEP_MS;
    if (!signal.aborted && !wasPaused) observe({ type: 'worked', verb, token, holder });
  }
  write();
}

async function contend(verb: 'lock' | 'lead'): Promise<void> {
  while (!node.signal.aborted) {
    try {
      await store[verb]('job', (held) => work(verb, held), { ttlMs: 2000 });
      observe({ type: 'finished', verb });
    } catch (error) {
      if (!(error instanceof CoordinationError)) throw error;
      observe({ type: 'lost', verb });
    }
    await sleep(Math.random() * 1000);
  }
}

async function follow(): Promise<void> {
  for await (const { entry } of store.watch('written/', { fromRevision: 1 })) {
    observe({ type: 'watched', key: entry.key, version: entry.version, token: entry.value });
  }
}

await Promise.all([contend('lock'), contend('lead'), follow()]);
