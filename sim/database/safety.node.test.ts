import { execFileSync, spawn } from 'node:child_process';
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { simulate } from '../process/simulate.fixture.js';
import { databaseScenario, hasDatabases, queryFresh } from './database.fixture.js';
import { postgres, redis } from './databases.js';
import { installationOf } from './engines/installation.js';
import { descendantsOf, isAlive } from './process-tree.fixture.js';
import { homeFolder, newWorkFolder } from './server/folders.js';
import { compileNative } from './server/native-build.js';

const PATIENTLY = { timeout: 60_000 };
const start = (database: ReturnType<typeof redis>) => queryFresh(database, () => undefined);

it.each<[unknown, string]>([
  [{ inti: '' }, 'did you mean "init"?'],
  [{ init: './schema.sql' }, "use new URL('./schema.sql', import.meta.url)"],
  [{ init: () => 1 }, 'got function'],
  [{ init: { command: 'true' } }, 'for init.inputs'],
  [{ init: { comand: 'true' } }, 'did you mean "command"?'],
  [{ init: { command: 'true', inputs: [], isolate: 0 } }, 'true or false'],
  [{ port: 0 }, 'an integer from 1 to 65535 for port'],
  [{ user: 'a\0b' }, 'for user'],
  [{ settings: { 'a=b': 1 } }, "the server's own names"],
  [{ settings: { a: '--dir' } }, 'a single value for settings.a'],
  ['postgres://real', 'an object for its options'],
])('rejects the options %j', (options, message) => {
  expect(() => postgres(options as object)).toThrow(message);
});

describe.skipIf(!hasDatabases)('a server', () => {
  it.each([
    ['controls data_directory', postgres({ settings: { 'Data-Directory': '/missing' } })],
    ['controls listen_addresses', postgres({ settings: { listen_addresses: 'localhost' } })],
    ['controls dir', redis({ settings: { dir: '/missing' } })],
    ['sudo apt-get install postgresql', postgres({ binary: '/missing' })],
    ['is not Redis 6 or newer', redis({ binary: '/bin/true' })],
  ])('is refused: %s', (message, database) => expect(start(database)).rejects.toThrow(message));

  it('names the package to install if there is no compiler', () => {
    vi.stubEnv('CC', '/missing');
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(() => compileNative('/missing', [])).toThrow('was not found; run: sudo apt-get install gcc');
  });

  it('cannot start a program, connect even to itself, or open a port', async () => {
    await queryFresh(postgres(), (query) => {
      expect(() => query('db', `copy (select 1) to program 'true'`)).toThrow('Permission denied');
      const own = `'user=postgres host=' || current_setting('unix_socket_directories')`;
      expect(() => query('db', `create extension dblink; select dblink_connect(${own})`)).toThrow('Permission denied');
    });
    await queryFresh(redis(), (query) =>
      expect(() => query('db', 'CONFIG SET bind 127.0.0.1 port 46379')).toThrow('failed'),
    );
  });

  it.each([
    ['DO from client', postgres({ cpuLimitMs: 200 }), `await (await connect()).query("do 'begin loop end loop; end'")`],
    ['EVAL from client', redis({ cpuLimitMs: 200 }), `await connectRedis().eval('while true do end', 0)`],
  ])('is stopped in an endless %s', async (culprit, database, client) => {
    const { violation } = await simulate(databaseScenario(database, { client }));
    expect(violation).toContain(`database-failed: db: ${culprit}: stopped after 200 ms of CPU time`);
    await start(database);
  });

  it.each([
    [
      'uses real randomness',
      'FILE *fopen64(const char *path, const char *mode) { return freopen(path, mode, tmpfile()); }',
    ],
    [
      'reads the real clock',
      'int gettimeofday(struct timespec *t, void *zone) { clock_gettime(0, t); t->tv_nsec /= 1000; t->tv_sec += syscall(SYS_getpid); return 0; }',
    ],
  ])('fails the self-test if it %s', async (reason, leak) => {
    const folder = mkdtempSync(join(tmpdir(), 'orrery-leak-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    chmodSync(folder, 0o755);
    const includes = ['stdio', 'stdlib', 'time', 'unistd', 'sys/syscall']
      .map((name) => `#include <${name}.h>\n`)
      .join('');
    const compile = (source: string, ...flags: string[]) =>
      execFileSync('cc', [...flags, '-xc', '-'], { cwd: folder, input: includes + source });
    const { binary } = installationOf({ kind: 'redis', binary: '', settings: {} });
    compile(leak, '-shared', '-fPIC', '-o', 'leak.so');
    // This starts the real server with the leak in front of the library.
    const launcher = `char marker[] = "\\0libc.so.6"; int main(int argc, char **argv) {
      if (argc > 2) setenv("LD_PRELOAD", "${folder}/leak.so /proc/self/fd/21", 1);
      return execv("${binary}", argv); }`;
    compile(launcher, '-static', '-o', 'redis-server');
    await expect(start(redis({ binary: folder }))).rejects.toThrow(`cannot be simulated, because it ${reason}`);
  });

  it.each([
    ['SIGINT', false],
    ['SIGKILL', false],
    ['SIGKILL', true],
  ] as const)('leaves nothing after %s during a query (supervisor killed too: %s)', async (signal, killsSupervisor) => {
    const dist = new URL('../../dist/sim/database/', import.meta.url).href;
    const source = `import { queryFresh } from '${dist}database.fixture.js'; import { postgres } from '${dist}databases.js';
      await queryFresh(postgres({ cpuLimitMs: 60_000 }), (query) => query('db', "do 'begin loop end loop; end'"));`;
    const child = spawn(process.execPath, ['--input-type=module', '-e', source], { stdio: 'inherit' });
    onTestFinished(() => void child.kill('SIGKILL'));
    const titles = () => descendantsOf(child.pid!).map((pid) => readFileSync(`/proc/${pid}/cmdline`, 'utf8'));
    const folders = () => readdirSync(homeFolder()).filter((name) => name.startsWith(`work-${child.pid}-`));
    await expect.poll(() => titles().join(), PATIENTLY).toContain('[local] DO');
    const pids = descendantsOf(child.pid!);
    expect(folders()).toHaveLength(1);
    for (const pid of pids) expect(readFileSync(`/proc/${pid}/maps`, 'utf8')).not.toMatch(/SYSV|\/dev\/shm\/Post/);
    if (killsSupervisor) process.kill(pids[0]!, 'SIGSTOP');
    child.kill(signal);
    await new Promise((resolve) => child.once('exit', resolve));
    if (killsSupervisor) process.kill(pids[0]!, 'SIGKILL');
    await expect.poll(() => pids.filter(isAlive), PATIENTLY).toEqual([]);
    if (killsSupervisor) rmSync(newWorkFolder(), { recursive: true });
    await expect.poll(folders, PATIENTLY).toEqual([]);
  });
});
