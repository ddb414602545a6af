// Runs a `stateMachine` on three processes. It checks that a large state causes no election, and compares the speed with a release.
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../../test-support/free-port.js';
import { flag, parseFlags } from '../flags.js';
import { median, medianRatio } from '../medians.js';
import { builtClone, THIS_BUILD } from '../release/built-clone.js';
import { LAST_RELEASE } from '../release/compare.js';
import { printTable } from '../tables.js';
import { inTemporaryFolder } from '../temporary-folder.js';
import type { Order, Report, Settings } from './member-process.js';

const MEMBERS = ['n1', 'n2', 'n3'];
const SNAPSHOTS = 3;
const STEP_MS = 2000;
const STEPS_MAX = 200;
/** A large snapshot waits until the log has grown by half its size, which small commands would take minutes to do. */
const PADDING = 4000;

const flags = parseFlags(
  'Runs a stateMachine with a large state on three processes.',
  {
    entries: flag.number('entries in the state', 1_000_000, 2000, 10_000_000),
    against: flag.text(`speed: the commit or built clone to compare with; default ${LAST_RELEASE}`),
    rounds: flag.number('speed: alternating rounds', 3, 1, 20),
    commands: flag.number('speed: the commands in a round', 600_000, 1000, 100_000_000),
  },
  ['snapshots', 'install', 'restart', 'scan', 'speed'],
);
const { entries } = flags;

/** Returns the member's next message. */
async function replyOf(member: ChildProcess): Promise<Report> {
  const done = new AbortController();
  const exit = once(member, 'exit', done).then(() => Promise.reject(new Error('a member has exited')));
  try {
    return (await Promise.race([once(member, 'message', done), exit]))[0] as Report;
  } finally {
    done.abort();
  }
}

class Group {
  readonly #members = new Map<string, ChildProcess>();

  constructor(private readonly settings: Omit<Settings, 'id'>) {}

  async start(id: string): Promise<void> {
    const member = fork(new URL('member-process.js', import.meta.url), [JSON.stringify({ ...this.settings, id })]);
    this.#members.set(id, member);
    await replyOf(member);
  }

  async kill(id: string): Promise<void> {
    const member = this.#members.get(id);
    this.#members.delete(id);
    if (member?.kill('SIGKILL')) await once(member, 'exit');
  }

  /** Gives the order to `count` members, by default to all. */
  order(order: Order, count?: number): Promise<Report[]> {
    return Promise.all(
      [...this.#members.values()].slice(0, count).map((member) => (member.send(order), replyOf(member))),
    );
  }
}

function withGroup<Result>(build: string, work: (group: Group) => Promise<Result>): Promise<Result> {
  return inTemporaryFolder(async (folder) => {
    const addresses = MEMBERS.map(async (id) => [id, { host: '127.0.0.1', port: await freePort() }] as const);
    const group = new Group({ build, folder, peers: Object.fromEntries(await Promise.all(addresses)) });
    try {
      await Promise.all(MEMBERS.map((id) => group.start(id)));
      return await work(group);
    } finally {
      await Promise.all(MEMBERS.map((id) => group.kill(id)));
    }
  });
}

/** Sends commands until every running member has taken or installed `count` snapshots. */
async function visitUntil(group: Group, count: number): Promise<Report[]> {
  const reports: Report[] = [];
  for (let step = 0; step < STEPS_MAX; step++) {
    const latest = await group.order({ kind: 'visit', entries, forMs: STEP_MS, padding: PADDING });
    reports.push(...latest);
    if (latest.every(({ snapshots }) => snapshots >= count)) return reports;
  }
  throw new Error(`the members took fewer than ${count} snapshots`);
}

async function takeSnapshots(group: Group): Promise<Report[]> {
  return [...(await group.order({ kind: 'load', entries }, 1)), ...(await visitUntil(group, SNAPSHOTS))];
}

/** One follower installs a snapshot while the other is down, so the leader's quorum depends on its responses. */
async function installSnapshot(group: Group): Promise<Report[]> {
  const reports = await group.order({ kind: 'load', entries: 1 }, 1);
  const [lagging = '', other = ''] = MEMBERS.filter((id) => id !== reports[0]?.leader);
  await group.kill(lagging);
  reports.push(...(await group.order({ kind: 'load', entries }, 1)), ...(await visitUntil(group, 1)));
  await group.start(lagging);
  // The transport needs a moment to reconnect.
  await sleep(STEP_MS);
  await group.kill(other);
  return [...reports, ...(await visitUntil(group, 1))];
}

/** A follower loads its snapshot from disk while the others serve. */
async function restartFollower(group: Group): Promise<Report[]> {
  const reports = [...(await group.order({ kind: 'load', entries }, 1)), ...(await visitUntil(group, 1))];
  const [follower = ''] = MEMBERS.filter((id) => id !== reports[0]?.leader);
  await group.kill(follower);
  await group.start(follower);
  return [...reports, ...(await visitUntil(group, 0))];
}

async function scanState(group: Group): Promise<Report[]> {
  const reports = await group.order({ kind: 'load', entries }, 1);
  return [...reports, ...(await group.order({ kind: 'scan' })), ...(await visitUntil(group, 0))];
}

interface Round {
  readonly perSecond: number;
  /** The CPU time of all members for one command. */
  readonly cpuUs: number;
  /** The snapshots of the member that took the fewest. */
  readonly snapshots: number;
  readonly elections: number;
}

/**
 * Each build runs about the same number of commands, so it owes the same snapshots. A warm-up would hide the first of
 * them, and a round that ended during a background snapshot would hide the rest of that one.
 */
async function runRound(group: Group): Promise<Round> {
  const [first] = await group.order({ kind: 'load', entries }, 1);
  const startMs = performance.now();
  let reports: Report[] = [];
  let [count, cpuUs] = [0, 0];
  while (count < flags.commands || reports.some(({ isTaking }) => isTaking)) {
    reports = await group.order({ kind: 'visit', entries, forMs: STEP_MS, padding: 0 });
    for (const report of reports) [count, cpuUs] = [count + report.commands, cpuUs + report.cpuUs];
  }
  return {
    perSecond: (1000 * count) / (performance.now() - startMs),
    cpuUs: cpuUs / count,
    snapshots: Math.min(...reports.map(({ snapshots }) => snapshots)),
    elections: Math.max(...reports.map(({ term }) => term)) - (first?.term ?? 0),
  };
}

const DRILLS = { snapshots: takeSnapshots, install: installSnapshot, restart: restartFollower, scan: scanState };

for (const [section, drill] of Object.entries(DRILLS)) {
  if (!flags.sections.includes(section)) continue;
  const reports = await withGroup(THIS_BUILD, drill);
  const terms = [...new Set(reports.map(({ term }) => term))];
  const pauseMs = Math.max(...reports.map((report) => report.pauseMs));
  printTable(['', 'terms', 'longest pause, ms'], [[section, terms.join(', '), pauseMs.toFixed(0)]]);
  if (terms.length > 1) process.exitCode = 1;
}
if (flags.sections.includes('speed')) {
  const release = builtClone(flags.against ?? LAST_RELEASE, console.error);
  const [own, other]: [number[], number[]] = [[], []];
  for (let round = 1; round <= flags.rounds; round++) {
    const builds = [
      ['this build', THIS_BUILD, own],
      ['the release', release, other],
    ] as const;
    // The second build finds the disk busy with the files of the first.
    for (const [name, build, speeds] of round % 2 === 0 ? builds : builds.toReversed()) {
      const { perSecond, cpuUs, snapshots, elections } = await withGroup(build, runRound);
      speeds.push(perSecond);
      console.error(
        `round ${round}, ${name}: ${perSecond.toFixed(0)} commands per second, ${cpuUs.toFixed(0)} µs of CPU each, ${snapshots} snapshots, ${elections} elections`,
      );
    }
  }
  const row = [median(own)?.toFixed(0), median(other)?.toFixed(0), medianRatio(own, other)?.toFixed(2)].map(String);
  printTable(['commands per second', 'of the release', 'ratio'], [row]);
}
