import { raftMember, type RaftParameters } from '../../protocols/raft/index.js';
import { journal } from '../../props/raft/index.js';
import type { ActorSpec } from '../../runtime/actor/actor.js';
import type { NodeId } from '../../runtime/actor/address.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import { randomStream } from '../../runtime/random.js';
import { drawFate, foldWord, hashText, scaleFate } from '../../sim/fate.js';
import type { ArrivalStrategy } from '../../sim/network/latency.js';
import {
  runInline,
  type Gauge,
  type PlannedFault,
  type RunResult,
  type Scenario,
  type WorkItem,
} from '../../sim/index.js';
import { pickSome } from '../../props/scheduler/workloads/draws.js';
import { membersOf, crashOf } from './group.js';
import { estimate, medianRange, quantile, type Estimate } from './statistics.js';

const calendar = createCalendar();

/** The election timeout range of one curve in figure 16 of the Raft paper, in milliseconds. */
export interface TimeoutRange {
  readonly minMs: number;
  readonly maxMs: number;
}

export interface Downtimes {
  readonly range: TimeoutRange;
  readonly trials: number;
  readonly medianMs: number;
  readonly medianRangeMs: readonly [number, number];
  readonly mean: Estimate;
  readonly worstMs: number;
  /** Every percentile of the distribution, for the plot. */
  readonly quantilesMs: readonly number[];
}

/**
 * The simulated one-way latencies of Raft requests and responses. They are chosen to reproduce the results of the Raft
 * paper. The authors measured about 15 ms for a round trip to all servers (a "broadcast", section 5.6). The responders
 * spent most of that time writing to disk. So requests are fast here, and responses are slow and vary widely. The
 * second of four responses completes a majority and arrives after about 8 ms. The last arrives after about 13 ms. The
 * sender's disk adds up to 2 ms. The paper reports 35 ms of downtime with election timeouts of 12 to 24 ms. That result
 * would be impossible if requests were as slow as responses.
 */
const ASKING_US = Object.freeze({ min: 1700, max: 2700 });
const ANSWERING_US = Object.freeze({ min: 1_500, max: 11_000 });
const RESPONSE_TYPES: ReadonlySet<number> = new Set(['vote', 'append-accepted', 'append-rejected'].map(hashText));

function broadcastIn15Ms(seed: number): ArrivalStrategy {
  const key = hashText(`broadcast ${seed}`);
  return {
    latencyUs(fromHash, toHash, typeHash, occurrence) {
      const { min, max } = RESPONSE_TYPES.has(typeHash) ? ANSWERING_US : ASKING_US;
      return min + scaleFate(drawFate(key, foldWord(fromHash, toHash), typeHash, occurrence), max - min + 1);
    },
  };
}

const SERVERS = 5;
const AFTER_MS = 20_000;

function cluster(
  { minMs, maxMs }: TimeoutRange,
  simulatedMs: number,
  gauge: () => Gauge,
  workload: readonly WorkItem[],
): Scenario {
  const members = membersOf(SERVERS);
  const heartbeatMs = Math.floor(minMs / 2);
  // The paper's servers have neither pre-vote nor leader stickiness.
  const params = { members, heartbeatMs, preVote: false, leaderStickiness: false };
  const program = (node: NodeId): readonly ActorSpec[] =>
    minMs < maxMs
      ? [raftMember(journal, { ...params, electionTimeoutMs: { min: minMs, max: maxMs } })]
      : [withoutSpread(raftMember(journal, { ...params, electionTimeoutMs: { min: minMs, max: minMs + 1 } }), node)];
  return {
    name: 'election',
    programs: { member: program },
    setup: () => ({
      nodes: members.map((id) => ({ id, program: 'member', params: null, role: 'server' })),
      workload,
      storage: {},
    }),
    faultMs: simulatedMs,
    healMs: 0,
    faults: 'none',
    properties: {},
    gauge,
  };
}

/** When timeouts are not randomised, this member gets a shorter one, so that the first election has a winner. */
const FIRST_TO_LEAD = 'n1';

/** Gives a member a fixed election timeout. This bypasses `raftMember`, which rightly rejects an empty range. */
function withoutSpread(member: ActorSpec, node: NodeId): ActorSpec {
  const params = member.params as RaftParameters;
  const { min } = params.electionTimeoutMs;
  const sameMs = node === FIRST_TO_LEAD ? params.heartbeatMs + 1 : min;
  return { ...member, params: { ...params, electionTimeoutMs: { min: sameMs, max: sameMs } } };
}

interface Election {
  readonly node: number;
  readonly atMs: number;
}

function leadersGauge(): Gauge {
  const nodes: number[] = [];
  const atMs: number[] = [];
  return {
    observe({ observation, node, atUs }) {
      if (observation.type !== 'raft-became-leader') return;
      nodes.push(Number(node.slice(1)));
      atMs.push(atUs / 1000);
    },
    end: () => ({ leaders: nodes, electedMs: atMs }),
  };
}

function electionsOf({ figures }: RunResult): Election[] {
  const atMs = figures?.['electedMs'] ?? [];
  return (figures?.['leaders'] ?? []).map((node, index) => ({ node, atMs: atMs[index] ?? 0 }));
}

/** Just before it crashes, the leader appends `ENTRIES` log entries, this many milliseconds apart. */
const ENTRY_STEP_MS = 3;
const ENTRIES = 3;

/**
 * Returns network faults that give the four followers logs of different lengths, as in the Raft paper. The leader
 * appends three entries just before it crashes. The followers receive 0, 1, 2 and 3 of those entries, so the first two
 * followers cannot win an election. The network drops the responses of lagging followers, so the leader does not resend
 * the entries. Heartbeats still reach every follower.
 */
function unequalLogs(leader: string, followers: readonly string[], fromMs: number): readonly PlannedFault[] {
  const cut = (name: string, ms: number, forMs: number, from: string, to: string): PlannedFault => ({
    name,
    fault: 'partition-one-way',
    at: { ms },
    forMs,
    params: {},
    target: { kind: 'links', from: [from], to: [to] },
  });
  return followers.slice(0, ENTRIES).flatMap((follower, n) => {
    const responses = cut(`answers-${n}`, fromMs, AFTER_MS, follower, leader);
    const missed = Array.from({ length: ENTRIES - n }, (_, later) => n + later);
    const lost = missed.map((entry) => cut(`entry-${entry}-${n}`, entryMs(fromMs, entry) - 1, 2, leader, follower));
    return [responses, ...lost];
  });
}

function entryMs(fromMs: number, entry: number): number {
  return fromMs + 2 + entry * ENTRY_STEP_MS;
}

function proposals(leader: string, fromMs: number): readonly WorkItem[] {
  return Array.from({ length: ENTRIES }, (_, entry) => ({
    atMs: entryMs(fromMs, entry),
    to: `${leader}/raft`,
    message: { type: 'propose', requestId: `entry-${entry}`, command: `entry-${entry}`, direct: true },
  }));
}

/**
 * Runs one trial of figure 16 of the Raft paper. The leader crashes at a random time between two heartbeats, and the
 * result is the time until another member is elected. Results are capped at `AFTER_MS`.
 */
export function measureDowntimeMs(range: TimeoutRange, seed: number): number {
  const random = randomStream(`figure-16 ${range.minMs}-${range.maxMs} ${seed}`);
  const settledMs = Math.max(2000, 20 * range.maxMs);
  const run = (simulatedMs: number, faults: readonly PlannedFault[], workload: readonly WorkItem[]): Election[] => {
    const scenario = cluster(range, simulatedMs, leadersGauge, workload);
    const options = { calendar, maxSteps: 1e9, arrivals: broadcastIn15Ms(seed) };
    return electionsOf(runInline(scenario, { seed, plan: { faults } }, options));
  };
  // The crash must target the leader, so first run the same seed without faults to see which member is elected. The
  // real run is identical until its first fault.
  const elected = run(settledMs, [], []).at(-1);
  if (elected === undefined) return AFTER_MS;
  const leader = `n${elected.node}`;
  const others = membersOf(SERVERS).filter((node) => node !== leader);
  const followers = pickSome(random, others, others.length);
  // The leader first sends its last entries. It then sends a heartbeat, which resets the election timers of all
  // followers. It crashes before the next heartbeat.
  const heartbeatMs = Math.floor(range.minMs / 2);
  const heartbeatAtMs = elected.atMs + Math.ceil((settledMs - elected.atMs) / heartbeatMs) * heartbeatMs;
  const fromMs = Math.floor(heartbeatAtMs) - entryMs(0, ENTRIES) - 1;
  const crashMs = heartbeatAtMs + 2 + random.between(0, heartbeatMs * 1000 - 1) / 1000;
  const faults = [...unequalLogs(leader, followers, fromMs), crashOf(leader, crashMs)];
  const elections = run(crashMs + AFTER_MS, faults, proposals(leader, fromMs));
  const next = elections.find(({ atMs, node }) => atMs > crashMs && node !== elected.node);
  return next === undefined ? AFTER_MS : next.atMs - crashMs;
}

export function measureDowntimes(range: TimeoutRange, trials: number): Downtimes {
  const values = Array.from({ length: trials }, (_, n) => measureDowntimeMs(range, n + 1));
  return {
    range,
    trials,
    medianMs: quantile(values, 0.5),
    medianRangeMs: medianRange(values),
    mean: estimate(values),
    worstMs: Math.max(...values),
    quantilesMs: Array.from({ length: 101 }, (_, hundredth) => quantile(values, hundredth / 100)),
  };
}
