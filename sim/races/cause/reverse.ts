// Builds the experiments of `race-search.ts`. To reverse "A's SELECT ran before B's UPDATE", it repeats the run with one more
// fault, which holds the SELECT on the wire until the UPDATE has its reply.
//
// A hold ends at a *trigger* (`until`), such as "the 2nd reply to `UPDATE items`", or else after `forMs`. A new hold shifts
// the later messages, so triggers must be renumbered (`replyTrigger`), and the plan's other holds adjusted (`withHold`).
import { isBefore, type Access, type Work } from '../access/access.js';
import { holdMessage, slowStatement } from '../../faults/kinds/database.js';
import { holdFault, type HoldParams, type Message } from '../ordering/messages.js';
import type { FaultPlan, PlannedFault } from '../../faults/plan.js';
import { firstOf } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';
import { inOrder, type Pair } from './order.js';
import type { Trial, Trials } from './trials.js';

/** A message that can be held, and when it was read. */
interface Delivery {
  readonly message: Message;
  readonly readUs: number;
}

/** If the failing run never reached the awaited commit, a hold allows time for this many further statements. */
const UNREACHED_STATEMENTS = 20;

/** Repeats a run with the first access of a pair delayed. Returns the new run only if the pair really was reversed in it. */
export function reverse(trials: Trials, trial: Trial, pair: Pair): Trial | undefined {
  const sees = trial.order.sees(pair);
  if (sees === undefined) return undefined;
  const [earlier, later] = inOrder({ ...pair, sees });
  const first = trial.order.leaderOf(trial.order.get(earlier));
  for (const delivery of deliveriesBefore(trial, first, later.work)) {
    for (const hold of holdsUntil(trials, trial, delivery, [first, later])) {
      const next = trials.run(withHold(trial, hold, delivery));
      if (next === undefined || next.order.reverses({ ...pair, sees })) return next;
      const held = next.faults.get(hold.name);
      // The pair was not reversed. If the hold ended early, its trigger fired too soon, so try the hold with a fixed length.
      // Otherwise, try holding another message.
      const plannedUs = required(hold.forMs, 'the length of a hold') * 1000;
      if (held === undefined || held.endUs - held.startUs >= plannedUs) break;
    }
  }
  return undefined;
}

/** The control for `reverse`. It delays only the reply, so the application waits as long, but the pair keeps its order. */
export function delayReply(trials: Trials, trial: Trial, pair: Pair): Trial | undefined {
  const [earlier, later] = inOrder(pair);
  const first = trial.order.leaderOf(trial.order.get(earlier));
  const delivery = replyTo(trial, first);
  if (delivery === undefined) return undefined;
  // In `reverse`, the held statement still has to travel after its hold. The reply's hold lasts a little longer to make up for
  // that.
  const lingerMs = Math.ceil(trials.settleMs / 4);
  const holds = holdsUntil(trials, trial, delivery, [first, later], lingerMs);
  return trials.run(withHold(trial, firstOf(holds), delivery));
}

/**
 * Returns the faults that can hold a message until the `later` access has run, best first. One ends at the reply to that
 * access, and one after a fixed time.
 * @param lingerMs How long the first kind of hold goes on after that reply.
 */
function holdsUntil(
  trials: Trials,
  trial: Trial,
  delivery: Delivery,
  [first, later]: readonly [Access, Access],
  lingerMs?: number,
): readonly PlannedFault[] {
  const { message } = delivery;
  // `later` may come from another run, so this run may not have it.
  const awaited = trial.order.find(later);
  const ofLaterWork = trial.order.accessesOf(later.work);
  const settleUs = trials.settleMs * 1000;
  const doneUs = awaited?.reply?.sent.atUs ?? trial.endUs + UNREACHED_STATEMENTS * settleUs;
  const between = ofLaterWork.filter(({ sent }) => sent.atUs > message.atUs && sent.atUs < doneUs);
  // The rerun draws new latencies, so the hold needs a margin. It allows two round trips, in case a pool opens a connection.
  // The statements in between add a random delay, which grows with the square root of their number.
  const marginUs = (2 + Math.sqrt(between.length)) * settleUs;
  const forMs = Math.ceil((Math.max(0, doneUs - message.atUs) + marginUs) / 1000);
  // A hold normally lets the next waiting request start. If the other work has already started, that would only let a third
  // request interfere, so `aloneMs` keeps all waiting requests back during the hold.
  const hasStarted = firstOf(ofLaterWork).work.started.atUs <= message.atUs;
  const byClock: HoldParams = hasStarted ? { aloneMs: forMs } : {};
  const until = awaited && replyTrigger(trial, awaited, first.work, delivery);
  const byReply = until && { ...byClock, until, ...(lingerMs !== undefined && { lingerMs }) };
  const choices = byReply ? [byReply, byClock] : [byClock];
  return choices.map((params) => holdFault(`experiment-${trials.all.length}`, message, forMs, params));
}

function replyTo(trial: Trial, { connection, reply }: Access): Delivery | undefined {
  const message = reply && lastMessage(trial, 'socket:response', connection, reply.sent.atUs);
  return message && { message, readUs: reply.received?.atUs ?? trial.endUs };
}

/** The message that started a request. */
export function requestOf(trial: Trial, { connection, started }: Work): Message | undefined {
  return connection === undefined ? undefined : lastMessage(trial, 'socket:request', connection, started.atUs);
}

function isHold({ fault }: PlannedFault): boolean {
  return fault === holdMessage.name || fault === slowStatement.name;
}

function lastMessage({ messages }: Trial, type: string, connection: string, untilUs: number): Message | undefined {
  return messages.findLast((one) => one.connection === connection && one.type === type && one.atUs <= untilUs);
}

/**
 * The messages that can be held to delay an access, best first. Usually that is the access's own message. But if `other` later
 * uses the same connection, that hold would stop `other` too. The message that woke the access's work is then a second choice.
 */
function deliveriesBefore(trial: Trial, access: Access, other: Work): readonly Delivery[] {
  const { work, connection, sent, started = sent, database } = access;
  const own = { message: lastMessage(trial, 'socket:request', connection, sent.atUs), readUs: started.atUs };
  const ofOther = trial.order.accessesOf(other);
  const isShared = ofOther.some((one) => one.connection === connection && one.offset > access.offset);
  const previous = trial.order
    .accessesOf(work)
    .findLast((one) => one.connection !== connection && isBefore(one.reply?.received, sent));
  // The work was woken by its last reply on another connection, or else by the request that started it.
  const waking = previous ? replyTo(trial, previous) : { message: requestOf(trial, work), readUs: work.started.atUs };
  // Redis clients pipeline, while SQL clients usually take another connection from their pool.
  const ifShared = trial.order.isRedis(database) ? [waking, own] : [own, waking];
  const choices = isShared ? ifShared : [own];
  return choices.filter((choice): choice is Delivery => choice?.message !== undefined);
}

/**
 * A trigger for the reply to an access. A trigger counts a node's messages of one subject. If the reply was the 2nd to
 * `UPDATE items`, and the 1st went to the work that is now delayed, it will be the 1st in the new run.
 */
function replyTrigger(trial: Trial, access: Access, delayed: Work, { readUs }: Delivery): HoldParams['until'] {
  const awaited = replyTo(trial, access)?.message;
  if (awaited === undefined) return undefined;
  const postponed = trial.order.accessesOf(delayed).filter(({ started }) => started && started.atUs >= readUs);
  const repliesTo = ({ connection, started, reply }: Access, message: Message): boolean => {
    if (connection !== message.connection || started === undefined) return false;
    return started.atUs <= message.atUs && (reply === undefined || message.atUs <= reply.sent.atUs);
  };
  const { node, subject, occurrence } = awaited.at;
  // The earlier replies of the same subject that will now come after the awaited one.
  const overtaken = trial.messages
    .filter(({ at }) => at.node === node && at.subject === subject && at.occurrence < occurrence)
    .filter((message) => postponed.some((one) => repliesTo(one, message)));
  return { ...awaited.at, occurrence: occurrence - overtaken.length };
}

/**
 * Adds a hold to a run's plan, and adjusts the plan's other holds. One that starts later is dropped, because it would now hit
 * another message. One that overlaps gets a fixed length, because its trigger may depend on the work that is now delayed.
 */
function withHold({ plan, faults }: Trial, hold: PlannedFault, { message, readUs }: Delivery): FaultPlan {
  const kept = plan.faults.flatMap((fault) => {
    if (!isHold(fault)) return fault;
    const active = faults.get(fault.name);
    if (active === undefined || active.startUs > readUs) return [];
    if (active.endUs <= message.atUs || fault.fault !== holdMessage.name) return fault;
    const { aloneMs } = fault.params as HoldParams;
    const forMs = Math.max(1, Math.round((active.endUs - active.startUs) / 1000));
    return { ...fault, forMs, params: aloneMs === undefined ? {} : { aloneMs } };
  });
  return { ...plan, faults: [...kept, hold] };
}
