import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { sized } from '../../../test-support/long-run.fixture.js';
import { runBothWays } from './compare.fixture.js';

// A link only ever points downwards, so no path can leave the folder of its sequence.
const plainPath = fc.constantFrom('a', 'a', 'b', 'b', 'c', 'd', 'd/a', 'd/a', 'd/b', 'a/b', 'd/a/c');
const path = fc.oneof(
  { weight: 6, arbitrary: plainPath },
  { weight: 1, arbitrary: fc.constantFrom('a/', 'b/', 'd/', 'c/', 'd/.', 'd//a', 'd/../b', './a') },
);
const data = fc.constantFrom('', 'x', 'hello', 'é€ and a longer text');
const flags = fc.constantFrom('r', 'r+', 'r+', 'w', 'w+', 'w+', 'wx', 'a', 'a+', 'ax+', 'as');
const slot = fc.record({ slot: fc.nat(1) });
const position = fc.option(fc.nat(12), { freq: 2 });
const call = (name, ...args) => fc.tuple(fc.constant(name), ...args);

const operation = fc.oneof(
  call('writeFile', path, data),
  // Node's calling styles disagree on whether an empty write needs a writable file.
  call(
    'writeFile',
    path,
    fc.constantFrom('x', 'hello'),
    fc.record({ flag: flags, mode: fc.constantFrom(0o600, 0o777) }),
  ),
  call(
    'appendFile',
    fc.oneof({ weight: 9, arbitrary: path }, { weight: 1, arbitrary: fc.constant('x'.repeat(256)) }),
    data,
  ),
  call('readFile', path),
  call('mkdir', path, fc.record({ recursive: fc.boolean() })),
  call('readdir', path, fc.record({ withFileTypes: fc.boolean() })),
  // Versions of Linux disagree on the error for renaming the file `d/a` to `d/`.
  call('rename', path, plainPath),
  call('rename', fc.constantFrom('a', 'b', 'd'), path),
  call('link', path, path),
  call('symlink', plainPath, path),
  call('copyFile', plainPath, path, fc.nat(1)),
  call('truncate', path, fc.nat(9)),
  call('chmod', path, fc.constantFrom(0o700, 0o750)),
  call('rm', plainPath, fc.record({ recursive: fc.boolean(), force: fc.boolean() })),
  ...['unlink', 'rmdir', 'stat', 'lstat', 'access', 'readlink', 'realpath'].map((name) => call(name, path)),
  { weight: 3, arbitrary: call('open', path, flags) },
  { weight: 2, arbitrary: call('write', slot, data, position) },
  { weight: 2, arbitrary: call('read', slot, position) },
  call('ftruncate', slot, fc.nat(9)),
  ...['fstat', 'fsync', 'close'].map((name) => call(name, slot)),
);
const sequence = fc.tuple(
  fc.constantFrom('sync', 'callback', 'promise'),
  fc.array(operation, { minLength: 30, maxLength: 30 }),
);

const INTERPRETER = `
  import fs from 'node:fs';
  import { promisify } from 'node:util';
  const UNUSED_FD = 999;
  const STYLES = {
    sync: async (name, args) => fs[name + 'Sync'](...args),
    callback: (name, args) => promisify(fs[name])(...args),
    promise: (name, args) => (name in fs.promises && name !== 'open' ? fs.promises[name](...args) : STYLES.callback(name, args)),
  };
  const show = (value) =>
    Buffer.isBuffer(value) ? value.toString('hex')
    : Array.isArray(value) ? value.map(show)
    : value instanceof fs.Dirent ? [value.name, value.isFile(), value.isDirectory(), value.isSymbolicLink()]
    : value?.isFile ? [value.mode.toString(8), ...(value.isDirectory() ? [] : [value.size, value.nlink])]
    : (value?.bytesRead ?? value?.bytesWritten ?? value);
  const tree = (folder) => fs.readdirSync(folder, { withFileTypes: true }).map((entry) => {
    const path = folder + '/' + entry.name;
    return [path, entry.isDirectory() ? tree(path) : entry.isFile() ? show(fs.readFileSync(path)) : fs.readlinkSync(path)];
  });
  process.umask(0o022);
  const project = process.cwd();
  for (const [index, [style, operations]] of JSON.parse(fs.readFileSync('sequences.json', 'utf8')).entries()) {
    fs.mkdirSync(project + '/s' + index + '/d', { recursive: true });
    process.chdir(project + '/s' + index);
    fs.writeFileSync('b', 'initial');
    const fds = [fs.openSync('b', 'r+')];
    for (const [name, ...given] of operations) {
      const buffer = Buffer.alloc(6);
      const args = given.map((each) => (each?.slot === undefined ? each : (fds[each.slot] ?? UNUSED_FD)));
      if (name === 'read') args.splice(1, 0, buffer, 1, 4);
      const result = await STYLES[style](name, args).then(
        (value) => (name === 'open' ? fds.unshift(value) : name === 'read' ? show([value, buffer]) : name === 'mkdir' ? value?.replace(process.cwd() + '/', '') : show(value)),
        // The details of these errors differ between versions of Node.
        (error) => (['rm', 'realpath', 'mkdir'].includes(name) ? 'failed ' + error.code.replace('ENOTDIR', 'ENOENT') : [error.message, Object.entries(error).sort()]),
      );
      if (name === 'close') fds.splice(given[0].slot, 1);
      console.log(index, style, JSON.stringify([name, ...given]), JSON.stringify(result));
    }
    fds.forEach((fd) => fs.closeSync(fd));
    console.log(index, JSON.stringify(tree('.')));
  }`;

// The simulated file system follows Linux.
test.runIf(process.platform === 'linux')(
  'random sequences of file operations have the same results and errors as on Node',
  async () => {
    const sequences = await fc.sample(sequence, sized(50, 1500));
    const { real, simulated } = await runBothWays({
      'main.mjs': INTERPRETER,
      'sequences.json': JSON.stringify(sequences),
    });
    // Each sequence is compared up to its first difference, which keeps a failure short.
    const differences = sequences.flatMap((_, index) => {
      const [expected = [], actual = []] = [real, simulated].map(({ lines }) =>
        lines.slice(index * 31, (index + 1) * 31),
      );
      const at = expected.findIndex((line, place) => line !== actual[place]);
      return at === -1 ? [] : [{ before: expected.slice(0, at), real: expected[at], simulated: actual[at] }];
    });
    expect(differences.slice(0, 1)).toEqual([]);
    expect([real.exit, simulated.exit, real.lines.length]).toEqual([0, 0, sequences.length * 31]);
  },
);
