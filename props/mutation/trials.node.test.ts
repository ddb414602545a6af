import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { editsOf, readTestedCorpus, simulatorCorpusUnder, type Mutation, type TestedBug } from './corpus.js';
import { readReplayedBugs, tryReplay } from './replay-trial.js';
import { ScratchBuild } from './scratch-build.js';
import { ScratchSources } from './scratch-sources.js';
import { TestTrials } from './test-trial.js';

const root = fileURLToPath(new URL('../../', import.meta.url));

/** Replaces a bug's edits with one that only appends `code` to its file. */
function appending<Bug extends Mutation>(bug: Bug, code: string): Bug {
  const { file } = editsOf(bug)[0]!;
  const find = readFileSync(join(root, file), 'utf8');
  return { ...bug, edits: [{ file, find, replace: find + code }] };
}

it('a saved run catches its bug, but not a harmless change', async () => {
  const scratch = new ScratchBuild(root);
  onTestFinished(() => scratch.remove());
  const bug = readReplayedBugs(root).find(({ name }) => name === 'vote-before-durable')!;
  expect(await tryReplay(scratch, bug)).toEqual({ verdict: 'caught', failed: ['received-votes-are-durable'] });
  expect(await tryReplay(scratch, appending(bug, ''))).toMatchObject({ verdict: 'survived' });
});

it('a test catches its bug only if it runs and fails', { tags: 'long' }, async () => {
  const scratch = new ScratchSources(root);
  onTestFinished(() => scratch.remove());
  const bug = readTestedCorpus([simulatorCorpusUnder(root)]).find(({ name }) => name === 'answers-reach-a-later-life')!;
  const cases = new Map<TestedBug, string>([
    [bug, 'caught'],
    [appending(bug, ''), 'survived'],
    [{ ...bug, expects: 'no test has this title' }, 'broken'],
    [appending(bug, 'throw new Error();'), 'broken'],
  ]);
  const trials = new TestTrials(scratch, [...cases.keys()]);
  for (const [one, verdict] of cases) expect(await trials.try(one)).toMatchObject({ verdict });
});
