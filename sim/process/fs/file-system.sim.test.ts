import { mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { nodeProcess } from '../node-process.js';
import { processScenario, simulate, simulateProgram, writeProject } from '../simulate.fixture.js';

const PRELUDE = `
  import fs from 'node:fs';
  import fsp from 'node:fs/promises';
  import os from 'node:os';
  import { setTimeout as sleep } from 'node:timers/promises';
  const { log } = console;
  const codeOf = (work) => { try { work(); return 'ok'; } catch (error) { return error.code; } };
  const read = (path) => (fs.existsSync(path) ? JSON.stringify(fs.readFileSync(path, 'utf8')) : 'missing');
  const syncPath = (path) => fs.fsyncSync(fs.openSync(path));`;

type Fault = readonly [kind: string, atMs: number, forMs: number | undefined, params?: object];

function run(program: string, faults: readonly Fault[] = []) {
  const planned = faults.map(([fault, ms, forMs, params = {}], index) => ({
    ...{ name: `f${index}`, fault, at: { ms }, target: { kind: 'node', node: 'n1' }, params },
    ...(forMs === undefined ? {} : { forMs }),
  }));
  return simulateProgram(PRELUDE + program, {}, { seed: 1, plan: { faults: planned as never } });
}

async function linesOf(program: string, faults: readonly Fault[] = []) {
  const { lines, violation } = await run(program, faults);
  expect(violation).toBeUndefined();
  return lines;
}

const crash = (loss, atMs): Fault => ['crash', atMs, 10, { loss }];
const UNSYNCED_LOST: Fault = ['unsynced-lost', 0, 9000];

describe('crashes', () => {
  /** Prints /f at every start. Only a start that finds no marker runs `work`. */
  const once = (work) => `
    log(read('/f'));
    if (!fs.existsSync('/marker')) { fs.writeFileSync('/marker', ''); syncPath('/'); await sleep(20); ${work} }`;

  test('a process crash keeps unsynced changes, and a later power loss can still take them', async () => {
    const faults = [UNSYNCED_LOST, crash('process', 100), crash('power', 200)];
    expect(await linesOf(once(`fs.writeFileSync('/f', 'a');`), faults)).toEqual(['missing', '"a"', 'missing']);
  });

  test('a sync does not cover a write that is made while it is in flight', async () => {
    const work = `const fd = fs.openSync('/f', 'w'); fs.writeSync(fd, 'a'); syncPath('/'); fs.fsync(fd, () => {}); fs.writeSync(fd, 'b');`;
    expect(await linesOf(once(work), [UNSYNCED_LOST, crash('power', 100)])).toEqual(['missing', '"a"']);
  });

  test('a descriptor that was opened with O_SYNC syncs each write', async () => {
    const work = `fs.appendFileSync('/f', 'a', { flag: 'as' }); syncPath('/');`;
    expect(await linesOf(once(work), [UNSYNCED_LOST, crash('power', 100)])).toEqual(['missing', '"a"']);
  });

  test('a crash during a slow synchronous call stops the process at that call', async () => {
    const work = `const fd = fs.openSync('/f', 'w'); for (const text of 'abcd') fs.writeSync(fd, text); fs.unlinkSync('/f');`;
    const faults: Fault[] = [['slow-disk', 10, 900, { extraMs: 100 }], crash('process', 370)];
    expect(await linesOf(once(work), faults)).toEqual(['missing', '"ab"']);
  });

  test('the narration says which calls a crash interrupted', async () => {
    const work = `fs.writeFileSync('/f', 'a', { flush: true }); fs.renameSync('/f', '/g');`;
    const { result } = await run(once(work), [['slow-disk', 10, 900, { extraMs: 100 }], crash('process', 270)]);
    expect(result.narration!.flatMap(({ observation }) => observation['summary'] ?? [])).toEqual([
      'the node crashed before the sync of /f had finished',
      'the node crashed in a synchronous call, so the process never made its last change',
    ]);
  });

  test('data whose sync has failed is not written by a later sync', async () => {
    const work = `fs.writeFileSync('/f', 'a'); log(codeOf(() => syncPath('/f'))); await sleep(50); syncPath('/f'); syncPath('/'); log(read('/f'));`;
    const faults: Fault[] = [['sync-fails', 10, 30], crash('power', 200)];
    expect(await linesOf(once(work), faults)).toEqual(['missing', 'EIO', '"a"', '""']);
  });

  test.each([
    ['later', '"a"'],
    ['never', '""'],
  ])('after a lying sync with durable: %s, the next real sync leaves %s', async (durable, left) => {
    const work = `fs.writeFileSync('/f', 'a', { flush: true }); await sleep(50); syncPath('/f'); syncPath('/');`;
    const faults: Fault[] = [['lying-sync', 10, 30, { durable }], crash('power', 200)];
    expect(await linesOf(once(work), faults)).toEqual(['missing', left]);
  });

  test('a wipe erases synced files and keeps the project', async () => {
    const program = once(`fs.writeFileSync('/f', 'a', { flush: true }); syncPath('/');`) + `log(read('package.json'));`;
    expect(await linesOf(program, [['wipe', 100, 10]])).toEqual(['missing', '"{}"', 'missing', '"{}"']);
  });
});

describe('disk faults', () => {
  test('a full disk fails a write after a prefix, and failing reads spare the project', async () => {
    const program = `
      await sleep(20);
      log(codeOf(() => fs.writeFileSync('/f', 'abcdef')), fs.statSync('/f').size < 6, fs.statfsSync('/').bavail);
      log(codeOf(() => read('/f')), read('package.json'));`;
    const faults: Fault[] = [
      ['disk-full', 10, 100],
      ['read-fails', 10, 100],
    ];
    expect(await linesOf(program, faults)).toEqual(['ENOSPC true 0', 'EIO "{}"']);
  });

  test('a stalled disk delays an asynchronous call until the fault ends, and a synchronous one by two seconds', async () => {
    const program = `
      const seconds = () => Math.floor(performance.now() / 1000);
      await sleep(20);
      fs.writeFileSync('/f', 'a');
      log(seconds());
      await fsp.writeFile('/f', 'b');
      log(seconds());`;
    expect(await linesOf(program, [['stalled-disk', 10, 7000]])).toEqual(['2', '7']);
  });
});

describe('scheduling', () => {
  test('the seed decides whether a reader sees the old file, the truncated one or the new one', async () => {
    const program = `
      const seen = new Set();
      for (let round = 0; round < 50; round++) {
        fs.writeFileSync('/f', 'old');
        seen.add((await Promise.all([fsp.readFile('/f', 'utf8'), fsp.writeFile('/f', 'new')]))[0]);
      }
      log(JSON.stringify([...seen].sort()));`;
    expect(await linesOf(program)).toEqual(['["","new","old"]']);
  });

  test('synchronous calls take no steps, and the written bytes are part of the fingerprint', async () => {
    const write = async (text) => (await run(`fs.writeFileSync('/f', '${text}')`)).result;
    const [a, again, b] = [await write('a'), await write('a'), await write('b')];
    const none = (await run('')).result;
    expect(a.steps).toBe(none.steps);
    expect(again.fingerprint).toBe(a.fingerprint);
    expect(b.fingerprint).not.toBe(a.fingerprint);
  });

  test('a process that has exited writes nothing', async () => {
    const program = `log(read('/f')); try { process.exit(); } finally { fs.writeFileSync('/f', 'a'); }`;
    expect(await linesOf(program, [crash('process', 100)])).toEqual(['missing', 'missing']);
  });
});

describe('limits and permissions', () => {
  test('each limit gives the error that Linux gives', async () => {
    const program = `
      const MIB = 1024 * 1024;
      const grow = (path, size) => codeOf(() => { fs.writeFileSync(path, ''); fs.truncateSync(path, size); });
      log(grow('/a', 129 * MIB), grow('/a', 128 * MIB), grow('/b', 128 * MIB), grow('/c', 1));
      fs.unlinkSync('/a');
      log(grow('/c', 1));
      let last;
      log(codeOf(() => { for (;;) last = fs.openSync('/c'); }), last);`;
    expect(await linesOf(program)).toEqual(['EFBIG ok ok ENOSPC', 'ok', 'EMFILE 1023']);
  });

  test('the permissions of the owner apply', async () => {
    const program = `
      fs.mkdirSync('/d');
      fs.writeFileSync('/d/f', 'a', { mode: 0o400 });
      log(codeOf(() => fs.writeFileSync('/d/f', 'b')), codeOf(() => fs.chownSync('/d/f', 0, 0)), read('/d/f'));
      fs.chmodSync('/d', 0o500);
      log(codeOf(() => fs.unlinkSync('/d/f')), codeOf(() => fs.mkdirSync('/d/e')));
      fs.chmodSync('/d', 0o600);
      log(codeOf(() => fs.statSync('/d/f')));`;
    expect(await linesOf(program)).toEqual(['EACCES EPERM "a"', 'EACCES EACCES', 'EACCES']);
  });
});

describe('the real project', () => {
  test('each node changes its own copy, and the real files stay as they are', async () => {
    const main = `${PRELUDE}
      const { mtime, ino, mode } = fs.statSync('data/db');
      log(read('data/db'), mtime.toISOString(), ino, mode.toString(8), fs.readdirSync('.').join());
      fs.appendFileSync('data/db', '+');
      fs.renameSync('data', 'moved');
      fs.rmSync('package.json');
      log(read('moved/db'), fs.statSync('moved/db').mtimeMs === Date.now());`;
    const folder = writeProject({ 'main.mjs': main, 'data/db': 'real', '.git/HEAD': '', 'orrery-out/run.json': '' });
    const { lines, result } = await simulate(processScenario(folder, { n1: 'main.mjs', n2: 'main.mjs' }));
    const expected = ['"real" 2000-01-01T00:00:00.000Z 2 100644 data,main.mjs,package.json', '"real+" true'];
    expect(lines).toEqual([...expected, ...expected]);
    expect(readdirSync(folder).sort()).toEqual(['.git', 'data', 'main.mjs', 'orrery-out', 'package.json']);
    expect(readFileSync(join(folder, 'data/db'), 'utf8')).toBe('real');
    expect(result.narration!.map(({ observation }) => observation)).toContainEqual({
      ...{ type: 'file-operation', operation: 'write', path: join(folder, 'data/db') },
      ...{ offset: 4, bytes: 1, text: '+', fromProject: true },
    });
  });

  test('a package in a monorepo sees its dependencies and the listed files, and nothing else', async () => {
    const main = `${PRELUDE}
      const before = read('../imported/view.html');
      await import('../imported/index.mjs');
      log(before, read('../imported/view.html'), read('node_modules/linked/a.wasm'), read('../node_modules/hoisted/a.txt'));
      log(read('../.env'), read('../secret'), read('shortcut'), read('data/db'), codeOf(() => fs.mkdirSync('data')));
      log(fs.readdirSync(os.homedir()).length, fs.statSync(os.tmpdir()).isDirectory(), fs.readdirSync('..').join());`;
    const folder = writeProject({
      ...{ 'app/package.json': '{}', 'app/main.mjs': main, 'app/data/db': 'old', '.env': 'env', secret: 'secret' },
      ...{ 'imported/package.json': '{}', 'imported/index.mjs': '', 'imported/view.html': 'view' },
      ...{ 'linked/a.wasm': 'wasm', 'node_modules/hoisted/a.txt': 'text', 'unrelated/a.txt': '' },
    });
    mkdirSync(join(folder, 'app/node_modules'));
    symlinkSync('../../linked', join(folder, 'app/node_modules/linked'));
    symlinkSync('../secret', join(folder, 'app/shortcut'));
    const options = { hiddenFiles: ['data'], extraFiles: ['../.env'] };
    const { lines } = await simulate(processScenario(folder, { n1: ['app/main.mjs', options] }));
    expect(lines).toEqual([
      'missing "view" "wasm" "text"',
      '"env" missing missing missing ok',
      '0 true .env,app,imported,linked,node_modules',
    ]);
  });

  test('a list of files must be an array', () => {
    expect(() => nodeProcess('/main.js', { hiddenFiles: 'data' as never })).toThrow(
      `nodeProcess needs an array of paths for hiddenFiles, such as ['data'], got "data"`,
    );
  });
});

test('arguments that would silently do the wrong thing are rejected or converted as in Node', async () => {
  const { lines } = await simulateProgram(`
    import fs from 'node:fs';
    const codeOf = (call) => { try { call(); } catch (error) { return error.code; } };
    process.umask('077');
    fs.writeFileSync('a', '');
    console.log((fs.statSync('a').mode & 0o777).toString(8));
    console.log(codeOf(() => fs.watchFile('a', { interval: NaN }, () => {})));
    console.log(codeOf(() => fs.cpSync('a', 'b', { filter: async () => false })), fs.existsSync('b'));`);
  expect(lines).toEqual(['600', 'ERR_OUT_OF_RANGE', 'ERR_INVALID_RETURN_VALUE false']);
});

test('cp does not copy a directory into itself through a symbolic link', async () => {
  const { lines } = await simulateProgram(`
    import fs from 'node:fs';
    fs.mkdirSync('a/b', { recursive: true });
    fs.symlinkSync('a/b', 'link');
    let count = 0;
    const filter = () => count++ < 20;
    await fs.promises.cp('a', 'link/copy', { recursive: true, filter }).catch(({ code }) => console.log(code));`);
  expect(lines).toEqual(['ERR_FS_CP_EINVAL']);
});
