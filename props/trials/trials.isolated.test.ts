import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { CURRENT_FILE } from '../../runtime/node/journal/journal-files.js';
import { encodeRecord } from '../../runtime/node/journal/journal-format.js';
import { drawEpisodes } from './chaos/plan.js';
import { FAULT_KINDS } from './chaos/options.js';
import { rowOf } from './compare/side-by-side.js';
import { loadFigures } from './load/figures.js';
import { Ledger } from './cluster/ledger.js';
import { LiveChecker } from './cluster/live-checker.js';
import { Namespaces } from './cluster/namespaces.js';
import { ObservationStream } from './cluster/observation-stream.js';
import { OpenLoop } from './cluster/open-loop.js';
import { trialTask } from './cluster/tasks.js';

const POLL_OPTIONS = { timeout: 30_000 };
const task = trialTask('work', 0);
const hasNamespaces =
  spawnSync('unshare', ['--map-root-user', '--net', 'ip', 'link', 'add', 'type', 'veth']).status === 0;
if (!hasNamespaces) console.warn('skipped: real partitions, which need unshare, ip and user namespaces');

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-trials-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

function planning(node: string, atUs: number) {
  return {
    node,
    incarnation: 1,
    step: atUs,
    atUs,
    actor: '',
    lamport: atUs,
    observation: { type: 'planner-active', token: 7 },
  };
}

describe('the load generator', () => {
  it('keeps its rate while no responses arrive, and reports accepted tasks that never completed', async () => {
    const ledger = new Ledger();
    let answer = (): void => undefined;
    const answered = new Promise<void>((done) => (answer = done));
    const loop = new OpenLoop(ledger, { perSecond: 200, tasks: [task], submit: () => answered });
    onTestFinished(() => loop.close());
    await expect.poll(() => ledger.openCount, POLL_OPTIONS).toBeGreaterThan(10);
    expect(ledger.submissions[10]!.dueMs - ledger.submissions[0]!.dueMs).toBeCloseTo(50);
    expect(await loop.settle(1)).toEqual([expect.stringContaining('were never accepted')]);
    answer();
    await expect.poll(() => ledger.lost.length, POLL_OPTIONS).toBe(ledger.openCount);
    for (const { executionId } of ledger.submissions.slice(1))
      ledger.takeEffect({ executionId, attempt: 1, fencingToken: 1 });
    expect(await loop.settle(1)).toEqual(['1 accepted tasks never had their effect (first: work=s1)']);
  });

  it('excludes warm-up and leader failovers from the latency figures', () => {
    const times = [
      [0, 900, 950],
      [1000, 1001, 1003],
      [1500, 1502, 1515],
      [2990, 3001, 3002],
      [3100, 4600, 4700],
    ] as const;
    const submissions = times.map(([dueMs, acceptedMs, effectMs]) => ({ dueMs, acceptedMs, effectMs }));
    const course = { fromMs: 1000, toMs: 2000, deathsMs: [3000], electionsMs: [10, 4200] };
    expect(loadFigures({ mode: 'http', offeredPerSecond: 2, unsent: 0, submissions, ...course })).toMatchObject({
      donePerSecond: 2,
      done: { p50Ms: 3, maxMs: 15, histogram: [{ upToMs: 4, count: 1 }, { count: 0 }, { upToMs: 16, count: 1 }] },
      leaderChanges: [{ atMs: 2000, electedMs: 1200, acceptedMs: 1600, doneMs: 1700 }],
      slowestMsBySecond: [15, 12, 1600],
    });
  });
});

describe('observations', () => {
  it('are delivered once and in time order, across partial lines and file rotation', () => {
    const folder = newFolder();
    const stream = new ObservationStream();
    const seen: number[] = [];
    stream.listen(({ atUs }) => seen.push(atUs));
    const [first = '', second = ''] = ['n1', 'n2'].map((node) => {
      mkdirSync(join(folder, node));
      stream.follow(node, join(folder, node));
      return join(folder, node, CURRENT_FILE);
    });
    const unfinished = encodeRecord(planning('n1', 3));
    appendFileSync(first, encodeRecord(planning('n1', 2)) + unfinished.slice(0, 20));
    appendFileSync(second, encodeRecord(planning('n2', 1)) + encodeRecord(planning('n2', Number.MAX_SAFE_INTEGER)));
    stream.deliver();
    appendFileSync(first, unfinished.slice(20));
    renameSync(first, `${first}.full`);
    appendFileSync(first, encodeRecord(planning('n1', 4)));
    stream.deliver();
    stream.close();
    expect(seen).toEqual([1, 2, 3, 4]);
  });

  it('are checked as they arrive', () => {
    const failures: string[] = [];
    const members = ['n1', 'n2', 'n3'];
    const checker = new LiveChecker({ coordinator: 'raft', members, tasks: [task] }, (reason) => failures.push(reason));
    for (const node of members) checker.observe(planning(node, 1));
    expect(failures).toEqual([expect.stringContaining('mandates-exclusive: n1 and n2')]);
  });
});

describe('faults', () => {
  it('are determined by the seed, cover all kinds early, and never overlap on one node', () => {
    const draw = (seed: number) => {
      const episodes = drawEpisodes(seed, FAULT_KINDS, 3);
      return FAULT_KINDS.map(() => episodes.next().value.faults);
    };
    for (let seed = 1; seed <= 20; seed++) {
      expect(draw(seed)).toEqual(draw(seed));
      expect(draw(seed)).not.toEqual(draw(seed + 1));
      expect(
        new Set(
          draw(seed)
            .flat()
            .map(({ kind }) => kind),
        ),
      ).toEqual(new Set(FAULT_KINDS));
      for (const [one, other] of draw(seed)) expect(one?.rank).not.toBe(other?.rank);
    }
  });

  it('affect the disk and the clock that a node uses', async () => {
    const program = `
      import { promisify } from 'node:util';
      import { openDirectoryDisk } from './dist/runtime/node/disk.js';
      import { systemClock } from './dist/runtime/node/clock.js';
      const disk = openDirectoryDisk(process.argv[1]);
      const call = (verb, ...args) => promisify(disk[verb]).call(disk, 'a', ...args).then(() => 'done', String);
      const sound = await call('append', new Uint8Array(100_000));
      process.emit('message', { type: 'machine-faults', faults: { isDiskFull: true, syncDelayMs: 1e6, clockOffsetMs: 36e5 } });
      const full = [await call('append', new Uint8Array(1)), await call('append', new Uint8Array(100_000))];
      const sync = await Promise.race([call('sync'), promisify(setTimeout)(200, 'waits')]);
      console.log(JSON.stringify({ sound, full, sync, hours: Math.round((systemClock().wallUs() / 1000 - new Date()) / 36e5) }));
      process.exit();`;
    const args = [
      '--import',
      resolve('dist/props/trials/cluster/in-node/faulty-machine.js'),
      '--input-type=module',
      '-e',
      program,
    ];
    const { stdout } = await promisify(execFile)(process.execPath, [...args, newFolder()]);
    const noSpace = expect.stringContaining('no space left');
    expect(JSON.parse(stdout)).toEqual({ sound: 'done', full: [noSpace, noSpace], sync: 'waits', hours: 1 });
  });

  it.skipIf(!hasNamespaces)('cut only the given links, until they are healed', async () => {
    const network = await Namespaces.create(['n1', 'n2', 'n3']);
    onTestFinished(() => network.close());
    const start = (node: string, code: string) => {
      const [program, ...args] = network.within(node, [process.execPath, '-e', code]);
      const child = spawn(program, args);
      onTestFinished(() => void child.kill());
      return child;
    };
    let heard = '';
    const listener = start(
      'n1',
      "dgram.createSocket('udp4', (said) => process.stdout.write(said)).bind(7, console.log)",
    );
    await once(listener.stdout, 'data');
    listener.stdout.on('data', (said) => (heard += said));
    const say = (node: string, word: string) =>
      once(
        start(node, `dgram.createSocket('udp4').send('${word}', 7, '${network.hostOf('n1')}', () => process.exit())`),
        'exit',
      );
    const heal = await network.partition('n1', ['n2']);
    await say('n2', 'cut,');
    await say('n3', 'beside,');
    await expect.poll(() => heard, POLL_OPTIONS).toBe('beside,');
    await heal();
    await say('n2', 'healed');
    await expect.poll(() => heard, POLL_OPTIONS).toBe('beside,healed');
  });
});

describe('the comparison with real runs', () => {
  it.each([
    [100, 'equal'],
    [50, 'x 2.0'],
    [300, 'x 3.0, but within the simulated range'],
    [500, 'x 5.0, outside the simulated range'],
  ])('describes a real value of %i ms as: %s', (realMs, apart) => {
    expect(rowOf({ figure: 'takeOverMs', simulated: [90, 100, 400], real: [realMs] }).at(-1)).toBe(apart);
  });
});
