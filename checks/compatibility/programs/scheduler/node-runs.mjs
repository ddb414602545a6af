// Logs, signals, steps, pauses, search and statistics over HTTP and with the command line. Also `orrery worker`,
// `import crontab` and `node --check`.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { Scheduler } from 'orrery/tasks';
import { inKit, readJson, writeJson } from '../../support/files.mjs';
import { apiAt, nodeWith, orrery, printed, startNode } from '../../support/processes.mjs';
import { everyType, isText, outcome, pick, say } from '../../support/values.mjs';
import { until } from '../../support/waiting.mjs';

mkdirSync('work/below', { recursive: true });
const { node, port, url, tokens } = await nodeWith(
  ['operator'],
  readJson(inKit('programs/data/configurations/archiving.json')),
);
const api = apiAt(port, tokens.operator);

const scheduler = new Scheduler({ url, token: tokens.operator, leaseMs: 300_000, log() {} });
const echo = scheduler.handle('echo', (input) => input);
const ask = scheduler.durable('ask', async (_input, run) => [
  await run.step('first', () => 1),
  await run.waitFor('answer'),
  await run.waitFor('answer'),
]);
await scheduler.start();
writeFileSync('token', tokens.operator);
const worker = startNode('worker', [
  'worker',
  '--url',
  url,
  '--token-file',
  'token',
  '--shell',
  '--label',
  'outside',
  '--queue',
  'far',
  '--slots',
  '1',
  '--name',
  'far',
]);

const json = async (...args) => JSON.parse(await printed([...args, '--json']));
const ended = (id) => outcome(scheduler.run(id).result());
const linesOfLog = (id) =>
  until(`the log of ${id}`, async () => {
    const { lines, isFinished } = await api.get(`tasks/${id}/logs`);
    return isFinished && lines.length > 0 && lines.map(({ stream, text }) => `${stream} ${text}`);
  });
const ids = ({ tasks }) => tasks.map(({ executionId }) => executionId).sort();

const { accepted } = await api.post(
  'tasks?submission=one',
  readFileSync(inKit('programs/data/commands.yaml'), 'utf8'),
  'application/yaml',
);
const idOf = Object.fromEntries(accepted.map(({ taskId, executionId }) => [taskId, executionId]));
say('accepted', Object.keys(idOf));
say('env, cwd, shell, stdin', await linesOfLog(idOf.command));
say('on orrery worker', await linesOfLog(idOf.far), await worker.stop());
say('failing', await ended(idOf.failing));
say(
  'onFailure',
  await linesOfLog(await until('a notification', async () => ids(await api.get('tasks?task=failing.on-failure'))[0])),
);
say('manual', await linesOfLog((await api.post('schedules/by-hand/run?submission=one')).executionId));
const { schedules } = await json(
  'schedule',
  'preview',
  inKit('programs/data/commands.yaml'),
  '--from',
  '2024-03-29T12:00Z',
  '--count',
  '2',
);
for (const { task, ticks } of schedules) if (['quartz', 'every'].includes(task)) say(task, ticks);

const values = await echo.submit(everyType(), { key: 'values' });
await ended(values.id);
say('values over HTTP', await until('the result', async () => (await api.get(`tasks/${values.id}`)).result));
say('run again', await ended((await api.post(`tasks/${values.id}/run?submission=again`, { input: 5 })).executionId));

const asking = await ask.submit(null, { key: 'a' });
for (const payload of ['by HTTP', 'a duplicate'])
  await api.post(`tasks/${asking.id}/signal`, { name: 'answer', payload, key: 'once' });
await printed(['task', 'signal', 'ask', 'answer', '--run-key', 'a', '--payload', '"by command"']);
say('signals', await ended(asking.id));
say(
  'steps',
  (await api.get(`tasks/${asking.id}/steps`)).steps.map((step) => pick(step, 'name kind state')),
);

await printed(['task', 'pause', 'echo']);
const [dropped, held] = await echo.submitMany([1, 2]);
say(
  'paused',
  await echo.isPaused(),
  await until('a reason', async () => isText((await api.get(`tasks/${held.id}/held-back`)).reason)),
);
await api.post('bulk/cancel', { executionIds: [dropped.id] });
await api.post('tasks/echo/resume');
say('cancelled in bulk, resumed', await ended(dropped.id), await ended(held.id));

say(
  'search',
  ...(await Promise.all(
    ['error=NO%20PAPER', 'attributes=customer=17', 'key=values', 'name=OMMAN', 'toMs=1000'].map(async (query) =>
      ids(await api.get(`tasks?${query}`)),
    ),
  )),
);
say(
  'task list',
  (await json('task', 'list', '--since', '1d', '--attribute', 'customer=17')).done.map(
    ({ executionId }) => executionId,
  ),
);
say(
  'task stats',
  pick(
    (await json('task', 'stats')).tasks.find(({ task }) => task === 'echo'),
    'succeeded failed cancelled',
  ),
);
say('task logs', await printed(['task', 'logs', idOf.command, '--attempt', '1']));
say('caller', pick(await api.get('caller'), 'name role'));

writeFileSync('jobs', 'GREETING=hello\n30 2 * * 1 echo "$GREETING"\n');
writeFileSync('jobs.yaml', await printed(['import', 'crontab', 'jobs', '--time-zone', 'Europe/Berlin']));
say(
  'import crontab',
  (await json('schedule', 'preview', 'jobs.yaml', '--from', '2024-03-20T12:00Z', '--count', '2')).schedules.map(
    ({ ticks }) => ticks,
  ),
);
writeJson('wrong.yaml', { ...readJson('orrery.yaml'), archive: { successDays: 'many' } });
say(
  'node --check',
  (await orrery(['node', '--check'])).status,
  (await orrery(['node', '--check', '--config', 'wrong.yaml'])).status,
);

await scheduler.close();
say('stopped', await node.stop());
