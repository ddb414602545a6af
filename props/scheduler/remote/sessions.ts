import { isIn } from '../../../scheduler/model/index.js';
import type { Lookout, Monitor, Properties, Setup, Shared } from '../../../sim/index.js';
import { collecting, firstViolation, watching } from '../../watching.js';
import { CLOCK_SLACK_MS, RunLog, type LoggedRun } from '../run-log.js';
import { ofEachWork } from '../workers/real-work.js';
import { offerOf } from '../workloads/tasks/routed-tasks.js';

/** Each epoch of a session is held once, and a later resume has a higher epoch. */
function sessionsResumeOnce(): Monitor {
  const holders: { session: string; epoch: number; revision: number; node: string }[] = [];
  return watching(['session-opened', 'session-resumed'], ({ session, epoch, revision }, { node }) => {
    const rival = holders.find(
      (other) =>
        other.session === session && (other.epoch === epoch || other.epoch < epoch !== other.revision < revision),
    );
    holders.push({ session, epoch, revision, node });
    return (
      rival &&
      `${session} went to ${rival.node} with epoch ${rival.epoch} at revision ${rival.revision}, and to ${node} with epoch ${epoch} at revision ${revision}`
    );
  });
}

/** A member stores no result or progress for a session after the session was resumed. */
function sessionWritesAreFenced(): Monitor {
  const fences: { session: string; epoch: number; revision: number }[] = [];
  const writes: { executionId: string; worker?: string; epoch?: number; revision: number }[] = [];
  return {
    ...collecting(['session-resumed', 'attempt-reported', 'progress-stored'], (fact) => {
      if (fact.type === 'attempt-reported' || fact.type === 'progress-stored') writes.push(fact);
      else fences.push(fact);
    }),
    end() {
      for (const { executionId, worker, epoch = 0, revision } of writes) {
        const fence = fences.find((one) => one.session === worker && one.epoch > epoch && one.revision < revision);
        if (fence === undefined) continue;
        return `${worker} wrote to ${executionId} with epoch ${epoch} at revision ${revision}, but was resumed with epoch ${fence.epoch} at revision ${fence.revision}`;
      }
      return undefined;
    },
  };
}

/** The store accepts no result after the session's lease has ended. Only the dispatcher or a cancellation ends the attempt. */
function reportsNeedTheLease(_setup: Setup, shared: Shared): Monitor {
  const log = shared.the(RunLog);
  const ended = new Map<string, number>();
  const snoozeRevisions = new Map<number, number>();
  const check = ({ executionId, states }: LoggedRun): string | undefined =>
    firstViolation(states.entries(), ([at, { session = '', attempt, token }]) => {
      const next = states[at + 1];
      const isReport = next?.attempt === attempt && next.outcome !== 'lost' && next.outcome !== 'cancelled';
      if (!isReport && !snoozeRevisions.has(token)) return undefined;
      // If the auditors missed a snooze, `next` may come from another worker that restarted the same attempt.
      const revision = Math.min(next?.revision ?? Infinity, snoozeRevisions.get(token) ?? Infinity);
      if (revision <= (ended.get(session) ?? Infinity)) return undefined;
      return `${session} reported ${executionId} at revision ${revision}, but its lease had ended by revision ${ended.get(session)}`;
    });
  return {
    ...collecting(['session-deleted', 'attempt-snoozed'], (fact) => {
      if (fact.type === 'attempt-snoozed') snoozeRevisions.set(fact.token, fact.revision);
      else ended.set(fact.session, Math.min(fact.revision, ended.get(fact.session) ?? Infinity));
    }),
    end: () => firstViolation(log.all(), check),
  };
}

/** A session lasts at least as long as its worker relies on it, whether or not an attempt is running. */
function leasesLastAsConfirmed(): Monitor {
  const [untilMs, endedMs] = [new Map<string, number>(), new Map<string, number>()];
  return watching(['lease-confirmed', 'lease-confirmed-by-resume', 'session-deleted'], (fact, { atUs }) => {
    const { session } = fact;
    if (fact.type === 'session-deleted') endedMs.set(session, endedMs.get(session) ?? atUs / 1000);
    else untilMs.set(session, fact.leftMs > 0 ? atUs / 1000 + fact.leftMs : 0);
    const earlyMs = Math.round((untilMs.get(session) ?? 0) - (endedMs.get(session) ?? Infinity));
    return earlyMs > CLOCK_SLACK_MS ? `${session} ended ${earlyMs} ms before its worker's lease did` : undefined;
  });
}

/** A worker whose token is limited to a namespace runs only that namespace's tasks. */
function sessionsKeepToTheirNamespace(setup: Setup): Monitor {
  return watching(['work-started'], ({ input: { executionId } }, { node }) => {
    const { namespace } = offerOf(setup, node);
    return isIn(namespace, executionId) ? undefined : `${node} is limited to ${namespace}, but ran ${executionId}`;
  });
}

/** If only members crash, every remote attempt runs to its end, and no attempt is lost. */
export const attemptsSurviveTheirMember = ofEachWork(({ input, result, endedMs }, { states }) => {
  if (states.some(({ attempt, outcome }) => attempt === input.attempt && outcome === 'lost')) return 'was lost';
  return result === undefined && endedMs < Infinity ? 'was stopped before it had finished' : undefined;
});

function attemptOutlivedItsEpoch(): Lookout {
  const epochs = new Map<number, number | undefined>();
  return watching(['attempt-started', 'attempt-reported'], ({ type, token, epoch }) => {
    if (type === 'attempt-started') epochs.set(token, epoch);
    return epochs.has(token) && epochs.get(token) !== epoch;
  });
}

export function withSessionProperties({ always, eventually }: Properties): Properties {
  return {
    always: {
      ...always,
      'sessions-resume-once': sessionsResumeOnce,
      'session-writes-are-fenced': sessionWritesAreFenced,
      'leases-last-as-confirmed': leasesLastAsConfirmed,
      'reports-need-the-lease': reportsNeedTheLease,
      'sessions-keep-to-their-namespace': sessionsKeepToTheirNamespace,
    },
    eventually,
    sometimes: { 'attempt-outlived-its-epoch': attemptOutlivedItsEpoch },
  };
}
