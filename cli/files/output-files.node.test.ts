import { lstatSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { readArtifact } from '../../sim/artifact/artifact.js';
import { UserProject } from '../user-project.fixture.js';

const project = new UserProject();
afterAll(() => project.remove());
const at = (name: string): string => join(project.folder, name);
const HUNT = ['--seeds', '2', '--workers', '1'];

describe('a result written to standard output', () => {
  // A scenario that prints from a module, a handler, a property and a worker thread.
  const talking = project.scenario(
    'talks',
    `console.log('handling', n); process.stdout.write('raw\\n'); if (n === 3) throw new Error('bug');`,
    {
      top: `import { isMainThread } from 'node:worker_threads'; console.info('loaded', isMainThread);`,
      more: `properties: { always: { quiet: () => { console.log('judging'); return {}; } } },`,
    },
  );

  it.each(['-', '/dev/stdout', '/proc/self/fd/1'])(
    'is the only output there, even if user code prints: --json %s',
    (file) => {
      const { out, err, code } = project.orrery('hunt', talking, ...HUNT, '--json', file);
      expect(JSON.parse(out)).toMatchObject({ scenario: 'talks', runs: [{ verdict: 'failed' }] });
      for (const said of ['loaded true', 'loaded false', 'handling 1', 'raw', 'judging']) expect(err).toContain(said);
      expect(code).toBe(1);
    },
  );

  it('can be an artifact or a picture, or go to the file that stdout is redirected to', () => {
    project.orrery('hunt', talking, ...HUNT);
    const { out } = project.orrery('minimise', 'orrery-out/talks-1.json', '--out', '-');
    expect(JSON.parse(out)).toMatchObject({ format: 'orrery-artifact' });
    expect(project.orrery('replay', 'orrery-out/talks-1.json', '--picture', '-').out).toMatch(/^<svg [^]*<\/svg>\s*$/);
    project.shell('orrery replay orrery-out/talks-1.json --json same.json > same.json');
    expect(JSON.parse(readFileSync(at('same.json'), 'utf8'))).toMatchObject({ scenario: 'talks' });
  });

  it('cannot share it with a second result', () => {
    const { err, code } = project.orrery('replay', talking, '--seed', '1', '--json', '-', '--picture', '/dev/stdout');
    expect(err).toContain('only one output can go to standard output');
    expect(code).toBe(2);
  });
});

describe('a file that cannot be written', () => {
  it('does not hide the failure that was found', () => {
    // The artifact folder is replaced by a file before the artifact is written.
    const top = `import { rmSync, writeFileSync } from 'node:fs';
rmSync('gone', { recursive: true, force: true }); writeFileSync('gone', '');`;
    const failing = project.scenario('loses', `if (n === 2) throw new Error('a bug that was found');`, { top });
    const { out, err, code } = project.orrery('hunt', failing, ...HUNT, '--out', 'gone', '--json', '/dev/full');
    expect(out).toContain('a bug that was found');
    expect(out).toMatch(/replay .*replay \.\/loses\.ts --seed 1/);
    expect(err).toMatch(/not written: gone: .*Use another path/);
    expect(err).toContain('not written: /dev/full: the disk is full');
    expect(code).toBe(1);
  });

  it('makes an otherwise successful command exit with 2', async () => {
    const fine = project.scenario('fine', '');
    expect((await project.orreryHere('hunt', fine, ...HUNT, '--json', '/dev/full')).code).toBe(2);
    expect((await project.orreryHere('replay', fine, '--seed', '1', '--picture', '/dev/full')).code).toBe(2);
    expect((await project.orreryHere('verify', fine, '--seeds', '1', '--alone', '0', '--json', '/dev/full')).code).toBe(
      2,
    );
  });
});

describe('artifacts', () => {
  it('of different scenarios do not collide, even if the names differ only in case or special characters', async () => {
    const names = ['転送', '決済', 'a b', 'a/b', 'Ping', 'ping', '.hidden', 'x'.repeat(400)];
    const files = names.map((name, n) => project.scenario(`s${n}`, `throw new Error('bug ${n}');`, { name }));
    const { out } = await project.orreryHere('hunt', ...files, '--seeds', '1', '--workers', '1', '--out', 'many');
    const written = readdirSync(at('many'));
    expect(new Set(written.map((name) => name.toLowerCase())).size).toBe(names.length);
    expect(written.filter((name) => !/^[A-Za-z0-9][\w.-]{0,200}\.json$/.test(name))).toEqual([]);
    expect(written.map((name) => readArtifact(at(`many/${name}`)).scenario.name).sort()).toEqual([...names].sort());
    for (const name of written) expect(out).toContain(`artifact  many/${name}\n`);
  });

  it('are only overwritten by the same run', async () => {
    const text = (bug: string): string => project.scenario('again', `if (n === 2) throw new Error('${bug}');`);
    await project.orreryHere('hunt', text('first'), ...HUNT, '--out', 'again');
    await project.orreryHere('hunt', text('second'), ...HUNT, '--out', 'again');
    expect(readdirSync(at('again'))).toEqual(['again-1.json']);
    writeFileSync(at('again/again-1.json'), 'notes of mine');
    await project.orreryHere('hunt', text('third'), ...HUNT, '--out', 'again');
    expect(readdirSync(at('again'))).toEqual(['again-1.json', 'again-1_2.json']);
    expect(readFileSync(at('again/again-1.json'), 'utf8')).toBe('notes of mine');
    expect(readArtifact(at('again/again-1_2.json')).violations[0]?.message).toContain('third');
  });

  it('are written through a symlink given in --out', async () => {
    const failing = project.scenario('linked', `throw new Error('bug');`);
    await project.orreryHere('hunt', failing, ...HUNT);
    symlinkSync('real.json', at('link.json'));
    await project.orreryHere('minimise', 'orrery-out/linked-1.json', '--out', 'link.json');
    expect(lstatSync(at('link.json')).isSymbolicLink()).toBe(true);
    expect(readArtifact(at('real.json')).scenario.name).toBe('linked');
  });
});
