import { describe, expect, test } from 'vitest';
import { runBothWays } from './compare.fixture.js';

const PRELUDE = `
  import fs from 'node:fs';
  import fsp from 'node:fs/promises';
  import { once } from 'node:events';
  import { promisify } from 'node:util';
  const log = (...values) => console.log(JSON.stringify(values));
  const codeOf = async (work) => { try { await work(); return 'ok'; } catch (error) { return error.code; } };`;

const PROGRAMS = {
  'file handles': `
    const file = await fsp.open('f', 'w+');
    log((await file.write('héllo')).bytesWritten, (await file.write(Buffer.from('0123'), { offset: 1, position: 8 })).bytesWritten);
    log((await file.writev([Buffer.from('a'), new Uint16Array([0x6362])], 11)).bytesWritten);
    const { bytesRead, buffer } = await file.read({ position: 1 });
    log(bytesRead, buffer.length, buffer.toString('hex', 0, bytesRead));
    const parts = [Buffer.alloc(2), Buffer.alloc(3)];
    log((await file.readv(parts, 0)).bytesRead, parts, await file.readFile('hex'));
    await file.truncate(3);
    await file.appendFile(['x', Buffer.from('y')]);
    await file.utimes(1, new Date(2500));
    await file.chmod(0o640);
    await Promise.all([file.sync(), file.datasync()]);
    const stats = await file.stat({ bigint: true });
    log(String([stats.size, stats.mode, stats.atimeMs, stats.mtimeNs]), stats.mtime, stats.isFile());
    const last = file.write('z');
    await file.close();
    log((await last).bytesWritten, file.fd, await codeOf(() => file.stat()), await codeOf(() => file.close()));
    await fsp.writeFile('lines', (async function* () { yield 'one\\r\\n'; yield 'two'; })(), { flush: true });
    for await (const line of (await fsp.open('lines')).readLines()) log(line);
    const web = await fsp.open('lines');
    for await (const chunk of web.readableWebStream({ type: 'bytes' })) log(chunk.byteLength);
    await web.close();`,
  streams: `
    const { pipeline } = await import('node:stream/promises');
    const events = (stream) => {
      for (const name of ['open', 'ready', 'finish', 'end', 'close']) stream.on(name, () => log(name));
      return new Promise((resolve) => stream.on('error', ({ code }) => log(code)).on('close', resolve));
    };
    const writer = fs.createWriteStream('big', { flush: true });
    for (let i = 0; i < 100; i++) writer.write(String(i).repeat(1000));
    await events(writer.end());
    log(writer.bytesWritten, writer instanceof fs.WriteStream, writer.path);
    await events(fs.createReadStream('big').on('data', ({ length }) => log(length)));
    await events(fs.createReadStream('missing'));
    await events(fs.createWriteStream('big', { flags: 'wx' }));
    await pipeline(fs.createReadStream('big', { start: 998, end: 1001 }), fs.WriteStream('part'));
    const handle = await fsp.open('part', 'r+');
    await events(handle.createWriteStream({ start: 1 }).end('-'));
    log(handle.fd, fs.readFileSync('part', 'utf8'));`,
  trees: `
    fs.mkdirSync('t/u/v', { recursive: true });
    fs.writeFileSync('t/u/f', 'f');
    fs.writeFileSync('t/skip', '');
    fs.symlinkSync('u/f', 't/link');
    fs.utimesSync('t/u/f', 5, 7);
    await fsp.cp('t', 'deep/copy', { recursive: true, preserveTimestamps: true, filter: async (from) => !from.endsWith('skip') });
    log(fs.readdirSync('deep', { recursive: true }).sort(), fs.statSync('deep/copy/u/f').mtimeMs, fs.readlinkSync('deep/copy/link'));
    log(await codeOf(() => fsp.cp('t', 'x')), await codeOf(() => fsp.cp('t', 't/u/w', { recursive: true })));
    log(await codeOf(() => fsp.cp('t/skip', 't/u')), await codeOf(() => fsp.cp('t', 't/skip', { recursive: true })));
    log(await codeOf(() => fsp.cp('t/skip', 't/u/f', { force: false, errorOnExist: true })), await codeOf(() => fsp.cp('none', 'x')));
    const names = [];
    const dir = await fsp.opendir('t', { recursive: true });
    for await (const entry of dir) names.push([entry.parentPath, entry.name, entry.isDirectory()]);
    log(names.sort(), await codeOf(() => dir.read()), await codeOf(() => fsp.opendir('t/skip')));
    const made = fs.mkdtempSync('t/tmp-');
    log(/^t\\/tmp-\\w{6}$/.test(made), fs.statSync(made).mode, fs.realpathSync.native('t/link'), fs.statfsSync('t').bavail > 0);
    await fsp.rm('t', { recursive: true });
    log(fs.existsSync('t'), await promisify(fs.exists)('deep'), fs.statSync('t', { throwIfNoEntry: false }));
    fs.writeFileSync('plain', '');
    for (const name of ['statSync', 'lstatSync', 'rmSync']) for (const path of ['plain/below', 'x'.repeat(300)]) {
      try { log(name, fs[name](path, { throwIfNoEntry: false, force: true, recursive: true })); } catch ({ code }) { log(name, code); }
    }
    log(await codeOf(() => process.chdir('t')));`,
  'invalid arguments': `
    const fd = fs.openSync('f', 'w+');
    const buffer = Buffer.alloc(4);
    for (const work of [
      () => fs.readFileSync(), () => fs.readFileSync('a\\0b'), () => fs.readFileSync(''), () => fs.readFileSync('f', 'nope'),
      () => fs.readFileSync(new URL('http://n1/f')), () => fs.readFile('f'), () => fs.openSync('f', 'rw'), () => fs.writeFileSync('f', 5),
      () => fs.closeSync(-1), () => fs.closeSync('1'), () => fs.readSync(fd, buffer, 2, 3), () => fs.readSync(fd, 'text', 0, 1),
      () => fs.writeSync(fd, buffer, 5), () => fs.chmodSync('f', '9'), () => fs.utimesSync('f', NaN, 1), () => fs.ftruncateSync(fd, 1.5),
      () => fs.writevSync(fd, buffer), () => fsp.readFile(fd), () => fsp.writeFile('f', 'x', { signal: AbortSignal.abort() }),
    ]) log(await codeOf(work));
    log(fs.existsSync(), await fsp.stat(5).catch(({ code }) => code));
    fs.readFile('f', { signal: AbortSignal.abort() }, ({ name }) => log(name));`,
  'descriptors, devices and the project': `
    fs.writeSync(1, 'written\\n');
    await promisify(fs.write)(process.stdout.fd, Buffer.from('later\\n'));
    fs.writeFileSync('/dev/null', 'nothing');
    log(fs.readFileSync('/dev/null').length, fs.statSync('/dev/null').isCharacterDevice());
    log(fs.readFileSync(new URL('package.json', import.meta.url), 'base64'), fs.readdirSync('.', 'buffer').map(String));
    fs.writeFileSync('.env', 'GREETING="hello"');
    process.loadEnvFile();
    log(process.env.GREETING, await (await fs.openAsBlob('.env')).size);`,
  watchers: `
    fs.mkdirSync('w');
    const watcher = fs.watch('w');
    const next = async (change) => { change(); log(await once(watcher, 'change')); };
    let fd;
    await next(() => (fd = fs.openSync('w/f', 'w')));
    await next(() => fs.writeSync(fd, 'x'));
    await next(() => fs.unlinkSync('w/f'));
    watcher.close();
    await once(watcher, 'close');
    log(await codeOf(() => fs.watch('none')));
    fs.watchFile('polled', { interval: 5 }, (now, before) => {
      log(now.isFile(), before.isFile());
      if (now.isFile()) fs.unwatchFile('polled');
      else fs.writeFileSync('polled', '');
    });`,
  'graceful-fs and write-file-atomic': `
    const { default: graceful } = await import('graceful-fs');
    const { default: writeAtomically } = await import('write-file-atomic');
    graceful.gracefulify(fs);
    await Promise.all(['1', '2', '3'].map((text) => writeAtomically('f', text)));
    writeAtomically.sync('g', 'sync', { mode: 0o600 });
    await once(graceful.createReadStream('f').pipe(graceful.createWriteStream('g', { flags: 'a' })), 'close');
    log(await promisify(graceful.readFile)('g', 'utf8'), graceful.statSync('g').mode, await promisify(graceful.readdir)('.'));`,
};

describe.runIf(process.platform === 'linux')('node:fs behaves as on Node', () => {
  test.each(Object.entries(PROGRAMS))('%s', async (_name, program) => {
    const { real, simulated } = await runBothWays(PRELUDE + program);
    expect(simulated).toEqual(real);
    expect(real.exit).toBe(0);
  });
});
