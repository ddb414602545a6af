import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  editsOf,
  plant,
  readSimulatorCorpus,
  simulatorCorpusUnder,
  type Edit,
  type SimulatorBug,
} from '../../../testing/mutation/corpus.js';
import { ScratchSources } from '../../../testing/mutation/scratch-sources.js';
import { SimulatorTrials, type SimulatorReport } from '../../../testing/mutation/simulator-trial.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const corpus = readSimulatorCorpus([simulatorCorpusUnder(root)]);
const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const named = (name: string): SimulatorBug => {
  const bug = corpus.find((other) => other.name === name);
  if (bug === undefined) throw new Error(`props/planted/simulator.json has no ${name}`);
  return bug;
};

/** Returns a copy of the bug's definition, with `change` applied to its source code edit. */
function withEdit({ name, source, test, expects, ...edits }: SimulatorBug, change: Partial<Edit>): SimulatorBug {
  const [first] = editsOf({ name, source, ...edits });
  return { name, source, test, expects, edits: [{ ...first!, ...change }] };
}

describe('the simulator corpus', () => {
  it.each(corpus.map((bug) => [bug.name, bug] as const))(
    '%s matches the sources exactly once and names a test',
    (_name, bug) => {
      for (const [file, text] of plant(bug, read)) expect(text).not.toBe(read(file));
      expect(read(bug.test)).toContain('describe(');
    },
  );
});

it(
  'a scratch copy of the sources contains everything that the test configuration needs',
  { tags: 'long' },
  async () => {
    const scratch = new ScratchSources(root);
    onTestFinished(() => scratch.remove());
    expect(await new SimulatorTrials(scratch).try(named('work-results-are-shared'))).toMatchObject({
      verdict: 'caught',
    });
  },
);

describe('mutation testing of the simulator', { tags: 'long' }, () => {
  // Testing all injected bugs takes minutes, so this test uses only a few. Run them all with `npm run
  // mutants:simulator`.
  it('distinguishes caught bugs, a harmless change, a failure of another test, and code that does not load', async () => {
    // Both bugs use the same test file, which is fast.
    const [shared, late] = [named('work-results-are-shared'), named('answers-reach-a-later-life')];
    const harmless = withEdit(shared, { replace: 'effects, result: copyPlain(result)' });
    const trials: readonly (readonly [SimulatorBug, SimulatorReport['verdict']])[] = [
      [shared, 'caught'],
      [late, 'caught'],
      [harmless, 'survived'],
      [{ ...late, expects: 'may not do so when it has been healed' }, 'another test failed'],
      [withEdit(late, { replace: 'if ((' }), 'broken'],
    ];
    const scratch = new ScratchSources(root);
    try {
      const trial = new SimulatorTrials(scratch);
      for (const [bug, verdict] of trials) {
        const report = await trial.try(bug);
        expect([bug.name, report.verdict, report.failed.length > 0]).toEqual([
          bug.name,
          verdict,
          verdict === 'caught' || verdict === 'another test failed',
        ]);
      }
    } finally {
      scratch.remove();
    }
  });
});
