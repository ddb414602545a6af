// Workflows of 'orrery/tasks', in a member with a configuration: every kind of step, sagas, cancel, retry, deadline, schedule, reload.
import { Scheduler, TaskFailed, Workflow } from 'orrery/tasks';
import { writeJson } from '../../support/files.mjs';
import { apiAt } from '../../support/processes.mjs';
import { pick, say } from '../../support/values.mjs';
import { freePorts, inTime, until } from '../../support/waiting.mjs';

const [port, httpPort] = await freePorts(2);
const config = {
  node: 'n1',
  cluster: 'compat',
  listen: `127.0.0.1:${port}`,
  http: `127.0.0.1:${httpPort}`,
  coordinator: 'raft',
  dataDirectory: 'data',
  coordinatorOptions: { electionTimeoutMs: { min: 200, max: 400 }, checkDisk: false },
};
writeJson('n1.yaml', config);
const scheduler = new Scheduler({ config: 'n1.yaml', prefetch: 4, log: () => undefined });
const end = async (run) =>
  inTime('a result', (await run).result()).catch((error) =>
    error instanceof TaskFailed ? error.state : Promise.reject(error),
  );
const aborted = (signal) =>
  new Promise((_done, fail) =>
    signal.aborted ? fail(signal.reason) : signal.addEventListener('abort', () => fail(signal.reason)),
  );
const calm = { leaseMs: 60_000, timeoutMs: 600_000 };
const once = { ...calm, retry: { maxAttempts: 1 } };
const journal = [];
const note = (what) => (journal.push(what), what);

const copy = scheduler.workflow('copy').step('rows', [], (table) => table.length, calm);
const figures = scheduler
  .workflow('figures', { timeoutMs: 3_600_000, priority: 7, limit: { key: 'figures', atOnce: 4 } })
  .step('shops', [], () => ['Berlin', 'Wien'], calm)
  .each('sales', 'shops', (shop, { day }) => ({ shop, day, sold: 20 * shop.length }), { ...calm, atOnce: 1 })
  .step('total', ['sales'], (_input, { sales }) => sales.reduce((sum, { sold }) => sum + sold, 0), calm)
  .stepIf(
    'praise',
    ['total', 'sales'],
    [
      { step: 'total', above: 150 },
      { step: 'sales', path: '0.shop', equals: 'Berlin' },
    ],
    ({ day }, { total }) => `${total} on ${day}`,
    calm,
  )
  .stepIf(
    'blame',
    ['total', 'shops'],
    {
      any: [
        { step: 'total', below: 10 },
        { step: 'shops', contains: 'Graz' },
      ],
    },
    () => 'blamed',
    calm,
  )
  .step('after-blame', ['blame'], () => 'ran', calm)
  .join('end', ['praise', 'blame'], (_input, before) => before, calm)
  .onFailure('alert', ['total'], () => 'alerted', calm)
  .always('tidy', ['total'], (_input, { total }) => pick(total, 'state result'), calm)
  .eachWorkflow('copies', 'shops', copy)
  .workflow('whole', 'shops', copy)
  .step(
    'plan',
    [],
    () => [
      { id: 'users', use: 'copy', element: 'users' },
      { id: 'orders', use: 'copy', element: 'orders', after: ['users'] },
    ],
    calm,
  )
  .planned('tables', 'plan', { copy })
  .sharded('parts', [], 2, (_input, _before, { shard }) => shard.index, calm)
  .broadcast('everywhere', [], () => 'here', calm);

let hasMoney = false;
const pay = (input, _before, { signal, progress }) => {
  if (input === 'hang') return (progress('paying'), aborted(signal));
  if (!hasMoney) throw new Error('card-17');
  return 'paid';
};
const trip = scheduler
  .workflow('trip')
  .step('flight', [], () => note('seat'), { ...calm, undo: (input, answer) => note(`undo ${answer} ${input}`) })
  .step('hotel', ['flight'], () => note('room'), {
    ...once,
    undo: (_input, answer, { attempt }) => {
      note(`undo ${answer} ${attempt}`);
      if (attempt === 1) throw new Error('busy');
    },
    undoOptions: { retry: { maxAttempts: 3, initialMs: 10 } },
  })
  .step('pay', ['hotel'], pay, once);
const order = scheduler
  .workflow('order')
  .step('pack', [], () => note('packed'), calm)
  .step('pay', ['pack'], pay, once)
  .step('ship', ['pay'], () => note('shipped'), calm)
  .onFailure(
    'alert',
    ['pay', 'ship'],
    (_input, { pay, ship }) => note([pay.state, pay.reason.includes('card-17'), ship.state]),
    calm,
  );
const late = scheduler
  .workflow('late', { timeoutMs: 500 })
  .step('wait', [], (_input, _before, { signal }) => aborted(signal), once);

await scheduler.start();
await until('a scheduler that serves', async () => (await scheduler.setQuota('acme', { atOnce: 1 }), true));
say('made', figures instanceof Workflow, figures.name);
const run = await figures.submit({ day: 'Monday' }, { key: 'monday' });
for (const [step, answer] of Object.entries(await end(run)).sort(([a], [b]) => (a < b ? -1 : 1)))
  say(`  ${step}`, answer);
say('key', (await figures.submit({ day: 'other' }, { key: 'monday' })).id === run.id);
say('saga', await end(trip.submit('Rome')), journal.splice(0));
const failed = await order.submit(null);
say('failure', await end(failed), journal.splice(0));
hasMoney = true;
say('goes on from there', await end(failed.retry({ repeat: ['alert'], keepOthers: true })), journal.splice(0));
const hanging = await order.submit('hang');
say('progress of a step', (await until('progress', () => hanging.progress('pay'))).value);
say('cancel', await hanging.cancel(), await end(hanging), journal.splice(0).includes('shipped'));
say('deadline', await end(late.submit(null)));
await copy.schedule('copying', { crontab: '0 4 * * 1', start: new Date('2900-01-01T00:00Z') }, 'abc');
say('schedule', await end(scheduler.schedules.run('copying')));
say(
  'without tokens it can be read, not changed',
  (await apiAt(httpPort).send('GET', 'schedules/copying')).status,
  (await apiAt(httpPort).send('POST', 'schedules/copying/pause')).status,
);
writeJson('n1.yaml', { ...config, slots: 3 });
say('reload', pick(scheduler.reload(), 'taken needRestart'));
await scheduler.close();
