// A simulated process. n3 writes unique values, and is cut off in the middle. n2 then makes more requests than the store
// remembers, and repeats one of n3's. n1 reports each write that takes effect.
import { setTimeout as sleep } from 'node:timers/promises';
import { RequestError } from '../../runtime/node/index.js';
import { observe } from '../../sim/process/observe.js';
import {
  COORDINATOR_ACTOR,
  coordinatorClient,
  type CoordinatorAnswer,
  type WatchEvent,
} from '../../protocols/node/coordinator/index.js';
import { REQUEST_WINDOW } from '../../protocols/raft/replication/commit.js';
import { node, uniqueId } from './member.fixture.js';

/** Of each kind. */
const WRITERS = 16;
const WRITES_EACH = 8;
const PATIENT = { timeoutMs: Infinity };
const store = coordinatorClient(node);

function putWithClient(key: string, value: string): Promise<string> {
  return store.put(key, value, PATIENT).then(
    () => 'acknowledged',
    (error: unknown) => {
      if (!(error instanceof RequestError)) throw error;
      return error.mayHaveHappened ? 'unknown' : 'refused';
    },
  );
}

/** Retries a `txn` message, as an actor would. The value is also its id. */
async function putWithMessage(key: string, value: string): Promise<string> {
  const then = [{ kind: 'put', key, value, leaseId: '' }];
  const txn = { type: 'txn', requestId: value, compare: [], then, else: [] };
  for (; ; await sleep(100)) {
    const reply = (await node.ask(COORDINATOR_ACTOR, txn).catch(() => undefined)) as CoordinatorAnswer | undefined;
    if (reply?.type === 'txn-done') return 'acknowledged';
    if (reply?.type === 'failed' && reply.isFinal === true) return 'unknown';
  }
}

async function write(writer: number): Promise<void> {
  const put = writer < WRITERS ? putWithClient : putWithMessage;
  await sleep(Math.random() * 20);
  for (let n = 0; n < WRITES_EACH; n++) {
    const value = await uniqueId();
    if (writer === 0 && n === WRITES_EACH / 2) observe({ type: 'halfway' });
    const outcome = await put(`written/${writer}`, value);
    observe({ type: 'write-ended', value, outcome });
  }
}

async function report(): Promise<void> {
  for await (const { entry } of store.watch('written/', { fromRevision: 1 })) {
    observe({ type: 'write-applied', value: entry.value });
  }
}

/** Deleting a missing key takes a request id but no revision, so the watch of n1 keeps its history. */
async function flood(): Promise<void> {
  const key = `written/${WRITERS}`;
  const events = store.watch(key, { fromRevision: 1 });
  const { entry } = (await events.next()).value as WatchEvent;
  await events.return?.();
  await sleep(1000);
  await Promise.all(Array.from({ length: REQUEST_WINDOW }, () => store.delete('missing', PATIENT)));
  observe({ type: 'repeated-elsewhere', outcome: await putWithMessage(key, entry.value as string) });
}

if (node.node === 'n1') await report();
else if (node.node === 'n2') await flood();
else {
  await store.get('ready', PATIENT);
  await Promise.all(Array.from({ length: 2 * WRITERS }, (_, writer) => write(writer)));
  await store.put('written/last', 'last', PATIENT);
}
