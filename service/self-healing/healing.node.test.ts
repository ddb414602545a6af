import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { runHere } from '../../cli/command-line.fixture.js';
import { taskOf } from '../../scheduler/single-node.fixture.js';
import { NEWEST_VERSION } from '../../scheduler/model/cluster-versions.js';
import { NodeProcesses } from '../../props/trials/cluster/node-processes.fixture.js';
import { SIGNALS } from '../config/healing-config.js';
import { Signals } from './signals.js';

const WAIT = { timeout: 120_000, interval: 200 };
const always = (action: string) => ({ healing: [{ when: 'heapPercent', above: 0, forSeconds: 1, do: action }] });

async function configured(fields: object): Promise<NodeProcesses> {
  const nodes = new NodeProcesses();
  onTestFinished(() => nodes.remove());
  await nodes.configure('healing', ['n1'], fields);
  return nodes;
}

it('a migrating node reports it and takes no work until the rule is removed', async () => {
  const nodes = await configured(always('migrate'));
  nodes.start('n1');
  const recoveries = [{ cause: 'heapPercent above 0', action: 'migrate', count: 1 }];
  await expect
    .poll(() => nodes.ask('n1', { verb: 'status' }), WAIT)
    .toMatchObject({ version: NEWEST_VERSION, recoveries });
  expect((await runHere(nodes.folder, 'status', '-c', 'n1.json')).stderr).toContain('this node is not taking work');
  const task = { ...taskOf('waits'), timeoutMs: 60_000, executor: { kind: 'shell', command: 'touch ran' } as const };
  await nodes.ask('n1', { verb: 'submit', submissionId: '1', task });
  expect((await runHere(nodes.folder, 'task', 'show', 'waits=1', '--json', '-c', 'n1.json')).stdout).toContain(
    '"attempt": 0',
  );
  nodes.amend('n1', { healing: [] });
  nodes.signal('n1', 'SIGHUP');
  await expect.poll(() => existsSync(join(nodes.folder, 'ran')), WAIT).toBe(true);
});

it.each([
  [always('restart'), 75, '"message":"stopped"'],
  [{ healing: [{ when: 'heapPercent', above: 100, do: 'restart' }] }, 2, 'healing[0].above: can never be exceeded'],
  [{ healing: [{ ...always('restart').healing[0], forSecond: 1 }] }, 2, '"forSeconds"'],
  [{ ...always('degrade'), coordinator: 'gossip', coordinatorOptions: null }, 2, 'healing[0]: cannot degrade'],
])('with %j a node exits with %i', async (fields, code, said) => {
  const nodes = await configured(fields);
  expect(await nodes.orrery('node', '-c', 'n1.json')).toMatchObject({ code, stderr: expect.stringContaining(said) });
});

it('every signal is readable here, and percentages are within range', async () => {
  const signals = new Signals('.');
  onTestFinished(() => signals.close());
  const readable = async () =>
    [...(await signals.read(new Set(SIGNALS)))].filter(
      ([name, value]) => value >= 0 && (value <= 100 || name.endsWith('Ms')),
    );
  await expect.poll(readable, WAIT).toHaveLength(SIGNALS.length);
});
