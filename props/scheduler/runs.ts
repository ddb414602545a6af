import type { Monitor } from '../../sim/properties/property.js';
import type { Setup } from '../../sim/setup.js';
import { isTerminal, mayFollow, type ExecutionChanged, type TaskDefinition } from '../../scheduler/index.js';
import { collecting, watching } from '../watching.js';
import { getOrInsert } from '../../runtime/collections/lists.js';
import { tasksOf } from './workloads/workload.js';

/**
 * Checks that runs make only legal state transitions. Every node reports the store's changes with its own delay, so
 * each run's states are sorted by store revision before neighbours are compared. Some states may never be reported.
 * Such a gap is recognised by `version`, the number of writes to the run's record.
 */
export function transitionsLegal(): Monitor {
  const histories = new Map<string, ExecutionChanged[]>();
  return watching(['execution-changed'], (changed) => {
    const fact = countingSnoozes(changed);
    if (isKeyAlone(fact)) return undefined;
    const history = getOrInsert(histories, fact.executionId, () => []);
    const at = history.findLastIndex(({ revision }) => revision <= fact.revision);
    const same = history[at];
    if (same?.revision === fact.revision) return findDifference(same, fact);
    history.splice(at + 1, 0, fact);
    return findIllegalStep(same, fact) ?? findIllegalStep(fact, history[at + 2]);
  });
}

/**
 * A snoozed attempt (one that asks to run again later) restarts with the same attempt number. This function adds the
 * snooze count to that number, which makes it unique.
 */
function countingSnoozes<Fact extends { readonly attempt: number; readonly snoozes?: number }>(fact: Fact): Fact {
  return fact.snoozes === undefined ? fact : { ...fact, attempt: fact.attempt + fact.snoozes };
}

/**
 * True if the record is only a stub that remembers the dedupe key of a deleted run. Stubs have `notBeforeMs` 0, and are
 * not states of the run.
 */
function isKeyAlone({ notBeforeMs }: ExecutionChanged): boolean {
  return notBeforeMs === 0;
}

/** Two observers of the same revision must see the same state. */
function findDifference(first: ExecutionChanged, second: ExecutionChanged): string | undefined {
  if (first.state === second.state && first.attempt === second.attempt) return undefined;
  return `${first.executionId}: revision ${first.revision} was observed as both ${describe(first)} and ${describe(second)}`;
}

function findIllegalStep(
  before: ExecutionChanged | undefined,
  after: ExecutionChanged | undefined,
): string | undefined {
  if (after === undefined) return undefined;
  if (!isTerminal(after.state) && after.version !== versionOf(after)) {
    return `${after.executionId}: ${describe(after)} has record version ${after.version}, expected ${versionOf(after)}`;
  }
  if (before === undefined || isSameStep(before, after)) return undefined;
  const wasMissed = after.attempt > before.attempt + 1 || isTerminal(after.state) || after.version > before.version + 1;
  const isLegal = wasMissed
    ? !isTerminal(before.state) && after.attempt >= before.attempt
    : mayFollow(before.state, after.state) && after.attempt === before.attempt + (after.state === 'RUNNING' ? 1 : 0);
  return isLegal ? undefined : `${after.executionId}: ${describe(before)} was followed by ${describe(after)}`;
}

/**
 * True if the record of a run was only moved to another store key, with no change of state. This happens when the
 * dispatcher takes over waiting runs. Until then, workers claim those runs themselves.
 */
function isSameStep(before: ExecutionChanged, after: ExecutionChanged): boolean {
  return before.state === after.state && before.version === after.version && !isTerminal(after.state);
}

/**
 * Returns the expected number of writes to the record of an unfinished run. It is 1 for the first PENDING state, 2 for
 * RUNNING attempt 1, 3 for PENDING again, and so on.
 */
function versionOf({ state, attempt }: ExecutionChanged): number {
  return state === 'PENDING' ? 2 * attempt + 1 : 2 * attempt;
}

function describe({ state, attempt, revision }: ExecutionChanged): string {
  return `${state} (attempt ${attempt}, revision ${revision})`;
}

export function runEndsOnce(): Monitor {
  const ends = new Map<string, ExecutionChanged>();
  return watching(['execution-changed'], (fact) => {
    if (!isTerminal(fact.state) || isKeyAlone(fact)) return undefined;
    const first = getOrInsert(ends, fact.executionId, () => fact);
    if (first.revision === fact.revision) return undefined;
    return `${fact.executionId} ended twice: ${describe(first)} and ${describe(fact)}`;
  });
}

/** An attempt is claimed only once, and a later attempt has a higher fencing token. */
export function claimsExclusive(): Monitor {
  const claims = new Map<string, ClaimSeen>();
  return watching(['attempt-claimed'], (fact, record) => {
    const { executionId, attempt, token } = countingSnoozes(fact);
    const claim = { attempt, token, node: fact.worker ?? record.node };
    const other = claims.get(executionId);
    // Several members may try to deliver one assignment to a remote worker. `outcomes-match-work` checks that the worker
    // starts it only once.
    if (fact.worker !== undefined && other?.node === fact.worker && other.token === token) return undefined;
    // A claim is observed when the store's response arrives, so claims can be observed out of order.
    if (other === undefined || attempt > other.attempt) claims.set(executionId, claim);
    if (other === undefined || attempt > other.attempt === token > other.token) {
      return attempt === other?.attempt ? claimedTwice(executionId, other, claim) : undefined;
    }
    return claimedTwice(executionId, other, claim);
  });
}

/**
 * No two attempts share a fencing token, even if they belong to different runs. Different runs may write to the same
 * resource.
 */
export function tokensDiffer(): Monitor {
  const holders = new Map<number, string>();
  return watching(['attempt-claimed'], ({ executionId, attempt, token }) => {
    const holder = `${executionId}, attempt ${attempt}`;
    const first = getOrInsert(holders, token, () => holder);
    return first === holder ? undefined : `${first} and ${holder} both have the fencing token ${token}`;
  });
}

interface ClaimSeen {
  readonly attempt: number;
  readonly token: number;
  readonly node: string;
}

function claimedTwice(runId: string, first: ClaimSeen, second: ClaimSeen): string {
  const describeClaim = ({ node, attempt, token }: ClaimSeen): string => `${node} (attempt ${attempt}, token ${token})`;
  return `${runId} was claimed by ${describeClaim(first)} and by ${describeClaim(second)}`;
}

/**
 * The store accepts a result only from the run's current attempt. Each attempt reports at most one result, and at most
 * one result ends the run.
 */
export function reportsExclusive(): Monitor {
  const reports = new Map<string, { readonly token: number; readonly node: string }>();
  return watching(['attempt-reported'], (fact, record) => {
    const key = `${fact.executionId}#${isTerminal(fact.state) ? 'end' : fact.attempt}`;
    const first = reports.get(key);
    reports.set(key, { token: fact.token, node: record.node });
    if (first === undefined || (first.token === fact.token && first.node === record.node)) return undefined;
    return `${key} was reported by ${first.node} (token ${first.token}) and by ${record.node} (token ${fact.token})`;
  });
}

/** Every node can decode every scheduler record. */
export function recordsReadable(): Monitor {
  return watching(['record-damaged'], ({ key }, { node }) => `${node} cannot read the record at ${key}`);
}

/** No run has more attempts than its task allows. */
export function attemptsBounded(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  return watching(['execution-changed'], ({ executionId, taskId, attempt, handOvers = 0 }) => {
    const most = tasks.get(taskId)?.retry.maxAttempts;
    if (most === undefined || attempt - handOvers <= most) return undefined;
    return `${executionId} is at attempt ${attempt}; its task allows ${most}`;
  });
}

/** If a schedule forbids overlap, no two of its runs are in progress at the same store revision. */
export function overlapsSkipped(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const spans = new Map<string, Map<string, { from: number; to: number }>>();
  return {
    ...collecting(['execution-changed'], (fact) => {
      if (fact.nominalMs === 0 || !isAlone(tasks.get(fact.taskId))) return undefined;
      const ofTask = getOrInsert(spans, fact.taskId, () => new Map());
      const span = getOrInsert(ofTask, fact.executionId, () => ({ from: Infinity, to: Infinity }));
      span.from = Math.min(span.from, fact.revision);
      if (isTerminal(fact.state)) span.to = fact.revision;
    }),
    end() {
      for (const ofTask of spans.values()) {
        // A replaced run ends at the revision that creates its successor. An auditor may first see both runs at that
        // revision. Break such ties by the end revision.
        const ordered = [...ofTask].sort(([, a], [, b]) => a.from - b.from || a.to - b.to);
        for (const [index, [later, { from }]] of ordered.entries()) {
          const earlier = ordered[index - 1];
          if (earlier !== undefined && from < earlier[1].to)
            return `${earlier[0]} was still open when ${later} was created`;
        }
      }
      return undefined;
    },
  };
}

function isAlone(task: TaskDefinition | undefined): boolean {
  return task?.schedule.kind === 'cron' && task.schedule.overlap !== 'allow';
}
