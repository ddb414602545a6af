// The simulator's commands: their exit codes and JSON documents.
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { inKit, readJson } from '../../support/files.mjs';
import { orrery } from '../../support/processes.mjs';

cpSync(inKit('programs/data'), '.', { recursive: true });
async function run(name, args, describe = () => '') {
  const { status, stderr } = await orrery(args);
  console.error(stderr);
  console.log(`${name}: exit ${status} ${describe()}`.trimEnd());
}

await run(
  'built-in scenarios',
  [
    'hunt',
    'raft',
    'lease',
    'lease-replicated',
    'gossip',
    'scheduler-raft',
    '--seeds',
    '1..2',
    '--out',
    '.',
    '--json',
    'ok.json',
  ],
  () =>
    readJson('ok.json')
      .map((it) => `${it.scenario} ${it.runs.length}`)
      .join(', '),
);
await run(
  'hunt finds',
  ['hunt', './ping.mjs#bad', '--seeds', '1..200', '--workers', '1', '--out', '.', '--json', 'bad.json'],
  () => {
    const { schemaVersion, scenario, runs, groups, explore, confidence } = readJson('bad.json');
    return `schema ${schemaVersion} ${scenario} ${runs.at(-1).verdict} ${runs.at(-1).violations[0].property} ${groups.length} ${explore} ${typeof confidence.unseenPpm}`;
  },
);
const seed = readJson('bad.json').runs.at(-1).seed;
const artifact = `ping-bad-${seed}.json`;
await run(
  'replay',
  ['replay', artifact, '--json', 'replay.json', '--picture', 'run.svg'],
  () =>
    `schema ${readJson('replay.json').schemaVersion} ${readJson('replay.json').comparison} ${readFileSync('run.svg', 'utf8').startsWith('<svg')}`,
);
await run('replay of a seed', ['replay', './ping.mjs#good', '--seed', '2', '--until', 's1:2', '--verify']);
await run('minimise', ['minimise', artifact, '--json', 'small.json'], () => {
  const { schemaVersion, ending, violation, small, original } = readJson('small.json');
  return `schema ${schemaVersion} ${ending} ${violation.property} ${small.faults <= original.faults} ${small.requests}`;
});
await run('verify', [
  'verify',
  './ping.mjs#good',
  '--seeds',
  '1..3',
  '--others',
  '2',
  '--alone',
  '1',
  '--threads',
  '2',
]);
mkdirSync('kept');
await run('regressions keep', [
  'regressions',
  'kept',
  '--keep',
  artifact,
  '--name',
  'twice',
  '--broke',
  'a repetition was counted again',
]);
await run('regressions', ['regressions', 'kept', '--json', 'kept.json'], () =>
  readJson('kept.json')
    .regressions.map((it) => `${it.name} ${it.comparison}`)
    .join(),
);
await run('shard 1', ['hunt', './ping.mjs#good', '--seeds', '1..20', '--shard', '1/2', '--json', '1.json']);
await run('shard 2', ['hunt', './ping.mjs#good', '--seeds', '1..20', '--shard', '2/2', '--json', '2.json']);
await run(
  'merge',
  ['hunt', '--merge', '1.json', '2.json', '--json', 'all.json'],
  () => `${readJson('all.json').runs.length} runs`,
);
await run(
  'check',
  ['check', 'register.jsonl', 'stale.edn', '--model', 'cas-register', '--json', 'check.json'],
  () =>
    `${readJson('check.json').verdict} ${readJson('check.json')
      .histories.map((it) => `${it.format} ${it.verdict}`)
      .join(', ')}`,
);
await run('check of a legal history', ['check', 'register.jsonl', '--model', 'cas-register']);
writeFileSync('tasks.yaml', "version: 1\ntasks:\n  - id: hello\n    schedule: now\n    run: { shell: 'true' }\n");
await run(
  'compare',
  ['compare', '--tasks', 'tasks.yaml', '--seeds', '1..1', '--thread-seeds', '0', '--report', 'report.html'],
  () => String(readFileSync('report.html', 'utf8').includes('<svg')),
);
await run('wrong use', ['hunt', 'no-such-scenario']);
await run('wrong option', ['replay', artifact, '--no-such']);
