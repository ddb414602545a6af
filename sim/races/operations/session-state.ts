// Finds the state that a trial leaves on an open connection to a database: a setting, an advisory lock or a transaction. A pool
// gives that connection to the next request, with its state.
//
// The rule: a trial may leave only what `setup` or some serial run has left too. It does not matter on how many connections,
// because concurrent requests use more of them. So an application may set its tenant whenever it takes a connection, and never
// reset it. But a request that skips its `RESET ROLE` or its unlock only after a conflict is reported. An open transaction is
// always reported, because the next request would run inside it.
//
// An SQL server reports its settings and locks itself (`trials/session-reader.ts`). The statements only say who may have caused them.
import { firstOf, getOrInsert, groupBy, lastOf } from '../../../runtime/collections/lists.js';
import { REDIS_DATABASE, type Access, type SessionChange } from '../access/access.js';
import { leavesTransactionOpen } from '../access/conflicts.js';
import type { SessionValue } from '../changes/change-log.js';
import type { Polls, TrialRun } from './trials/trial.js';

interface Leftover extends SessionValue {
  /** The statement that has most likely caused it. */
  readonly access: Access;
}

/** A connection that closes sooner than this after its work was not kept for other requests. */
const KEPT_MS_MIN = 1_000;
const LOCK = 'advisory lock';
const TRANSACTION = 'open transaction';

export class SessionState {
  /** For each name: the values that `setup` and serial runs have left. */
  private readonly usual = new Map<string, Set<string>>();
  /** The names whose values differ between two runs of one serial order, as a request id does. */
  private readonly varying = new Set<string>();
  /** For each serial order: what its latest run has left. */
  private readonly latest = new Map<string, readonly Leftover[]>();

  constructor(private readonly polls: Polls) {}

  learn(run: TrialRun): void {
    const { trial, accesses, earlierAccesses = [] } = run;
    const leftovers = this.leftoversOf(accesses, run);
    for (const { name, value } of [...this.statesOf(earlierAccesses, run), ...leftovers])
      if (name !== TRANSACTION) getOrInsert(this.usual, name, () => new Set()).add(value);
    // A periodic job that happens to hold a lock says nothing about the order's own state.
    const own = leftovers.filter(({ access }) => !this.isLatePoll(access, run));
    const order = JSON.stringify(trial.operations);
    for (const [name, earlier] of groupBy(this.latest.get(order) ?? [], ({ name }) => name)) {
      const isNew = (one: Leftover): boolean => one.name === name && !earlier.some(({ value }) => value === one.value);
      if (own.some(isNew)) this.varying.add(name);
    }
    this.latest.set(order, own);
  }

  /** The names of the state that this run may have left on open connections, and that no serial run has. */
  unusualIn(run: TrialRun): readonly string[] {
    const isUnusual = ({ name, value, access }: Leftover): boolean => {
      // A periodic job may be running when the trial ends.
      if (this.isLatePoll(access, run)) return false;
      const closedUs = run.sessions?.find(({ id }) => id === access.session)?.ended?.atUs ?? Infinity;
      if (closedUs < Math.max(endUsOf(run), access.sent.atUs) + KEPT_MS_MIN * 1000) return false;
      return !this.varying.has(name) && this.usual.get(name)?.has(value) !== true;
    };
    const unusual = this.leftoversOf(run.accesses, run).filter(isUnusual);
    return [...new Set([...unusual.map(({ name }) => name), ...(run.sessionValues?.unread ?? [])])];
  }

  private leftoversOf(accesses: readonly Access[], run: TrialRun): readonly Leftover[] {
    const transactions = bySession(accesses).flatMap((ofSession) => {
      const last = lastOf(ofSession);
      const first = ofSession.find(({ id }) => id === last.transaction?.first) ?? last;
      return leavesTransactionOpen(last) ? [{ name: TRANSACTION, value: '', access: first }] : [];
    });
    return [...this.statesOf(accesses, run), ...transactions];
  }

  /** The settings and locks that these statements may have caused, and that their sessions still have. */
  private statesOf(accesses: readonly Access[], run: TrialRun): readonly Leftover[] {
    return bySession(accesses).flatMap((ofSession) => {
      const values = run.sessionValues?.byConnection.get(firstOf(ofSession).connection) ?? redisDatabaseOf(ofSession);
      return values.flatMap((value) => {
        const access = this.causeOf(value.name, ofSession, run);
        return access === undefined ? [] : { ...value, access };
      });
    });
  }

  /**
   * The last statement of a session that may have left this state. A periodic job gets the blame only if nothing else can, or if
   * it has just taken a lock or changed this very setting.
   */
  private causeOf(name: string, ofSession: readonly Access[], run: TrialRun): Access | undefined {
    const having = (isMatch: (change: SessionChange) => boolean): readonly Access[] =>
      ofSession.filter(({ sessionChanges }) => sessionChanges?.some(isMatch));
    const named = having((change) =>
      name === LOCK ? change.kind === 'lock' : change.kind === 'set' && change.name === name,
    );
    const last = named.at(-1);
    const unlock = name === LOCK ? having(({ kind }) => kind === 'unlock').at(-1) : undefined;
    if (last !== undefined && (unlock === undefined || unlock.offset < last.offset)) return last;
    const possible = [...having(({ kind }) => kind === 'unknown'), ...named];
    return possible.findLast((access) => !this.isLatePoll(access, run)) ?? possible.at(-1);
  }

  private isLatePoll({ shape, sent }: Access, run: TrialRun): boolean {
    return this.polls.has(shape) && sent.atUs > endUsOf(run);
  }
}

/** When the last operation returned. */
function endUsOf({ spans }: TrialRun): number {
  return Math.max(...spans.map(({ endMs }) => endMs * 1000));
}

function bySession(accesses: readonly Access[]): readonly (readonly Access[])[] {
  return [...groupBy(accesses, ({ session }) => session).values()];
}

/** The database that the last `SELECT` of a connection to Redis chose, unless it is the default. */
function redisDatabaseOf(ofSession: readonly Access[]): readonly SessionValue[] {
  const changes = ofSession.flatMap(({ sessionChanges = [], reply }) => (reply?.errorCode ? [] : sessionChanges));
  const value = changes.findLast(({ name }) => name === REDIS_DATABASE)?.value ?? '0';
  return Number(value) === 0 ? [] : [{ name: REDIS_DATABASE, value }];
}
