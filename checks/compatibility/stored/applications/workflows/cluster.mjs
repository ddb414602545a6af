// cluster.mjs make|open raft|lease|lease-alone|backup|etcd: real nodes with the tasks of tasks.yaml, reached over HTTP.
import { copyFileSync, renameSync, writeFileSync } from 'node:fs';
import { inKit, readJson, writeJson } from '../../../support/files.mjs';
import { apiAt, printed, serving, startNode } from '../../../support/processes.mjs';
import { isText, pick } from '../../../support/values.mjs';
import { freePorts, until } from '../../../support/waiting.mjs';
import { at, checkCalls, same, sameNow } from '../comparing.mjs';

const [mode, kind] = process.argv.slice(2);
const three = ['n1', 'n2', 'n3'];
// So few entries make a snapshot that there are some on the disk, with entries after them.
const raft = { compactAfterEntries: 40, keepEntries: 5 };
// On a busy machine offices would change hands all the time.
const member = { sessionTtlMs: 10_000 };
const { names, ...settings } = {
  raft: { names: three, cluster: 'stored', coordinator: 'raft', members: three, coordinatorOptions: raft },
  lease: {
    names: three,
    cluster: 'stored',
    coordinator: 'lease',
    stores: three,
    coordinatorOptions: { member, store: { raft } },
  },
  'lease-alone': {
    names: ['n1'],
    cluster: 'stored',
    coordinator: 'lease',
    stores: ['n1'],
    coordinatorOptions: { member, store: { snapshotEvery: 40 } },
  },
  etcd: {
    names: ['n1', 'n2'],
    cluster: 'stored',
    coordinator: 'etcd',
    etcd: { endpoints: [process.env.COMPAT_ETCD] },
    coordinatorOptions: { member },
  },
  backup: { names: ['m1'], cluster: 'restored', coordinator: 'raft' },
}[kind];
const ports = await freePorts(2 * names.length);
const [listen, http] = [ports.slice(0, names.length), ports.slice(names.length)];
names.forEach((node, n) =>
  writeJson(`${node}.yaml`, {
    ...settings,
    node,
    listen: `127.0.0.1:${listen[n]}`,
    peers: Object.fromEntries(
      names.map((peer, p) => [peer, `127.0.0.1:${listen[p]}`]).filter(([peer]) => peer !== node),
    ),
    dataDirectory: `data/${node}`,
    http: { listen: `127.0.0.1:${http[n]}`, tokens: 'tokens.json' },
    executors: { functions: inKit('stored/applications/work.mjs'), shell: { enabled: true, directory: '.' } },
    slots: 16,
    drainSeconds: 0,
    labels: mode === 'open' ? ['gpu'] : [],
  }),
);
if (mode === 'make') await createTokens();
if (kind === 'backup') await printed(['restore', 'cluster.backup', '--config', 'm1.yaml', '--no-pause-tasks']);
const nodes = names.map((node) => startNode(`${node}.yaml`));
await Promise.all(nodes.map((node, n) => serving(node, http[n])));
const tokens = readJson('holders.json');
const api = apiAt(http[0], tokens.admin);
const submit = async (submission, tasks, by = api) =>
  (await by.post(`tasks?submission=${submission}`, { version: 1, tasks })).accepted;
const show = (id, by = api) => by.get(`tasks/${encodeURIComponent(id)}`);
const showRun = (id) => api.get(`workflows/${encodeURIComponent(id)}`);
const listed = async () => (await api.get('tasks?limit=200')).tasks;
const tenantTask = { id: 'report', schedule: 'now', lease: '30s', run: { function: 'echo', input: 'tenant' } };
const limitedStates = async (ids) =>
  (await Promise.all([1, 2, 3].map((n) => show(ids[`limited-${n}`])))).map(({ state }) => state).sort();
const ticksOf = async (task) => (await api.get(`schedules/${task}`)).ticks;

/** Less the sentences for people, and what tells who holds an attempt now. */
const lasting = (value) =>
  JSON.parse(JSON.stringify(value, (key, one) => (['detail', 'reason', 'claim'].includes(key) ? undefined : one)));
/** What no further attempt changes of an execution that is open. */
const settled = (execution) => pick(execution, 'executionId task generation nominalMs createdMs');

async function createTokens() {
  const holders = {
    admin: 'admin',
    reader: 'reader',
    tenant: 'operator --namespace acme',
    expiring: 'monitor --days 30',
    revoked: 'admin',
  };
  const token = (command) => printed(['token', ...command.split(' '), '--config', 'n1.yaml']);
  const created = {};
  for (const [name, role] of Object.entries(holders))
    created[name] = (await token(`create ${name} --role ${role}`)).trim();
  await token('revoke revoked');
  writeJson('holders.json', created);
}

async function make() {
  await until('the newest version', async () =>
    (await Promise.all(http.map((port) => apiAt(port, tokens.admin).get('status')))).every(
      ({ version }) => version === 11,
    ),
  );
  await api.post('quotas/acme?atOnce=0&open=5');
  await api.post('quotas/other?atOnce=3&starts=600&perMs=60000');
  const taken = await printed([
    'task',
    'submit',
    inKit('stored/applications/workflows/tasks.yaml'),
    '--submission-id',
    'first',
    '--config',
    'n1.yaml',
    '--json',
  ]);
  const accepted = [...JSON.parse(taken), ...(await submit('first', [tenantTask], apiAt(http[0], tokens.tenant)))];
  const ids = Object.fromEntries(
    accepted.filter(({ executionId }) => executionId !== '').map(({ taskId, executionId }) => [taskId, executionId]),
  );
  await api.post(`tasks/${encodeURIComponent(ids.cancelled)}/cancel`);
  await api.post('schedules/paused/pause');
  await api.post('schedules/removed/remove');
  await api.post(`schedules/hourly/backfill?fromMs=${at('08:00')}&toMs=${at('09:00')}`);
  await until(
    'a count of the new version',
    async () => (await api.get('rollouts')).rollouts[0].versions[0].attempts === 1,
  );
  await api.post('rollouts/versioned/roll-back?version=v2');
  await same('all to stand still', { RUNNING: 9, SUCCEEDED: 18, FAILED: 3, CANCELLED: 1 }, async () =>
    (await listed()).reduce((counts, { state }) => ({ ...counts, [state]: (counts[state] ?? 0) + 1 }), {}),
  );
  await same('progress', { progress: { value: { page: 7 } } }, () => show(ids.paging));
  await until('a retry', async () => (await show(ids.retrying)).history.length === 1);
  await same('the breaker', { openBreakers: ['host'] }, () => api.get('status'));
  const executions = lasting(await Promise.all((await listed()).map(({ executionId }) => show(executionId))));
  const isStill = ({ state, executionId }) =>
    !['PENDING', 'RUNNING'].includes(state) || [ids.far, ids['acme:report']].includes(executionId);
  writeJson('saved', {
    ids,
    unchanged: executions.filter(isStill),
    open: executions.filter((one) => !isStill(one)).map((one) => ({ ...settled(one), history: one.history })),
    hourly: { ...pick(await api.get('schedules/hourly'), 'definition isPaused'), ticks: await ticksOf('hourly') },
    paused: pick(await api.get('schedules/paused'), 'definition isPaused nextMs ticks'),
    nightly: pick(await api.get('schedules/nightly'), 'definition isPaused nextMs upcomingMs ticks'),
    quotas: (await api.get('quotas')).quotas,
    rollouts: lasting((await api.get('rollouts')).rollouts),
  });
  if (kind === 'raft') await printed(['backup', '../backup/cluster.backup', '--config', 'n1.yaml']);
  // Two kinds are killed, as by a power failure. The others shut down.
  await Promise.all(nodes.map((node) => node.stop(['raft', 'etcd'].includes(kind) ? 'SIGKILL' : 'SIGTERM')));
  renameSync('calls.jsonl', 'calls-before.jsonl');
  if (kind === 'raft')
    for (const file of ['saved', 'calls-before.jsonl', 'tokens.json', 'holders.json'])
      copyFileSync(file, `../backup/${file}`);
}

async function open() {
  const saved = readJson('saved');
  const { ids } = saved;

  // All is there, and whole.
  for (const then of saved.unchanged) await same(then.executionId, then, () => show(then.executionId));
  for (const then of saved.open) {
    // An attempt of a step is given the time that is left to the deadline of its run.
    if (then.executionId.includes('+')) delete then.task.timeoutMs;
    await same(then.executionId, then, async () => {
      const now = await show(then.executionId);
      return { ...now, history: now.history.slice(0, then.history.length) };
    });
  }
  for (const port of http)
    await same('the same at each node', { result: { text: 'Grüße 🌍' } }, () =>
      show(ids.done, apiAt(port, tokens.reader)),
    );
  const inList = new Set((await listed()).map(({ executionId }) => executionId));
  sameNow(
    'what the list lacks',
    [],
    saved.unchanged.map(({ executionId }) => executionId).filter((id) => !inList.has(id)),
  );
  sameNow(
    'the words of a failure',
    true,
    JSON.stringify((await show(ids.failed)).history).includes('card-17-declined'),
  );
  await same('schedules', ['hourly', 'nightly', 'paused'], async () =>
    (await api.get('schedules')).schedules.map(({ task }) => task),
  );
  for (const task of ['paused', 'nightly']) await same(task, saved[task], () => api.get(`schedules/${task}`));
  await same('quotas', saved.quotas, async () => (await api.get('quotas')).quotas);
  await same('rollouts', saved.rollouts, async () => (await api.get('rollouts')).rollouts);
  await same('the breaker', { openBreakers: ['host'] }, () => api.get('status'));
  const statusFor = async (holder, method, path) => (await apiAt(http[0], tokens[holder]).send(method, path)).status;
  sameNow(
    'tokens',
    [200, 403, 200, 403, 401, 403],
    [
      await statusFor('reader', 'GET', 'tasks'),
      await statusFor('reader', 'POST', 'schedules/hourly/pause'),
      await statusFor('expiring', 'GET', 'status'),
      await statusFor('expiring', 'GET', 'tasks'),
      await statusFor('revoked', 'GET', 'status'),
      await statusFor('tenant', 'GET', `tasks/${encodeURIComponent(ids.done)}`),
    ],
  );

  // What has fallen due meanwhile is done, and what was held back still is.
  for (const [task, result] of [
    ['soon', 'soon'],
    ['routed', 'routed'],
  ])
    await same(task, { state: 'SUCCEEDED', result }, () => show(ids[task]));
  // The retry may be given to a worker that is not up again yet. Then it is lost, and the next would come in an hour.
  const { outcome } = await until('the retry', async () => (await show(ids.retrying)).history[1]);
  if (outcome === 'lost') await api.send('POST', `tasks/${encodeURIComponent(ids.retrying)}/cancel`);
  else await same('the retry', { state: 'SUCCEEDED', result: 'again' }, () => show(ids.retrying));
  const missed = ['12:00', '11:00'].map((time) => ({ nominalMs: at(time), outcome: 'ran' }));
  await same('missed ticks', { ...saved.hourly, nextMs: at('13:00'), ticks: [...missed, ...saved.hourly.ticks] }, () =>
    api.get('schedules/hourly'),
  );
  for (const { executionId } of await ticksOf('hourly'))
    await same('a tick', { state: 'SUCCEEDED', result: 'tick' }, () => show(executionId));
  await same('the limit', ['PENDING', 'PENDING', 'RUNNING'], () => limitedStates(ids));
  await until('the quota to hold back', async () =>
    isText((await api.get(`tasks/${encodeURIComponent(ids['acme:report'])}/held-back`)).reason),
  );

  // Keys, submissions and the rollback are remembered.
  const keyed = (id, dedupeKey, more) => ({
    id,
    schedule: 'now',
    lease: '30s',
    dedupeKey,
    run: { function: 'echo', input: 'anew' },
    ...more,
  });
  const versioned = {
    id: 'versioned',
    schedule: 'now',
    lease: '30s',
    attributes: { region: 'eu' },
    run: { function: 'stable' },
    rollout: { stable: 'v1', versions: [{ name: 'v2', run: { function: 'next' }, when: { region: 'eu' } }] },
  };
  const again = await submit('second', [
    keyed('keyed', 'k1'),
    keyed('keyed-long', 'k2', { dedupeFor: '1d' }),
    keyed('keyed-short', 'k3', { dedupeFor: '30m' }),
    versioned,
  ]);
  sameNow(
    'keys',
    [
      { executionId: ids.keyed, isDuplicate: true },
      { executionId: ids['keyed-long'], isDuplicate: true },
    ],
    again.slice(0, 2),
  );
  await same('a key whose time is over', { state: 'SUCCEEDED', result: 'anew' }, () => show(again[2].executionId));
  await same('the version that was rolled back', { state: 'SUCCEEDED', result: 'stable' }, () =>
    show(again[3].executionId),
  );
  sameNow(
    'a repeated submission',
    [{ executionId: ids['acme:report'], isDuplicate: true }],
    await submit('first', [tenantTask], apiAt(http[0], tokens.tenant)),
  );

  // Waiting work goes on.
  writeFileSync('gate', '');
  await api.post('quotas/acme?atOnce=1');
  await api.post('schedules/paused/resume');
  const results = {
    'acme:report': 'tenant',
    paging: { from: { page: 7 } },
    'limited-1': 1,
    'limited-2': 2,
    'limited-3': 3,
  };
  for (const [task, result] of Object.entries(results))
    await same(task, { state: 'SUCCEEDED', result }, () => show(ids[task]));
  const last = { id: 'last', result: { each: ['a!', 'b!', 'c!'], inner: { one: 'first', two: 'second' } } };
  const steps = [
    { id: 'list', result: { names: ['a', 'b', 'c'] } },
    { id: 'each', state: 'SUCCEEDED' },
    { id: 'never', state: 'SKIPPED' },
    { id: 'inner', state: 'SUCCEEDED' },
    last,
  ];
  await same('the workflow', { state: 'SUCCEEDED', steps }, () => showRun(ids.flow));
  for (const [task, step, result] of [
    ['saga', 'reserve', 'seat-12A'],
    ['undoing', 'flight', 'seat-3C'],
  ]) {
    await same(task, { state: 'FAILED', undo: { state: 'UNDONE' } }, () => showRun(ids[task]));
    await same(`what undoes ${step}`, { state: 'SUCCEEDED', result: { [step]: result } }, () =>
      show(`${ids[task]}+${step}+undo`),
    );
  }
  await same('the resumed schedule', { isPaused: false, nextMs: at('12:35') }, () => api.get('schedules/paused'));
  await same('all that is open', [ids.far], async () =>
    (await listed())
      .filter(({ state }) => ['PENDING', 'RUNNING'].includes(state))
      .map(({ executionId }) => executionId),
  );
  checkCalls();
  for (const node of nodes) node.requireAlive();
  await Promise.all(nodes.map((node) => node.stop('SIGKILL')));
}

await { make, open }[mode]();
