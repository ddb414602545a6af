// Finds a deadlock, a lock that is never released or an exhausted pool, and says who waits for whom. A wait shows in the failing
// run itself, so it needs no experiment. It is the cause if every failing run has such a wait, and no passing run has this one.
import { ERROR_CODES, isBefore, isDeadlock, type Access, type Work } from '../access/access.js';
import { conflicts, leavesTransactionOpen, locksOf } from '../access/conflicts.js';
import type { Cause } from '../access/cause.js';
import type { Order } from './order.js';
import { durationText, type Table } from './table.js';
import { violationOf, type Trial, type Trials } from './trials.js';

interface Wait {
  /** The same for the same wait in another run. */
  readonly id: string;
  readonly waiter: Work;
  readonly kind: Extract<Cause['kind'], 'deadlock' | 'lock' | 'pool'>;
  describe(table: Table): string;
}

/** A shorter wait may just have been cut off by the end of the run. */
const STUCK_US = 900_000;
const MENTIONS_MAX = 3;

/** Finds a wait that explains the failure. Not every endless wait does: a standby rightly waits for the leader's lock for ever. */
export function findWait(trials: Trials): Wait | undefined {
  const passing = trials.which('passes').map(waitsOf);
  const failing = trials.which('fails').map(waitsOf);
  const { setup } = trials.runCase;
  // Without a passing run to compare with, a wait counts only if it is a deadlock, or if the test waits for that work.
  // That is so for a request or a job, and for a client's background work if the run failed for lack of progress.
  const isAwaited = ({ kind, node }: Work): boolean =>
    kind !== 'background' ||
    (violationOf(trials.original).kind === 'eventually' &&
      setup.nodes.some(({ id, role }) => id === node && role === 'client'));
  return waitsOf(trials.original).find(
    ({ id, kind, waiter }) =>
      !passing.flat().some((wait) => wait.id === id) &&
      failing.every((waits) => waits.some((wait) => wait.kind === kind)) &&
      (passing.length > 0 || kind === 'deadlock' || isAwaited(waiter)),
  );
}

/** The waits that never ended, or that ended in an error without a successful retry. */
function waitsOf(trial: Trial): readonly Wait[] {
  const { order, endUs } = trial;
  const waiting = order.log.accesses.filter((access) => access.wait !== undefined && !isRetried(order, access));
  const deadlocks = waiting
    .filter(({ reply }) => isDeadlock(reply))
    .reverse()
    .map((victim): Wait => ({
      id: `deadlock ${victim.shape}`,
      kind: 'deadlock',
      waiter: victim.work,
      describe: (table) =>
        `Deadlock: ${describeChain(order, victim, table)}. ${victim.reply?.errorCode === ERROR_CODES.deadlock[0] ? 'PostgreSQL' : 'MySQL'} aborted ${table.nameOf(victim.work)}.`,
    }));
  const locks = waiting
    .filter(({ reply, sent, session }) => {
      const untilUs = order.log.sessions.find(({ id }) => id === session)?.ended?.atUs ?? endUs;
      return reply?.received === undefined
        ? untilUs - sent.atUs >= STUCK_US
        : ERROR_CODES.timeout.includes(reply.errorCode);
    })
    .map((stuck): Wait => ({
      id: `lock ${stuck.work.kind} ${stuck.shape}`,
      kind: 'lock',
      waiter: stuck.work,
      describe: (table) => `Lock wait: ${describeChain(order, stuck, table)}.`,
    }));
  return [...deadlocks, findPoolWait(trial), ...locks].filter((wait) => wait !== undefined);
}

/** Whether the work later sent the same kind of statement with success. */
export function isRetried(order: Order, { work, shape, sent }: Access): boolean {
  return order
    .accessesOf(work)
    .some((later) => later.sent.order > sent.order && later.shape === shape && later.reply && !later.reply.errorCode);
}

/**
 * Follows the holders of locks, until one is not waiting or the chain closes. For example `A's UPDATE waits for a lock that B
 * holds, and B's UPDATE waits for a lock that A holds`.
 */
function describeChain(order: Order, start: Access, table: Table): string {
  const waitEnd = start.reply?.sent;
  const past = order.log.accesses.filter(({ started }) => isBefore(started, waitEnd));
  const parts: string[] = [];
  for (let waiter = start; parts.length < MENTIONS_MAX;) {
    const name = table.mention(waiter);
    // `last` is what the holder's session was doing during the wait, and `locker` is its statement that took the lock.
    const ofHolder = past.filter(({ session }) => session === waiter.wait?.holder);
    const last = ofHolder.at(-1);
    if (last === undefined) return [...parts, `${name} waits for a lock`].join(', and ');
    const isLocking = (one: Access): boolean => conflicts(waiter, locksOf(one));
    const locker = order.bodyOf(last).find(isLocking) ?? ofHolder.findLast(isLocking) ?? last;
    const holder = table.nameOf(locker.work);
    const isOwn = locker.work.id === waiter.work.id;
    parts.push(`${name} waits for a lock that ${holder}${isOwn ? ' itself holds on another connection' : ' holds'}`);
    table.mark(locker);
    // The chain is back at its first statement, which is a deadlock.
    if (last === start) break;
    const hasFinished = last.reply !== undefined && (waitEnd === undefined || last.reply.sent.atUs < waitEnd.atUs);
    if (last.wait === undefined || hasFinished) {
      if (isBefore(locker.work.ended, waitEnd)) parts.push(`${holder} has responded without releasing it`);
      break;
    }
    waiter = last;
  }
  return parts.join(', and ');
}

/** Finds the works that are stuck waiting for a pool's connection. The description says who used each connection last. */
function findPoolWait({ order, endUs }: Trial): Wait | undefined {
  const { works, sessions, accesses } = order.log;
  const waiters = works.filter(({ waitsForPool }) => waitsForPool && endUs - waitsForPool.since.atUs >= STUCK_US);
  const [first] = waiters;
  if (first?.waitsForPool === undefined) return undefined;
  // Describe the node's SQL connections at the time when the first waiter became stuck.
  const atUs = first.waitsForPool.since.atUs + STUCK_US;
  // The last statement on each of those connections.
  const lastUses = sessions
    .filter(({ ended }) => ended === undefined || ended.atUs > atUs)
    .flatMap(({ id }) => accesses.findLast(({ session, sent }) => session === id && sent.atUs < atUs) ?? [])
    .filter(({ work, database }) => work.node === first.node && !order.isRedis(database));
  const describe = (table: Table): string => {
    const names = waiters.slice(0, MENTIONS_MAX).map((work) => {
      const place = work.waitsForPool?.caller?.place;
      return `${table.nameOf(work)}${place === undefined ? '' : ` (${place})`}`;
    });
    const uses = lastUses.slice(0, MENTIONS_MAX).map((last) => {
      const { work, reply, wait } = last;
      table.mark(last);
      const name = table.nameOf(work);
      if (reply === undefined) return wait ? describeChain(order, last, table) : `${name} is running a statement`;
      let state = '';
      if (waiters.some(({ id }) => id === work.id)) state = ' and waits for another';
      else if (work.ended && work.ended.atUs < atUs) state = ' and has already responded';
      return `${name} ${leavesTransactionOpen(last) ? 'holds one in an open transaction' : 'was the last to use one'}${state}`;
    });
    const open = `${first.node} has ${lastUses.length} open${uses.length === 0 ? '' : `: ${uses.join('; ')}`}`;
    return `Pool exhausted: ${names.join(' and ')} ${names.length === 1 ? 'waits' : 'wait'} for a connection. ${open}.`;
  };
  return { id: 'pool', kind: 'pool', waiter: waiters.find(({ kind }) => kind !== 'background') ?? first, describe };
}

/**
 * Describes the transactions that stayed open without a statement for a long time. Only `pg` and mysql2 report the waiters of a pool,
 * so these are the only sign that another library's pool is exhausted.
 */
export function describeIdleTransactions({ order, endUs }: Trial, table: Table): readonly string[] {
  const { accesses, sessions } = order.log;
  /** When each session was next used. The loop goes backwards, so it starts with the session's end. */
  const nextUs = new Map(sessions.map(({ id, ended }) => [id, ended?.atUs ?? endUs]));
  const idle: { readonly access: Access; readonly idleUs: number }[] = [];
  for (const access of accesses.toReversed()) {
    const { session, reply, sent } = access;
    const idleUs = reply?.received ? (nextUs.get(session) ?? endUs) - reply.received.atUs : 0;
    if (leavesTransactionOpen(access) && idleUs >= STUCK_US) idle.push({ access, idleUs });
    nextUs.set(session, sent.atUs);
  }
  const latest = idle[0]?.access;
  if (latest === undefined) return [];
  const notes: string[] = [];
  for (const { access, idleUs } of idle.toReversed().slice(0, MENTIONS_MAX))
    notes.push(`After ${table.mention(access)}, its transaction stayed open and idle for ${durationText(idleUs)}.`);
  const { database } = latest;
  const { node } = latest.work;
  const idleSessions = new Set(idle.map(({ access }) => access.session));
  const ofPool = accesses.filter((one) => one.work.node === node && one.database === database);
  if (ofPool.every(({ session }) => idleSessions.has(session)))
    notes.push(
      `${node} opened no other connection to ${database}. If its pool is full, every further statement waits for these.`,
    );
  return notes;
}
