// Finds the state that a trial leaves on an open connection to a database: a setting, an advisory lock or a transaction. A pool
// gives that connection to the next request, with its state.
//
// The rule: a trial may leave only what `setup` or some serial run has left too. It does not matter on how many connections,
// because concurrent requests use more of them. So an application may set its tenant whenever it takes a connection, and never
// reset it. But a request that skips its `RESET ROLE` or its unlock only after a conflict is reported.
import { getOrInsert, groupBy, lastOf } from '../../../runtime/collections/lists.js';
import type { Access, SessionChange } from '../access/access.js';
import { leavesTransactionOpen } from '../access/conflicts.js';
import type { Polls, TrialRun } from './trials/trial.js';

interface Leftover {
  /** For example `SET role`, `SELECT` or `advisory lock`. */
  readonly name: string;
  readonly value: string;
  /** The statement that caused it. */
  readonly access: Access;
}

/** A connection that closes sooner than this after its work was not kept for other requests. */
const KEPT_MS_MIN = 1_000;
const LOCK = 'advisory lock';

export class SessionState {
  /** For each name: the values that `setup` and serial runs have left. */
  private readonly usual = new Map<string, Set<string>>();
  /** The names whose values differ between two runs of one serial order, as a request id does. */
  private readonly varying = new Set<string>();
  /** For each serial order: what its latest run has left. */
  private readonly latest = new Map<string, readonly Leftover[]>();

  constructor(private readonly polls: Polls) {}

  learn({ trial, accesses, earlierAccesses = [] }: TrialRun): void {
    const leftovers = leftoversOf(accesses);
    for (const { name, value } of [...statesOf(earlierAccesses), ...leftovers])
      getOrInsert(this.usual, name, () => new Set()).add(value);
    const order = JSON.stringify(trial.operations);
    for (const [name, earlier] of groupBy(this.latest.get(order) ?? [], ({ name }) => name)) {
      const isNew = (one: Leftover): boolean => one.name === name && !earlier.some(({ value }) => value === one.value);
      if (leftovers.some(isNew)) this.varying.add(name);
    }
    this.latest.set(order, leftovers);
  }

  /** The names of the state that this run has left on open connections, and that no serial run has. */
  unusualIn({ accesses, sessions = [], spans }: TrialRun): readonly string[] {
    const endUs = Math.max(...spans.map(({ endMs }) => endMs * 1000));
    const isUnusual = ({ name, value, access: { session, shape, sent } }: Leftover): boolean => {
      // A periodic job may be running when the trial ends.
      if (this.polls.has(shape) && sent.atUs > endUs) return false;
      const closedUs = sessions.find(({ id }) => id === session)?.ended?.atUs ?? Infinity;
      if (closedUs < Math.max(endUs, sent.atUs) + KEPT_MS_MIN * 1000) return false;
      return !this.varying.has(name) && this.usual.get(name)?.has(value) !== true;
    };
    const unusual = leftoversOf(accesses).filter(isUnusual);
    return [...new Set(unusual.map(({ name }) => name))];
  }
}

function leftoversOf(accesses: readonly Access[]): readonly Leftover[] {
  const transactions = [...groupBy(accesses, ({ session }) => session).values()].flatMap((ofSession) => {
    const last = lastOf(ofSession);
    const first = ofSession.find(({ id }) => id === last.transaction?.first) ?? last;
    return leavesTransactionOpen(last) ? [{ name: 'open transaction', value: '', access: first }] : [];
  });
  return [...statesOf(accesses), ...transactions];
}

/** The settings and locks that all sessions have after these statements. */
function statesOf(accesses: readonly Access[]): readonly Leftover[] {
  const states = new Map<string, readonly Leftover[]>();
  for (const access of accesses)
    for (const change of access.sessionChanges ?? [])
      states.set(access.session, changed(states.get(access.session) ?? [], change, access));
  return [...states.values()].flat();
}

function changed(state: readonly Leftover[], change: SessionChange, access: Access): readonly Leftover[] {
  const { kind, name = '', value = '' } = change;
  const isLock = (one: Leftover): boolean => one.name === LOCK;
  if (kind === 'lock') return [...state, { name: LOCK, value, access }];
  if (kind === 'unlock') {
    // A session can hold one lock several times.
    const released = state.find((one) => isLock(one) && one.value === value);
    return state.filter((one) => (value === '' ? !isLock(one) : one !== released));
  }
  // A rollback takes back a setting, but not a lock.
  if (access.transaction?.outcome === 'rolled-back') return state;
  const others = state.filter((one) => (name === '' ? isLock(one) : one.name !== name));
  return kind === 'set' ? [...others, { name, value, access }] : others;
}
