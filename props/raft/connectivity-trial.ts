import type { NodeId } from '../../runtime/actor/address.js';
import type { Calendar } from '../../runtime/ports.js';
import { randomStream } from '../../runtime/random.js';
import { raftMember, type RaftParameters } from '../../protocols/raft/index.js';
import { runInline, type Gauge, type RunResult, type Scenario, type Violation } from '../../sim/index.js';
import { pickSome } from '../scheduler/workloads/draws.js';
import { acknowledgedSurvives, linearizable } from './clients.js';
import { journal } from './workloads/journal.js';
import type { ConnectivityCase } from './partial-connectivity.js';
import { probingClient, type ProbingClientParams } from './workloads/probing-client.js';
import { electionSafety, stateMachineSafety } from '../../sim/protocol-checks/raft/safety.js';

export interface Timing {
  readonly electionTimeoutMs: { readonly min: number; readonly max: number };
  readonly heartbeatMs: number;
}

export interface ConnectivityTrial {
  /**
   * The time from the start of the fault until the first new write is acknowledged. Undefined if none is acknowledged
   * during the fault.
   */
  readonly downtimeMs: number | undefined;
  /**
   * The number of leaders elected between the first newly acknowledged write and the end of the fault. 0 means that the
   * leader is stable.
   */
  readonly laterElections: number;
  /** The longest gap between acknowledgements, from the first newly acknowledged write to the end of the fault. */
  readonly longestGapMs: number;
  /** The time from the end of the fault until the first new write is acknowledged. */
  readonly recoveryMs: number | undefined;
  readonly reads: number;
  readonly violations: readonly Violation[];
}

const MEMBERS: readonly NodeId[] = Object.freeze(['n1', 'n2', 'n3', 'n4', 'n5']);
const CLIENTS: readonly NodeId[] = Object.freeze(['c1', 'c2']);

/** The lengths of the phases before, during and after the fault, as multiples of the maximum election timeout. */
const SETTLED = 4;
const LASTING = 12;
const AFTERWARDS = 4;
const BEFORE = 1;
/** The number of probes per maximum election timeout. */
const CALM_PROBES = 20;
const URGENT_PROBES = 100;

export function probesOf({ electionTimeoutMs: { max } }: Timing): ProbingClientParams {
  return {
    members: MEMBERS,
    calmMs: Math.ceil(max / CALM_PROBES),
    urgentMs: Math.ceil(max / URGENT_PROBES),
    timeoutMs: max,
  };
}

/**
 * Runs five members under the faults of one case, while clients continuously write to and read from all of them. Even
 * seeds use lease reads if the members' parameters allow it.
 */
export function tryConnectivity(
  { faults }: ConnectivityCase,
  timing: Timing,
  protections: Partial<RaftParameters>,
  seed: number,
  calendar: Calendar,
): ConnectivityTrial {
  const { max } = timing.electionTimeoutMs;
  const random = randomStream(`connectivity ${seed}`);
  const ms = SETTLED * max + random.between(0, 2 * timing.heartbeatMs);
  const times = { ms, forMs: LASTING * max, beforeMs: BEFORE * max };
  const leasesHold = protections.leaderStickiness !== false && seed % 2 === 0;
  const member = { ...timing, members: MEMBERS, ...protections, leaseReads: leasesHold ? { maxDriftPpm: 500 } : null };
  const scenario = cluster(timing, member, ms, ms + times.forMs);
  const options = { calendar, maxSteps: 1e9 };
  // The faults must target the leader, which is not known in advance. The simulation is deterministic, so first run the
  // same seed without faults, up to the time of the first fault, to see which node is elected.
  const phases = { faultMs: ms - times.beforeMs, healMs: 0 };
  const before = runInline(scenario, { seed, plan: { faults: [] }, phases }, options);
  const leader = MEMBERS[(before.figures?.['leaders'] ?? []).at(-1) ?? -1];
  if (leader === undefined) throw new Error(`seed ${seed}: no leader after ${ms} ms without faults`);
  const followers = MEMBERS.filter((node) => node !== leader);
  const others = pickSome(random, followers, followers.length);
  return trialOf(runInline(scenario, { seed, plan: { faults: faults(leader, others, times) } }, options));
}

function cluster(timing: Timing, member: Parameters<typeof raftMember>[1], startMs: number, endMs: number): Scenario {
  const { max } = timing.electionTimeoutMs;
  return {
    name: 'partial-connectivity',
    programs: {
      member: () => [raftMember(journal, member)],
      client: () => [{ name: 'client', definition: probingClient, params: probesOf(timing) }],
    },
    setup: () => ({
      nodes: [
        ...MEMBERS.map((id) => ({ id, program: 'member', params: null, role: 'server' as const })),
        ...CLIENTS.map((id) => ({ id, program: 'client', params: null, role: 'client' as const })),
      ],
      workload: [],
      // Use the default log sizes, because this trial measures elections and not storage.
      storage: {},
    }),
    faultMs: endMs + AFTERWARDS * max,
    healMs: 0,
    faults: 'none',
    properties: {
      always: {
        linearizable,
        'acknowledged-survives': acknowledgedSurvives,
        'election-safety': electionSafety,
        'state-machine-safety': stateMachineSafety,
      },
    },
    gauge: () => new ConnectivityGauge(startMs, endMs),
  };
}

class ConnectivityGauge implements Gauge {
  private readonly leaders: number[] = [];
  private readonly electedMs: number[] = [];
  private readonly askedMs = new Map<string, number>();
  private readonly acknowledgedMs: number[] = [];
  private readonly recoveredMs: number[] = [];
  private reads = 0;

  constructor(
    private readonly startMs: number,
    private readonly endMs: number,
  ) {}

  observe({ observation, node, atUs }: Parameters<Gauge['observe']>[0]): void {
    const atMs = atUs / 1000;
    if (observation.type === 'raft-became-leader') {
      this.leaders.push(MEMBERS.indexOf(node));
      this.electedMs.push(atMs);
    } else if (observation.type === 'client-invoked') {
      this.askedMs.set(String(observation['id']), atMs);
    } else if (observation.type === 'client-completed') {
      const askedMs = this.askedMs.get(String(observation['id'])) ?? 0;
      if (observation['kind'] === 'count') this.reads++;
      else if (askedMs >= this.endMs) this.recoveredMs.push(atMs);
      else if (askedMs >= this.startMs && atMs < this.endMs) this.acknowledgedMs.push(atMs);
    }
  }

  end(): Readonly<Record<string, readonly number[]>> {
    const { leaders, startMs, endMs, reads } = this;
    const [firstMs] = this.acknowledgedMs;
    const [recoveredMs] = this.recoveredMs;
    const later = firstMs === undefined ? [] : this.electedMs.filter((atMs) => atMs > firstMs && atMs < endMs);
    return {
      leaders,
      downtimeMs: firstMs === undefined ? [] : [firstMs - startMs],
      laterElections: [later.length],
      gapsMs: [...this.acknowledgedMs, endMs].map((atMs, n, all) => atMs - (all[n - 1] ?? atMs)),
      recoveryMs: recoveredMs === undefined ? [] : [recoveredMs - endMs],
      reads: [reads],
    };
  }
}

function trialOf({ figures = {}, violations }: RunResult): ConnectivityTrial {
  return {
    downtimeMs: figures['downtimeMs']?.[0],
    laterElections: figures['laterElections']?.[0] ?? 0,
    longestGapMs: Math.max(0, ...(figures['gapsMs'] ?? [])),
    recoveryMs: figures['recoveryMs']?.[0],
    reads: figures['reads']?.[0] ?? 0,
    violations,
  };
}
