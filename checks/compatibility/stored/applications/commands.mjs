// commands.mjs raft|lease|gossip: opens the nodes of 0.1.0 that stopped in good order, with their own configuration files.
// `expected-list.json` is what `orrery task list` printed before they stopped.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { readJson } from '../../support/files.mjs';
import { startNode } from '../../support/processes.mjs';
import { clockAt } from '../../support/time-travel.mjs';
import { freePorts } from '../../support/waiting.mjs';
import { same } from './comparing.mjs';
import { asListed, listed } from './listing.mjs';

const configs = readdirSync('.').filter((name) => /^n\d\.yaml$/.test(name));
// The stored ports end with the number of their node, and may be in use on this machine.
const ports = await freePorts(configs.length);
for (const config of configs) {
  writeFileSync(
    config,
    readFileSync(config, 'utf8').replace(/:73\d(\d)/g, (_port, node) => `:${ports[node - 1]}`),
  );
}

async function withNodes(variables, check) {
  const nodes = configs.map((config) => startNode(config, undefined, variables));
  await check(() => listed('n1.yaml', nodes));
  await Promise.all(nodes.map((node) => node.stop('SIGKILL')));
}

const saved = asListed(readJson('expected-list.json'));
await withNodes({}, (list) => same('the runs and schedules', saved, list));

// By now the delay of a year is over, and a leap day has passed.
await withNodes(clockAt('2028-03-01T00:00Z'), (list) =>
  same('the waiting work', { 'in-a-year': 'SUCCEEDED', 'leap-day': 'SUCCEEDED' }, async () =>
    Object.fromEntries(Object.values((await list()).runs).map(({ task, state }) => [task, state])),
  ),
);
