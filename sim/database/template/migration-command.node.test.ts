import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { simulate, writeProject } from '../../process/simulate.fixture.js';
import { databaseScenario, hasDatabases, queryFresh } from '../database.fixture.js';
import { postgres } from '../databases.js';
import type { InitCommand } from '../init-steps.js';
import { isAlive } from '../process-tree.fixture.js';

const DIST = new URL('../../../dist/sim/database/', import.meta.url).href;
const CREATE = `psql -c 'create table t as select 1 as v'`;
const NOBODY = { uid: 65_534, gid: 65_534 };
const isRoot = process.getuid?.() === 0;

function rowsAfter(command: string, options: Partial<InitCommand> = {}): Promise<unknown> {
  const init = { command, inputs: [], cwd: writeProject({}), ...options };
  return queryFresh(postgres({ user: 'app', database: 'my shop', init }), (query) => query('db', 'table t'));
}

/** Like `rowsAfter`, but the new process has loaded no template yet. */
async function rowsInNewProcess(
  cwd: string,
  options: object,
  { before = '', launcher = 'env' } = {},
): Promise<unknown> {
  const source = `${before}; const { queryFresh } = await import('${DIST}database.fixture.js'), { postgres } = await import('${DIST}databases.js');
    console.log(JSON.stringify(await queryFresh(postgres(${JSON.stringify(options)}), (query) => query('db', 'table t'))));`;
  const { stdout } = await promisify(execFile)(launcher, [process.execPath, '--input-type=module', '-e', source], {
    cwd,
  });
  return JSON.parse(stdout);
}

/** Stands for the developer's real databases. */
async function startDecoys(folder: string) {
  const connections: unknown[] = [];
  const [path, abstractName] = [join(folder, 'decoy.sock'), `\0${folder}`];
  const loopback = { host: '127.0.0.1', port: 0 };
  const servers = [loopback, loopback, { path, writableAll: true }, { path: abstractName }].map((address) =>
    createServer((socket) => void connections.push(socket.destroy() && address)).listen(address),
  );
  onTestFinished(() => servers.forEach((server) => server.close()));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const [port, usualPort] = servers.map((server) => (server.address() as AddressInfo).port);
  return { connections, port, usualPort, path, abstractName };
}

/** Records the outcome of each attempt in the table t. */
const TRY_DECOYS = `import net from 'node:net'; import dgram from 'node:dgram'; import fs from 'node:fs';
  import { once } from 'node:events'; import { execSync } from 'node:child_process';
  const { port, path, abstractName } = JSON.parse(process.env.DECOYS), { TMPDIR } = process.env;
  const outcome = (emitter, event) => once(emitter, event).then(() => 'ok', (error) => error.code), outcomes = [];
  fs.symlinkSync(path, TMPDIR + '/link');
  net.createServer().listen(TMPDIR + '/own');
  for (const to of [{ host: '127.0.0.1', port }, path, abstractName, TMPDIR + '/link', TMPDIR + '/own'])
    outcomes.push(await outcome(net.connect(to), 'connect'));
  outcomes.push(await outcome(dgram.createSocket('udp4').bind(0, '127.0.0.1'), 'listening'));
  execSync('psql', { input: "create table t as select '" + outcomes.join(' ') + "' as v" });
  process.exit();`;

describe.skipIf(!hasDatabases)('an init command', { timeout: 300_000 }, () => {
  it('runs once for concurrent processes, and again only when the contents of its inputs change', async () => {
    const cwd = writeProject({
      'package.json': JSON.stringify({ scripts: { migrate: 'printf x >> runs; cat sql/*/*.sql | psql' } }),
      'sql/a/1.sql': 'create table t as select now(), gen_random_uuid();',
    });
    const load = () => rowsInNewProcess(cwd, { init: { command: 'npm run migrate', inputs: ['sql/**/*.sql'] } });
    const [first, second] = await Promise.all([load(), load()]);
    writeFileSync(join(cwd, 'sql/a/1.sql'), readFileSync(join(cwd, 'sql/a/1.sql')));
    expect([second, await load(), readFileSync(join(cwd, 'runs'), 'utf8')]).toEqual([first, first, 'x']);
    writeFileSync(join(cwd, 'sql/a/2.sql'), 'alter table t add v int');
    expect(await load()).toMatchObject([{ now: expect.stringContaining('2023-12-31'), v: null }]);
  });

  it('that fails runs again only when its inputs change, and its error has no stack', async () => {
    const cwd = writeProject({ 'migrate.sh': 'exit 3' });
    const load = () => rowsAfter('printf x >> runs; sh migrate.sh', { cwd, inputs: ['migrate.sh'] });
    const failure = { stack: expect.stringMatching(/^InvalidRun: db: .*exited with code 3.*$/) };
    const errors = [await load().catch((error) => error), await load().catch((error) => error)];
    expect([readFileSync(join(cwd, 'runs'), 'utf8'), ...errors.map(({ stack }) => ({ stack }))]).toEqual([
      'x',
      failure,
      failure,
    ]);
    writeFileSync(join(cwd, 'migrate.sh'), CREATE);
    expect(await load()).toEqual([{ v: 1 }]);
  });

  it.each(isRoot ? ['root', 'another user'] : ['this user'])('reaches only the private server as %s', async (user) => {
    const cwd = writeProject({ 'try.mjs': TRY_DECOYS });
    const decoys = await startDecoys(cwd);
    chmodSync(join(cwd, '../..'), 0o755);
    chmodSync(cwd, 0o777);
    const switchUser = `process.env.TMPDIR = '${cwd}'; process.setgid(${NOBODY.gid}); process.setuid(${NOBODY.uid})`;
    const command = `node try.mjs && psql -p ${decoys.usualPort} -c "insert into t values ('redirected')"`;
    const options = { port: decoys.usualPort, init: { command, inputs: [], env: { DECOYS: JSON.stringify(decoys) } } };
    const rows = await rowsInNewProcess(cwd, options, { before: user === 'another user' ? switchUser : '' });
    expect(rows).toEqual([{ v: `${'ECONNREFUSED '.repeat(4)}ok EACCES` }, { v: 'redirected' }]);
    expect(decoys.connections).toEqual([]);
  });

  it('is refused where it cannot be isolated, unless the user opts out', async () => {
    const cwd = writeProject({ 'try.mjs': TRY_DECOYS });
    const decoys = await startDecoys(cwd);
    const includes = ['errno', 'unistd', 'sys/prctl', 'sys/syscall', 'linux/filter', 'linux/seccomp'];
    const input = `${includes.map((name) => `#include <${name}.h>\n`).join('')} int main(int argc, char **argv) {
      struct sock_filter rules[] = { BPF_STMT(BPF_LD | BPF_ABS, 0), BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_seccomp, 0, 1),
        BPF_STMT(BPF_RET, SECCOMP_RET_ERRNO | ENOSYS), BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW) };
      prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
      return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){4, rules}) || execv(argv[1], argv + 1); }`;
    execFileSync('cc', ['-o', 'old-kernel', '-xc', '-'], { cwd, input });
    const init = { command: 'node try.mjs', inputs: [], env: { DECOYS: JSON.stringify(decoys) } };
    const run = (more: object) => rowsInNewProcess(cwd, { init: { ...init, ...more } }, { launcher: './old-kernel' });
    await expect(run({})).rejects.toThrow(/cannot isolate.*seccomp: ENOSYS.*isolate: false/);
    expect(decoys.connections).toEqual([]);
    expect(await run({ isolate: false })).toEqual([{ v: 'ok ok ok ok ok ok' }]);
    expect(decoys.connections).toHaveLength(4);
  });

  it("inherits no variables, and understands the node's simulated address", async () => {
    vi.stubEnv('DB_PASSWORD', 'real');
    onTestFinished(() => void vi.unstubAllEnvs());
    const command = `[ "$URL $DB_HOST:$DB_PORT" = "postgres://app@$PGHOST:$PGPORT/db $PGHOST:$PGPORT" ] &&
      psql "$DATABASE_URL" -c "create table t as select '$DB_PASSWORD$(ls -A ~)$DB_NAME' as v"`;
    const env = { URL: 'postgres://app@db:5432/db', DB_HOST: 'db', DB_NAME: 'db' };
    expect(await rowsAfter(command, { env })).toEqual([{ v: 'db' }]);
  });

  it('can sleep, wait for a lock and move megabytes', async () => {
    const locked = `psql -c 'select pg_advisory_lock(1), pg_sleep(0.2)'`;
    const command = `${locked} & ${locked} && wait $! && psql -c 'create table big (v text)' &&
      psql -Atc "select repeat('x', 6000000)" | psql -c 'copy big from stdin' -c 'create table t as select length(v) from big'`;
    expect(await rowsAfter(command)).toEqual([{ length: 6_000_000 }]);
  });

  it('leaves no daemon behind', async () => {
    const rows = await rowsAfter('setsid sleep 200 & psql -c "create table t as select $! as pid"');
    expect(isAlive((rows as [{ pid: number }])[0].pid)).toBe(false);
  });

  it('names a blocked address, even if the tool ignores the error', async () => {
    const { port } = await startDecoys(writeProject({}));
    await expect(rowsAfter(`psql -p ${port}; true`)).rejects.toThrow(
      `never connected to the private server; its connections to 127.0.0.1:${port} were blocked`,
    );
  });

  it.each<[string, string, Partial<InitCommand>?]>([
    [
      'exited with code 3\npg://me:***@real',
      `${CREATE} -q; echo $URL; exit 3`,
      { env: { URL: 'pg://me:secret@real' } },
    ],
    ['has user "app" and database "my shop"', 'psql -d development'],
    ['did not exit within 50 ms', 'sleep 200', { timeoutMs: 50 }],
    ['migratoins does not exist', CREATE, { inputs: ['migratoins'] }],
  ])('reports: %s', (message, command, options) => expect(rowsAfter(command, options)).rejects.toThrow(message));

  it.runIf(isRoot)("does not share its server with the machine's other users", async () => {
    const command = `setpriv --reuid=${NOBODY.uid} ${CREATE}`;
    await expect(rowsAfter(command, { isolate: false })).rejects.toThrow('server closed the connection');
  });

  it('never comes from the setup that an artifact stores', async () => {
    const db = (_node: string, params: unknown) => [postgres({ init: params as InitCommand })];
    const params = { command: CREATE, inputs: [] };
    const setup = { nodes: [{ id: 'db', program: 'db', role: 'store', params } as const], workload: [] };
    const run = simulate(databaseScenario(postgres(), {}, { programs: { db } }), { seed: 1, setup });
    await expect(run).rejects.toThrow('an artifact could change the command');
  });
});
