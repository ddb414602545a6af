// Task files and configurations that use every field are still accepted, and their schedules mean the same times.
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { formatDuration, isTaskId, isTerminal, parseDurationMs } from 'orrery/scheduler';
import { inKit } from '../../support/files.mjs';
import { orrery, printed } from '../../support/processes.mjs';
import { say } from '../../support/values.mjs';

say(
  'orrery/scheduler',
  parseDurationMs('1500ms'),
  parseDurationMs('2m'),
  parseDurationMs('x'),
  formatDuration(90_000),
  isTaskId('a-b'),
  isTerminal('SUCCEEDED'),
);

const definitions = inKit('programs/data/every-field.yaml');
const { schedules } = JSON.parse(
  await printed(['schedule', 'preview', definitions, '--from', '2024-03-29T12:00Z', '--count', '4', '--json']),
);
for (const { task, ticks } of schedules) if (ticks.length > 0) say(task, ticks);
writeFileSync('wrong.yaml', `${readFileSync(definitions, 'utf8')}noSuchField: 1\n`);
say('definitions with an unknown field', (await orrery(['schedule', 'preview', 'wrong.yaml'])).status);

// No node is started: this command reads the whole configuration, and then only the list of tokens.
cpSync(inKit('programs/data/configurations'), '.', { recursive: true });
writeFileSync('tokens.json', '{ "version": 1, "tokens": [] }');
writeFileSync('wrong.yaml', `${readFileSync('lease.yaml', 'utf8')}noSuchField: 1\n`);
for (const name of ['lease', 'etcd', 'gossip', 'wrong']) {
  const { status, stderr } = await orrery(['token', 'list', '--config', `${name}.yaml`]);
  say(`configuration ${name}`, status);
  console.error(stderr);
}
