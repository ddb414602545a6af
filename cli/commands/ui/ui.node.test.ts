import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { encodeHeader, encodeRecord } from '../../../runtime/node/journal/journal-format.js';
import { readArtifact, writeArtifact } from '../../../sim/artifact/artifact.js';
import { runHere } from '../../command-line.fixture.js';
import { UserProject } from '../../user-project.fixture.js';
import { journalData } from './recorded-data.js';
import { servePage } from './serve-page.js';

const project = new UserProject();
afterAll(() => project.remove());

it('serves the debugger only at its random path, and reports a port that is in use', async () => {
  const { url, close } = await servePage('the page', 0);
  onTestFinished(close);
  const { origin, port } = new URL(url);
  expect(await (await fetch(url)).text()).toBe('the page');
  expect((await fetch(origin)).status).toBe(404);
  await expect(servePage('another', Number(port))).rejects.toThrow(/Omit --port/);
});

it('aligns journals by wall clock, regardless of their monotonic clocks', () => {
  const journal = (node: string, startedWallMs: number, timesUs: readonly number[]): string => {
    const incarnation = { node, incarnation: 1 };
    const records = timesUs.map((atUs, step) =>
      encodeRecord({ ...incarnation, step, atUs, actor: 'a', lamport: step, observation: { type: 'did', node } }),
    );
    mkdirSync(join(project.folder, node));
    project.write(
      `${node}/observations.jsonl`,
      [encodeHeader({ ...incarnation, zoneDataVersion: '', startedWallMs }), ...records].join(''),
    );
    return join(project.folder, node);
  };
  const { timeline } = journalData([journal('n1', 1000, [900_000, 905_000]), journal('n2', 1002, [70])]).run;
  expect([...timeline.atUs]).toEqual([0, 2000, 5000]);
  expect(timeline.fields).toEqual([{ node: 'n1' }, { node: 'n2' }, { node: 'n1' }]);
});

it('says in the debugger that its run differs from the recorded one', async () => {
  const saved = readArtifact(join(import.meta.dirname, '../../../props/regressions/vote-before-durable.json'));
  writeArtifact(join(project.folder, 'other.json'), { ...saved, fingerprint: '0123456789abcdef' });
  const { stderr } = await runHere(project.folder, 'ui', 'other.json', '--html', 'other.html');
  expect(stderr).toMatch(/warning: The artifact .* The debugger shows the new run/);
  expect(readFileSync(join(project.folder, 'other.html'), 'utf8')).toMatch(/<title>.*differs from the recorded run/);
});

it.each([
  ['raft', /a scenario with --seed N/],
  ['missing.json', /missing\.json: .*no such file/],
  ['a.json b.json', /specify a single run/],
  ['.', /contains no observations/],
  ['a.edn --independent', /require --model/],
  ['raft --seed 1 --html nowhere/a.html', /no such directory/],
])('rejects ui %s', async (args, message) => {
  expect(await runHere(project.folder, 'ui', ...args.split(' '))).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(message),
  });
});
