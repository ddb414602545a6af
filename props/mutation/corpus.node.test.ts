import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import {
  corpusFilesUnder,
  plant,
  readCorpus,
  readTestedCorpus,
  regressionCorporaUnder,
  simulatorCorpusUnder,
  type PlantedBug,
} from './corpus.js';
import { readReplayedBugs } from './replay-trial.js';
import { ScratchBuild } from './scratch-build.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'orrery-corpus-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const common = { name: 'two-places', expects: 'any', scenario: 'raft', source: 'a test' };
const first = { file: 'runtime/a.ts', find: 'one', replace: 'two' };
const second = { file: 'runtime/b.ts', find: 'x', replace: 'y' };

function read(entries: unknown): readonly PlantedBug[] {
  const file = join(folder, 'corpus.json');
  writeFileSync(file, JSON.stringify(entries));
  return readCorpus([file]);
}

describe('a corpus', () => {
  it('accepts a bug with one replacement or several', () => {
    const entries = [
      { ...common, ...first },
      { ...common, name: 'in-two-files', edits: [first, second] },
    ];
    expect(read(entries)).toEqual(entries);
  });

  it.each([
    [{ ...common, edits: [] }, 'entry 1: edits: has 0 items; it must have at least 1'],
    [{ ...common, edits: [first, { ...second, find: '' }] }, 'entry 1: edits: 1: find: is empty'],
    [{ ...common, edits: [{ ...first, file: '/etc/passwd' }] }, 'entry 1: edits: 0: file: "/etc/passwd" is not valid'],
    [{ ...common, edits: [{ ...first, fnid: 'x' }] }, 'entry 1: edits: 0: unknown field "fnid"; did you mean "find"?'],
    [{ ...common, ...first, edits: [second] }, 'entry 1: unknown field "file"; use one of name, source, edits'],
    [{ ...common, find: 'x', replace: 'y' }, 'entry 1: file: is missing; expected a .ts file'],
    ['bug', 'entry 1: expected a map of fields, found "bug"'],
  ])('rejects %j and names the location', (entry, message) => {
    expect(() => read([{ ...common, ...first, name: 'right' }, entry])).toThrow(message);
  });

  it('applies replacements in order, and requires each string to occur exactly once', () => {
    const sources: Readonly<Record<string, string>> = { 'runtime/a.ts': 'one', 'runtime/b.ts': 'x z' };
    const planted = (...edits: readonly (typeof first)[]): object =>
      Object.fromEntries(plant({ ...common, edits: [...edits] }, (file) => sources[file]!));
    expect(planted(first, second)).toEqual({ 'runtime/a.ts': 'two', 'runtime/b.ts': 'y z' });
    expect(planted(first, { ...first, find: 'two', replace: 'three' })).toEqual({ 'runtime/a.ts': 'three' });
    expect(() => planted(first, first)).toThrow('two-places: runtime/a.ts no longer contains the "find" string');
    expect(() => planted({ ...second, replace: 'z' }, { ...second, find: 'z' })).toThrow(
      'more than once in runtime/b.ts',
    );
  });
});

describe('the planted bugs', () => {
  const source = (file: string): string => readFileSync(join(root, file), 'utf8');
  const fixed = regressionCorporaUnder(root);
  const tested = readTestedCorpus([simulatorCorpusUnder(root), fixed.tested]);

  const bugs = [...readCorpus([...corpusFilesUnder(root), fixed.replayed]), ...tested];

  it.each(bugs)('$name matches the sources', (bug) => {
    for (const [file, text] of plant(bug, source)) expect(text).not.toBe(source(file));
  });

  // A replacement that names a deleted variable throws, and so plants another bug than it describes.
  it('use only names that are defined', () => {
    const planted = mkdtempSync(join(folder, 'planted-'));
    for (const bug of bugs)
      for (const [file, text] of plant(bug, source))
        writeFileSync(join(planted, `${bug.name}-${basename(file)}`), text);
    const config = join(folder, 'oxlint.json');
    const env = { node: true, es2026: true };
    writeFileSync(config, JSON.stringify({ env, categories: { correctness: 'off' }, rules: { 'no-undef': 'error' } }));
    const args = [join(root, 'node_modules/oxlint/bin/oxlint'), '--config', config, '--format', 'unix', planted];
    expect(spawnSync(process.execPath, args, { encoding: 'utf8' })).toMatchObject({ stdout: '', status: 0 });
  });

  it('name tests that exist', () => {
    expect(tested.filter(({ test, expects }) => !source(test).includes(expects))).toEqual([]);
  });

  it('include the bug of every saved run, and none whose run has been deleted', () => {
    const sources = readReplayedBugs(root).map((bug) => bug.source);
    expect(readCorpus([fixed.replayed]).filter((bug) => !sources.includes(bug.source))).toEqual([]);
  });
});

describe('a scratch build', () => {
  it("applies all of a bug's edits or none, and can revert them", async () => {
    const scratch = new ScratchBuild(root);
    const built = (file: string): string => readFileSync(join(scratch.root, 'dist', file), 'utf8');
    const files = ['runtime/actor/run-queue', 'runtime/actor/mailbox'];
    const before = files.map((file) => built(`${file}.js`));
    const edits = [
      { file: 'runtime/actor/run-queue.ts', find: '() => 0;', replace: '() => 1;' },
      { file: 'runtime/actor/mailbox.ts', find: 'this.messageCount >= this.capacity', replace: 'false' },
    ];
    try {
      const remove = await scratch.plant({ ...common, edits });
      expect(built('runtime/actor/run-queue.js')).toContain('() => 1;');
      expect(built('runtime/actor/mailbox.js')).not.toContain('messageCount >= this.capacity');
      remove();
      expect(files.map((file) => built(`${file}.js`))).toEqual(before);
      const broken = { ...common, edits: [edits[0]!, { ...edits[1]!, replace: '((' }] };
      await expect(scratch.plant(broken)).rejects.toThrow('two-places does not compile');
      expect(files.map((file) => built(`${file}.js`))).toEqual(before);
    } finally {
      scratch.remove();
    }
  });
});
