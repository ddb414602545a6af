// `orrery/client` with the roles `producer` and `worker`. Applications are upgraded after their cluster, so the producer
// and the worker of the last release must work with this build's node, and with this build's worker and producer.
import * as client from 'orrery/client';
import * as tasks from 'orrery/tasks';
import * as released from '../../released-client/client.mjs';
import { nodeWith } from '../../support/processes.mjs';
import { digest, everyType, largeValues, outcome, say } from '../../support/values.mjs';
import { inTime } from '../../support/waiting.mjs';

const { url, tokens, node } = await nodeWith(['producer', 'worker']);
const large = largeValues().at(-1);

async function pair({ Client, defineTask }, { Scheduler }, name) {
  const worker = new Scheduler({
    url: [url],
    token: tokens.worker,
    name,
    leaseMs: 300_000,
    requestTimeoutMs: 120_000,
    log() {},
  });
  worker.durable(name, async (input, run) => (run.log.info('begun'), [input, await run.waitFor('go')]));
  worker.handle(`${name}-echo`, (input) => input);
  await worker.start();
  let fetches = 0;
  const producer = new Client({
    url,
    token: tokens.producer,
    requestTimeoutMs: 120_000,
    fetch: (...request) => (fetches++, fetch(...request)),
  });
  const run = await producer.task(defineTask(name)).submit(everyType(), { key: 'k' });
  say(`${name} may not cancel`, await outcome(run.cancel()));
  await producer.run(run.id).signal('go', new Date(1));
  say(name, await outcome(run.result()), await run.state(), await producer.run('none=1').state(), fetches > 0);
  const echoed = await producer.task(defineTask(`${name}-echo`)).submit(large);
  say(`${name}, a large value`, digest(await inTime('a large result', echoed.result())) === digest(large));
  producer.close();
  say(`${name} is closed`, await outcome(run.state()));
  await worker.close();
}

await pair(client, tasks, 'client');
await pair(released, tasks, 'old-to-new');
await pair(client, released, 'new-to-old');
say('a wrong token', await outcome(new tasks.Scheduler({ url, token: 'f'.repeat(64), log() {} }).start()));
await node.stop();
