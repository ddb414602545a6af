import type { Random } from '../../../runtime/ports.js';
import { randomStream } from '../../../runtime/random.js';
import { pickOne } from '../draws.js';
import type { DrawContext } from '../fault-entry.js';
import type { PlannedFault } from '../plan.js';
import type { PlacedActivity } from './activity.js';

/** Each seed picks the chance of a delay at the first occurrence of a statement. */
const PERCENTS = Object.freeze([0, 5, 25, 50, 90]);
const SCALES_MS = Object.freeze([20, 200, 1_000, 2_000]);
const DELAYS_MAX = 8;
/** After this many occurrences, a statement is taken for a poll. */
const OCCURRENCES_MAX = 20;
/** Delaying these only makes a session start later. */
const PREAMBLE = /^(BEGIN|START|SET$|SHOW|INFO|CLIENT|HELLO|AUTH|PING|QUIT|PREPARE$)/;
/** Most races need another session to get between a read and the write that depends on it. */
const READ = /^(SELECT|[HM]?GET)/;
const READ_FACTOR = 0.3;

/** Picks the statements at which one session waits while the others go on, so that their transactions interleave. */
export class StatementAimer {
  private readonly random: Random;
  private readonly percent: number;
  private readonly counts = new Map<string, number>();
  private readonly startsUs: number[] = [];

  constructor(
    private readonly context: DrawContext,
    seed: number,
  ) {
    this.random = randomStream(`${seed}/aim/statements`);
    this.percent = pickOne(this.random, PERCENTS);
  }

  /** Counts an activity, and returns the delay to start now, if any. It lasts at most `leftMs`. */
  aimAt(
    activity: PlacedActivity,
    leftMs: number,
  ): Required<Pick<PlannedFault, 'at' | 'target' | 'forMs' | 'params'>> | undefined {
    const { type, subject, statement, peer, nodeIndex, atUs } = activity;
    const { random, context, startsUs } = this;
    if (type !== 'socket:request') return undefined;
    const key = `${nodeIndex} ${subject}`;
    const occurrence = (this.counts.get(key) ?? 0) + 1;
    this.counts.set(key, occurrence);
    if (statement === undefined || peer === undefined || PREAMBLE.test(statement)) return undefined;
    if (leftMs < 1 || occurrence > OCCURRENCES_MAX || startsUs.length === DELAYS_MAX) return undefined;
    // The statements of start-up must not use up the budget.
    const crowding = 1 + startsUs.filter((startUs) => startUs > atUs - context.faultMs * 1000).length;
    const percent = (this.percent * (READ.test(statement) ? READ_FACTOR : 1) * 2) / (occurrence + 1) / crowding;
    if (random.between(0, 9_999) >= percent * 100) return undefined;
    startsUs.push(atUs);
    const client = context.nodes[nodeIndex]!.id;
    const scaleMs = pickOne(random, SCALES_MS);
    return {
      at: { on: type, subject, occurrence, node: client },
      target: { kind: 'node', node: peer },
      forMs: Math.min(Math.floor(leftMs), random.between(scaleMs / 4, scaleMs)),
      params: { statement, client, ...(random.between(0, 2) === 0 && { untilRepeated: true }) },
    };
  }
}
