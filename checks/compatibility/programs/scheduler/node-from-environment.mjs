// A node that has only environment variables and the cluster's tokens: status, cancel and retry by filter, and retry from
// a failed step.
import { existsSync, writeFileSync } from 'node:fs';
import { Scheduler } from 'orrery/tasks';
import { apiAt, orrery, printed, serving, startNode } from '../../support/processes.mjs';
import { isText, outcome, pick, say } from '../../support/values.mjs';
import { freePorts, until } from '../../support/waiting.mjs';

const [port, peerPort] = await freePorts(2);
const url = `http://127.0.0.1:${port}`;
writeFileSync('peers', `n1=127.0.0.1:${peerPort}\n`);
const env = {
  ORRERY_NODE: 'n1',
  ORRERY_CLUSTER: 'compat',
  ORRERY_MEMBERS: 'n1',
  ORRERY_PEERS_FILE: 'peers',
  ORRERY_DATA_DIRECTORY: 'data-{node}',
  ORRERY_HTTP_LISTEN: `127.0.0.1:${port}`,
  ORRERY_HTTP_REQUIRE_TOKEN: 'true',
  ORRERY_HISTORY_COUNT: '5000',
  ORRERY_ARCHIVE_URL: '',
  ORRERY_COORDINATOR_OPTIONS: '{ maxStateBytes: 200000000 }',
  ORRERY_NO_SUCH_SETTING: '1',
};
const node = startNode('node', ['node'], env);
await serving(node, port);
say(
  '{node}, a wrong variable',
  existsSync('data-n1'),
  (await orrery(['node', '--check', '--config', 'env:'], { ...env, ORRERY_HISTORY_COUNT: 'many' })).status,
);

const token = (await printed(['token', 'create', 'root', '--role', 'admin', '--cluster'], env)).trim();
writeFileSync('token', token);
const api = apiAt(port, token);
const remotely = (...args) => printed([...args, '--url', `${url},${url}/`, '--token-file', 'token']);
const web = apiAt(port, (await remotely('token', 'create', 'web', '--role', 'monitor')).trim());
say(
  'tokens',
  pick(await web.get('caller'), 'name role'),
  (await apiAt(port).send('GET', 'tasks')).status,
  /\bweb\b/.test(await printed(['token', 'list', '--cluster'], env)),
);
await printed(['token', 'revoke', 'web', '--cluster'], env);
say('revoked', await until('a refusal', async () => (await web.send('GET', 'caller')).status === 401));
const status = await until('the capacity', async () =>
  [JSON.parse(await printed(['status', '--json'], env))].find((one) => one.capacity && one.backlogAgeMs !== undefined),
);
say(
  'status',
  status.version >= 14,
  pick(status.capacity, 'limit unit'),
  typeof status.capacity.used,
  status.backlogAgeMs,
  status.releases.map((one) => [one.node, isText(one.release)]),
);

const settings = { url, token, allowPlaintext: true, leaseMs: 300_000, requestTimeoutMs: 120_000, log() {} };
const scheduler = new Scheduler(settings);
let [isMended, charges] = [false, 0];
const order = scheduler.durable('order', async (_input, run) => [
  await run.step('charge', () => ++charges),
  await run.step('ship', () => isMended || Promise.reject(new Error('no van')), { retry: { maxAttempts: 1 } }),
]);
await scheduler.start();

async function matching(change, query) {
  const results = new Map();
  for (let cursor = ''; cursor !== null;) {
    const page = await api.post(`bulk/${change}-matching?${query}${cursor && `&cursor=${encodeURIComponent(cursor)}`}`);
    for (const one of page.results) results.set(one.executionId, one);
    cursor = page.next;
  }
  return [...results.keys()].sort().map((id) => results.get(id));
}
const briefly = (results) => results.map((one) => pick(one, 'executionId error'));
const letters = await Promise.all(
  ['a', 'b', 'c'].map((key) => scheduler.task('letter').submit(null, { key, attributes: { to: key } })),
);
const states = () => Promise.all(letters.map((run) => run.state()));
await remotely('task', 'cancel', '--task', 'letter', '--dry-run');
say(
  'dry runs, no filter',
  briefly(await matching('cancel', 'task=letter&dryRun=true')),
  (await api.send('POST', 'bulk/cancel-matching')).status,
  await states(),
);
await remotely('task', 'cancel', '--attribute', 'to=a');
say('cancelled by filter', briefly(await matching('cancel', 'task=letter&key=b')), await states());

for (const key of ['a', 'b', 'c']) await outcome((await order.submit(null, { key })).result());
await until(
  'the failures in the list',
  async () => (await matching('retry', 'error=no%20van&dryRun=true')).length === 3,
);
isMended = true;
const ended = (id) => outcome(scheduler.run(id).result());
say(
  'from the failed step, by HTTP',
  await ended((await api.post('tasks/order~a/retry?fromFailedStep=true')).executionId),
);
say(
  'by command',
  await ended(JSON.parse(await remotely('task', 'retry', 'order~b', '--from-failed-step', '--json')).executionId),
);
const retried = await matching('retry', 'task=order&key=c&fromFailedStep=true');
say(
  'by filter, and again',
  briefly(retried),
  await ended(retried[0].retriedAs),
  await matching('retry', 'task=order&key=c&fromFailedStep=true'),
  charges,
);

await scheduler.close();
say('stopped', await node.stop());
