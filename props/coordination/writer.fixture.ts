// A simulated process. n3 writes unique values, and is cut off in the middle. n2 then makes more requests than the store
// remembers. n1 reports each write that takes effect.
import { setTimeout as sleep } from 'node:timers/promises';
import { RequestError } from '../../runtime/node/index.js';
import { observe } from '../../sim/process/observe.js';
import { coordinatorClient } from '../../protocols/node/coordinator/index.js';
import { REQUEST_WINDOW } from '../../protocols/raft/replication/commit.js';
import { node } from './member.fixture.js';

const WRITERS = 16;
const WRITES_EACH = 8;
const PATIENT = { timeoutMs: Infinity };
const store = coordinatorClient(node);

async function write(writer: number): Promise<void> {
  await sleep(Math.random() * 20);
  for (let n = 0; n < WRITES_EACH; n++) {
    const value = `${writer}.${n}`;
    if (writer === 0 && n === WRITES_EACH / 2) observe({ type: 'halfway' });
    const outcome = await store.put(`written/${writer}`, value, PATIENT).then(
      () => 'acknowledged',
      (error: unknown) => {
        if (!(error instanceof RequestError)) throw error;
        return error.mayHaveHappened ? 'unknown' : 'refused';
      },
    );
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
  for await (const _ of store.watch('written/', { fromRevision: 1 })) break;
  await sleep(1000);
  await Promise.all(Array.from({ length: REQUEST_WINDOW }, () => store.delete('missing', PATIENT)));
}

if (node.node === 'n1') await report();
else if (node.node === 'n2') await flood();
else {
  await store.get('ready', PATIENT);
  await Promise.all(Array.from({ length: WRITERS }, (_, writer) => write(writer)));
  await store.put('written/last', 'last', PATIENT);
}
