import type { Plain } from '../../runtime/schema/data.js';
import { validateEraLength } from './registers/freshness.js';
import { validateOptionNames } from '../../runtime/parsing/did-you-mean.js';

/**
 * Gossip options, as plain data. `gossipOptions` fills in the defaults, which are a faster version of memberlist's LAN
 * defaults.
 */
export type GossipOptions = {
  /** SWIM's protocol period T'. One member is probed per period. Should be at least three round trips. */
  readonly probeIntervalMs: number;
  /** How long to wait for the ack of a direct ping before probing indirectly. */
  readonly probeTimeoutMs: number;
  /** How many members are asked to probe indirectly (k in SWIM section 3.1). */
  readonly indirectProbes: number;
  /**
   * The largest factor by which an unhealthy member stretches its probe interval and timeout (S in Lifeguard). 1
   * disables local health awareness, as in plain SWIM.
   */
  readonly healthMax: number;
  /**
   * Enables Lifeguard's buddy system: messages to a suspected member carry the suspicion ahead of all other updates.
   */
  readonly buddySystem: boolean;
  readonly suspicionMultiplier: number;
  /**
   * The ratio of the maximum suspicion timeout to the minimum. If the ratio is 1, confirmations from other members do
   * not shorten the timeout, as in plain SWIM.
   */
  readonly suspicionMaxMultiplier: number;
  readonly retransmitMultiplier: number;
  /** How often queued updates are sent to `gossipFanout` random members, in addition to being piggybacked on pings. */
  readonly gossipIntervalMs: number;
  readonly gossipFanout: number;
  /** The maximum number of membership updates per message. */
  readonly rumoursPerMessage: number;
  /** How often the membership table is compared with a random member's (push/pull). */
  readonly membershipSyncIntervalMs: number;
  /**
   * A member that is considered dead is still pinged once in this many protocol periods, to detect that a partition has
   * healed.
   */
  readonly deadProbePeriods: number;
  /**
   * A dead or departed member is remembered for at least this long. Old gossip cannot bring the member back unless a
   * partition lasts longer than this. Configured seeds are never forgotten, so that the sides of a partition can find
   * each other again.
   */
  readonly tombstoneMs: number;
  /** The maximum number of members. Further members are rejected. */
  readonly membersMax: number;
  /** How often a replica runs anti-entropy with a random peer. */
  readonly registerSyncIntervalMs: number;
  /** The maximum number of registers per message. */
  readonly registersPerMessage: number;
  /**
   * The maximum number of registers, including tombstones. Transaction responses set `isFull` once three quarters of
   * this limit are used.
   */
  readonly registersMax: number;
  /**
   * A replica keeps the tombstone of a deleted register for at least this long. If a replica is unreachable for more
   * than three quarters of this time, it may resurrect deleted registers. The last quarter allows for network delay. If
   * a message may have taken longer, the receiver discards its registers and fetches them again. The value must be at
   * least eight times `registerSyncIntervalMs` and eight times the round-trip time.
   */
  readonly registerTombstoneMs: number;
  /**
   * For keys with these prefixes, all concurrently written values (siblings) are kept, and the reader merges them. Must
   * be the same on every member.
   */
  readonly siblingPrefixes: readonly string[];
  /** The maximum length of a key. */
  readonly keyLengthMax: number;
  /** The maximum size of a value. Each character of a string counts as two bytes. */
  readonly valueBytesMax: number;
  /** How many revisions of events are kept for watches that start in the past. */
  readonly historyRevisions: number;
  /**
   * When an election has no leader, candidates wait this long. Then the live candidate with the lowest node name takes
   * over.
   */
  readonly stabilisationMs: number;
};

export const DEFAULT_GOSSIP_OPTIONS: GossipOptions = Object.freeze({
  probeIntervalMs: 500,
  probeTimeoutMs: 200,
  indirectProbes: 3,
  healthMax: 8,
  buddySystem: true,
  suspicionMultiplier: 4,
  suspicionMaxMultiplier: 6,
  retransmitMultiplier: 4,
  gossipIntervalMs: 100,
  gossipFanout: 3,
  rumoursPerMessage: 8,
  membershipSyncIntervalMs: 5000,
  deadProbePeriods: 4,
  tombstoneMs: 86_400_000,
  membersMax: 1000,
  registerSyncIntervalMs: 1000,
  registersPerMessage: 64,
  registersMax: 200_000,
  registerTombstoneMs: 86_400_000,
  siblingPrefixes: Object.freeze([]) as readonly string[],
  keyLengthMax: 512,
  valueBytesMax: 65_536,
  historyRevisions: 1000,
  stabilisationMs: 1000,
});

const OPTION_MAX = 1_000_000_000;

function validateOption(name: keyof GossipOptions, value: unknown): string | undefined {
  if (name === 'siblingPrefixes') return arePrefixes(value) ? undefined : PREFIXES;
  if (typeof DEFAULT_GOSSIP_OPTIONS[name] === 'boolean')
    return typeof value === 'boolean' ? undefined : 'true or false';
  const isFit = Number.isSafeInteger(value) && (value as number) >= 1 && (value as number) <= OPTION_MAX;
  return isFit ? undefined : `a whole number from 1 to ${OPTION_MAX}`;
}

const PREFIXES = 'up to 64 prefixes of 1 to 128 characters that do not start with !';

function arePrefixes(value: unknown): boolean {
  const isPrefix = (prefix: unknown): boolean =>
    typeof prefix === 'string' && prefix.length >= 1 && prefix.length <= 128 && !prefix.startsWith('!');
  return Array.isArray(value) && value.length <= 64 && value.every(isPrefix);
}

/**
 * Validates the options and fills in the defaults. Throws an Error that names the invalid option and its allowed
 * values.
 */
export function gossipOptions(given: Plain): GossipOptions {
  if (given === null) return DEFAULT_GOSSIP_OPTIONS;
  if (typeof given !== 'object' || Array.isArray(given) || given instanceof Uint8Array) {
    throw new Error('gossip options: expected an object, for example { probeIntervalMs: 500 }');
  }
  const unknown = validateOptionNames(given, Object.keys(DEFAULT_GOSSIP_OPTIONS));
  if (unknown !== undefined) throw new Error(`gossip option ${unknown}`);
  for (const [name, value] of Object.entries(given)) {
    const problem = validateOption(name as keyof GossipOptions, value);
    if (problem !== undefined) throw new Error(`gossip option ${name}: expected ${problem}`);
  }
  const options: GossipOptions = { ...DEFAULT_GOSSIP_OPTIONS, ...(given as Partial<GossipOptions>) };
  if (options.probeTimeoutMs >= options.probeIntervalMs) {
    throw new Error(
      'gossip option probeTimeoutMs: must be less than probeIntervalMs, to leave time for indirect probes',
    );
  }
  const eraProblem = validateEraLength(options);
  if (eraProblem !== undefined) throw new Error(`gossip option registerTombstoneMs: ${eraProblem}`);
  return options;
}
