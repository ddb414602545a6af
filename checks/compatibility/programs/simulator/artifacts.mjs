// The files that each release's simulator saved still open and run. A later build may take another course in a run.
import { readFileSync, writeFileSync } from 'node:fs';
import { aimedOutcome, artifact, copyArtifacts, replay } from '../../support/artifacts.mjs';
import { inKit, readJson } from '../../support/files.mjs';
import { orrery } from '../../support/processes.mjs';
import { pick, say } from '../../support/values.mjs';

copyArtifacts();

// This failure depends on the course of the run, so it may pass (0), fail (1) or diverge (5).
for (const [name, ...flags] of [['queue-hasty-30'], ['queue-hasty-30-small'], ['queue-hasty-30-small', '--original']]) {
  const { status, scenario } = await replay(artifact('0.1.0', name), flags);
  say(`0.1.0 ${[name, ...flags].join(' ')}`, [0, 1, 5].includes(status), scenario);
}
const hunt = [
  'hunt',
  `${inKit('programs/data/ping.mjs')}#good`,
  '--seeds',
  '1..4000',
  '--time-budget',
  '2s',
  '--workers',
  '1',
];
const resumed = await orrery([...hunt, '--resume', '0.1.0/simulator/hunt.state']);
say(
  '0.1.0 hunt.state is resumed, or refused with a reason',
  [0, 4].includes(resumed.status) || (resumed.status === 2 && resumed.stderr !== ''),
);

// These scenarios fail however a run goes.
for (const [release, name] of [
  ['0.2.0', 'twice'],
  ['0.2.0', 'hopeful'],
  ['0.3.0', 'shop'],
  ['0.5.0', 'shop'],
]) {
  const replayed = await replay(artifact(release, name));
  const isCompared = ['reproduces', 'reproduces-elsewhere', 'diverged'].includes(replayed.comparison);
  const violation = name === 'hopeful' ? replayed.violations.length > 0 : pick(replayed.violations[0], 'property kind');
  say(
    `${release} ${name}`,
    replayed.status,
    pick(replayed, 'schemaVersion scenario verdict'),
    isCompared,
    Array.isArray(replayed.trace),
    violation,
  );
}
const twice = artifact('0.2.0', 'twice');
const { status } = await orrery([
  'explain',
  twice,
  '--budget-steps',
  '500',
  '--budget-s',
  '300',
  '--json',
  'explained.json',
]);
const explained = readJson('explained.json');
say(
  'explain',
  status,
  pick(explained, 'schemaVersion scenario'),
  explained.violation.property,
  typeof explained.run.seed,
  explained.story.some(({ kind }) => kind === 'turn'),
);
say(
  'ui',
  (await orrery(['ui', twice, '--html', 'page.html'])).status,
  /<script/.test(readFileSync('page.html', 'utf8')),
);

// A lost response makes the buyer pay twice, until it sends a key.
const charges = artifact('0.4.0', 'charges');
say('0.4.0 charges', ...aimedOutcome(await replay(charges)));
const buyer = '0.4.0/simulator/buyer.mjs';
writeFileSync(buyer, readFileSync(buyer, 'utf8').replace('headers = {}', "headers = { key: 'order-1' }"));
say('after the fix', ...aimedOutcome(await replay(charges)));
