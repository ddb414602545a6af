// Runs a `stateMachine` on three processes. It checks that snapshots cause no election, and compares the speed with a release.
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
    seconds: flag.number('speed: the length of a round', 10, 1, 600),
  },
  ['snapshots', 'install', 'speed'],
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

async function commandsPerSecond(group: Group): Promise<number> {
  await group.order({ kind: 'load', entries }, 1);
  await group.order({ kind: 'visit', entries, forMs: STEP_MS, padding: 0 });
  const startMs = performance.now();
  const reports = await group.order({ kind: 'visit', entries, forMs: 1000 * flags.seconds, padding: 0 });
  return (1000 * reports.reduce((sum, { commands }) => sum + commands, 0)) / (performance.now() - startMs);
}

for (const [section, drill] of Object.entries({ snapshots: takeSnapshots, install: installSnapshot })) {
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
    own.push(await withGroup(THIS_BUILD, commandsPerSecond));
    other.push(await withGroup(release, commandsPerSecond));
    console.error(`round ${round}: ${own.at(-1)?.toFixed(0)} and ${other.at(-1)?.toFixed(0)} commands per second`);
  }
  const row = [median(own)?.toFixed(0), median(other)?.toFixed(0), medianRatio(own, other)?.toFixed(2)].map(String);
  printTable(['commands per second', 'of the release', 'ratio'], [row]);
}
