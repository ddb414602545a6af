// claims.mjs make|open killed|gossip: a cluster without a dispatcher, in which workers claim runs. It uses only what 0.1.0 had.
// The nodes are killed during two attempts. `killed` has three nodes on Raft, and `gossip` has two.
import { renameSync, writeFileSync } from 'node:fs';
import { inKit, readJson, writeJson } from '../../support/files.mjs';
import { printed, startNode } from '../../support/processes.mjs';
import { freePorts, until } from '../../support/waiting.mjs';
import { at, calls, checkCalls, same, sameNow } from './comparing.mjs';
import { listed } from './listing.mjs';

const [mode, kind] = process.argv.slice(2);
const [coordinator, names] = kind === 'gossip' ? ['gossip', ['n1', 'n2']] : ['raft', ['n1', 'n2', 'n3']];
const addresses = (await freePorts(names.length)).map((port, n) => [names[n], `127.0.0.1:${port}`]);
for (const [node, listen] of addresses) {
  writeJson(`${node}.yaml`, {
    node,
    cluster: 'stored',
    coordinator,
    listen,
    dataDirectory: `data/${node}`,
    peers: Object.fromEntries(addresses.filter(([peer]) => peer !== node)),
    executors: { functions: inKit('stored/applications/work.mjs'), shell: { enabled: true } },
  });
}
const nodes = names.map((node) => startNode(`${node}.yaml`));
const list = (node = 'n1') => listed(`${node}.yaml`, nodes);
const task = (id, run, more) => ({ id, schedule: 'now', lease: '10s', run, ...more });
const echo = (input) => ({ function: 'echo', input });
const UNTIL_THE_GATE = { timeout: '24h', retry: { maxAttempts: 100, max: '1s' } };
const keyed = (input) => task('keyed', echo(input), { dedupeKey: 'k1' });

async function submit(submissionId, tasks) {
  writeJson('submitted.yaml', { version: 1, tasks });
  const args = ['task', 'submit', 'submitted.yaml', '--submission-id', submissionId, '--config', 'n1.yaml', '--json'];
  return JSON.parse(await until('an accepted submission', () => printed(args)));
}
const gatedCount = () => calls('calls.jsonl').filter(({ name }) => name === 'gated').length;
const byTask = ({ runs }) => Object.fromEntries(Object.values(runs).map((run) => [run.task, run]));

async function make() {
  await submit('first', [
    task('done', echo({ text: 'Grüße 🌍', list: [1, 2.5, null, true] })),
    task('command', { shell: 'echo written' }),
    task('failed', { function: 'decline' }, { retry: { maxAttempts: 2, initial: '10ms' } }),
    keyed('first'),
    task('cancelled', echo(0), { schedule: { delay: '30m' } }),
    task('soon', echo('soon'), { schedule: { delay: '1h' } }),
    task('far', echo('far'), { schedule: { delay: '300d' } }),
    task('retrying', { function: 'second', input: 'again' }, { retry: { initial: '1h', max: '1h', jitterPercent: 0 } }),
    task('running-1', { function: 'gated', input: 1 }, UNTIL_THE_GATE),
    task('running-2', { function: 'gated', input: 2 }, UNTIL_THE_GATE),
    task('hourly', echo('tick'), { schedule: { cron: '0 * * * *', misfire: 'run-all', overlap: 'allow' } }),
  ]);
  await until('the cancellation', () => printed(['task', 'cancel', 'cancelled=first', '--config', 'n1.yaml']));
  const states = {
    done: 'SUCCEEDED',
    command: 'SUCCEEDED',
    keyed: 'SUCCEEDED',
    failed: 'FAILED',
    cancelled: 'CANCELLED',
    'running-1': 'RUNNING',
    'running-2': 'RUNNING',
  };
  const resting = Object.fromEntries(Object.entries(states).map(([id, state]) => [id, { state }]));
  resting.retrying = { state: 'PENDING', history: [{ outcome: 'failed' }] };
  for (const node of names) await same(`the runs at ${node}`, resting, async () => byTask(await list(node)));
  await until('two attempts', () => gatedCount() >= 2);
  writeJson('saved', await list());
  await Promise.all(nodes.map((node) => node.stop('SIGKILL')));
  renameSync('calls.jsonl', 'calls-before.jsonl');
}

async function open() {
  const saved = readJson('saved');
  const results = { soon: 'soon', retrying: 'again', 'running-1': 1, 'running-2': 2 };
  const runs = {};
  for (const [id, run] of Object.entries(saved.runs)) {
    const { task, executor, createdMs } = run;
    runs[id] = task in results ? { task, executor, createdMs, state: 'SUCCEEDED', result: results[task] } : run;
  }
  for (const time of ['11:00', '12:00']) runs[`hourly@${at(time)}.1`] = { state: 'SUCCEEDED', result: 'tick' };
  writeFileSync('gate', '');
  // The old leases must expire first. Polling this file costs less than polling with the command line.
  await until('two new attempts', () => {
    for (const node of nodes) node.requireAlive();
    return gatedCount() >= 2;
  });
  for (const node of names) await same(`the runs and schedules at ${node}`, { ...saved, runs }, () => list(node));

  const ended = byTask(await list());
  for (const { task, history } of Object.values(saved.runs))
    sameNow(`the earlier attempts of ${task}`, history, ended[task].history.slice(0, history.length));
  for (const task of ['running-1', 'running-2']) sameNow(`${task} was retried`, true, ended[task].attempt > 1);
  sameNow('a key', [{ executionId: 'keyed~k1', isDuplicate: true }], await submit('second', [keyed('second')]));
  checkCalls({ hasFencingTokens: coordinator !== 'gossip' });
  await Promise.all(nodes.map((node) => node.stop('SIGKILL')));
}

await { make, open }[mode]();
