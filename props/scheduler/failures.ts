import type { TaskDefinition } from '../../scheduler/index.js';
import type { Lookout, Monitor, Properties } from '../../sim/properties/property.js';
import type { Setup } from '../../sim/setup.js';
import { watching } from '../watching.js';
import { leastTrueMs } from './limits/rates.js';
import { tasksOf } from './workloads/workload.js';
import { withExemptions } from '../exemptions.js';

/** The documented number of hand-overs that do not count as attempts. */
const HAND_OVERS_MAX = 100;

/** Returns a function that finds the task of a run that was submitted without a dedupe key. */
function taskFinder(setup: Setup): (runId: string) => TaskDefinition | undefined {
  const tasks = tasksOf(setup);
  return (runId) => tasks.get(runId.slice(0, runId.indexOf('=')));
}

/**
 * A failure ends its run if and only if it was the last attempt or the task's `retry.never` lists the failure's class.
 * An attempt that was handed over does not count towards `maxAttempts`, unless it had started and the policy
 * forbids a restart.
 */
function failuresRetriedByClass(setup: Setup): Monitor {
  const taskOf = taskFinder(setup);
  const handOvers = new Map<string, Set<number>>();
  const started = new Set<string>();
  // A worker that crashes may not emit its report, so the auditors' view of a hand-over counts too.
  return watching(['work-started', 'attempt-reported', 'execution-changed'], (fact) => {
    if (fact.type === 'work-started') return void started.add(`${fact.input.executionId} ${fact.input.attempt}`);
    const { type, executionId, attempt, outcome, state } = fact;
    if (outcome === 'handed-over' && state === 'PENDING')
      handOvers.set(executionId, (handOvers.get(executionId) ?? new Set<number>()).add(attempt));
    if (type !== 'attempt-reported' || outcome !== 'failed') return undefined;
    const task = taskOf(executionId);
    // The steps of a workflow have their own retry policies.
    if (task === undefined || task.executor.kind === 'workflow') return undefined;
    const { never = [], maxAttempts } = task.retry;
    const mayRestart = maxAttempts > 1 && !never.includes('handed-over');
    const free = [...(handOvers.get(executionId) ?? [])].filter(
      (earlier) => earlier < attempt && (mayRestart || !started.has(`${executionId} ${earlier}`)),
    );
    const spent = attempt - Math.min(free.length, HAND_OVERS_MAX);
    if (spent > maxAttempts) return `${executionId} ran attempt ${attempt}, but maxAttempts is ${maxAttempts}`;
    const expected = never.includes(String(task.simulate.exitCode)) || spent === maxAttempts ? 'FAILED' : 'PENDING';
    return state === expected ? undefined : `${executionId} is ${state} after attempt ${attempt}, expected ${expected}`;
  });
}

interface Moment {
  readonly incarnationId: string;
  /** The time on the node's monotonic clock, which restarts with each incarnation. */
  readonly ownMs: number;
  readonly observedMs: number;
}

/**
 * Returns the time between two observations. A node emits observations only after its disk has synced, so the observed
 * timestamps can be late. If one node emitted both without restarting in between, the node's own clock is used instead.
 */
function betweenMs(earlier: Moment, later: Moment): number {
  return earlier.incarnationId === later.incarnationId
    ? later.ownMs - earlier.ownMs
    : later.observedMs - earlier.observedMs;
}

/**
 * While a circuit breaker is open, attempts are assigned at least `pauseMs` apart. This applies to the dispatcher that
 * opened the breaker and, once the breaker's state is stored, to all later dispatchers. A deposed dispatcher is not
 * checked, because the store rejects its transactions.
 *
 * A dispatcher with a stalled disk may store that a breaker has closed, and crash before it emits the observation. The
 * next dispatcher is therefore not checked if a run has succeeded in the meantime.
 */
function openBreakersHold(setup: Setup): Monitor {
  const taskOf = taskFinder(setup);
  const open = new Map<string, { since: Moment; isStored: boolean; hasSucceeded?: true }>();
  const succeeded = new Set<string>();
  const tokens = new Map<string, number>();
  let newest = 0;
  const types = [
    'dispatcher-active',
    'breaker-opened',
    'breaker-closed',
    'breakers-stored',
    'paced-start-sent',
    'execution-changed',
  ] as const;
  const noteSuccess = (runId: string): undefined => {
    if (succeeded.has(runId)) return;
    succeeded.add(runId);
    const breaker = open.get(taskOf(runId)?.limit?.key ?? '');
    if (breaker !== undefined) breaker.hasSucceeded = true;
  };
  return withExemptions((excuses) =>
    watching(types, (fact, { node, incarnation, atUs }) => {
      if (fact.type === 'execution-changed')
        return fact.state === 'SUCCEEDED' ? noteSuccess(fact.executionId) : undefined;
      const at = (ownMs: number): Moment => ({
        incarnationId: `${node} ${incarnation}`,
        ownMs,
        observedMs: atUs / 1000,
      });
      if (fact.type === 'dispatcher-active') tokens.set(node, fact.token);
      if (fact.type === 'breaker-closed') open.delete(fact.limitKey);
      if (excuses('deposed dispatcher', (tokens.get(node) ?? 0) < newest)) return undefined;
      if (fact.type === 'dispatcher-active') {
        newest = fact.token;
        for (const [key, { isStored, hasSucceeded }] of open) if (!isStored || hasSucceeded === true) open.delete(key);
      }
      if (fact.type === 'breaker-opened') open.set(fact.limitKey, { since: at(fact.openedMs), isStored: false });
      if (fact.type === 'breakers-stored')
        for (const [key, breaker] of open) breaker.isStored = fact.open.includes(key);
      if (fact.type !== 'paced-start-sent') return undefined;
      const { key = '', breaker: rule } = taskOf(fact.executionId)?.limit ?? {};
      const breaker = open.get(key);
      if (breaker === undefined || rule === undefined) return undefined;
      const pausedMs = betweenMs(breaker.since, at(fact.sentMs));
      breaker.since = at(fact.sentMs);
      if (pausedMs >= leastTrueMs(rule.pauseMs)) return undefined;
      return `breaker ${key} is open, but ${node} assigned ${fact.executionId} after only ${Math.floor(pausedMs)} ms (pauseMs is ${rule.pauseMs})`;
    }),
  );
}

/** A circuit breaker never closes if every attempt of its tasks fails. */
function breakersCloseBySuccess(setup: Setup): Monitor {
  const tasks = [...tasksOf(setup).values()];
  return watching(['breaker-closed'], ({ limitKey }, { node }) => {
    const canSucceed = tasks.some(({ limit, simulate }) => limit?.key === limitKey && simulate.exitCode === 0);
    return canSucceed ? undefined : `${node} closed breaker ${limitKey}, although all of its attempts fail`;
  });
}

function breakerClosedBySuccessor(): Lookout {
  const openers = new Map<string, string>();
  return watching(['breaker-opened', 'breaker-closed'], ({ type, limitKey }, { node }) => {
    if (type === 'breaker-opened') openers.set(limitKey, node);
    return openers.get(limitKey) !== node;
  });
}

/** Adds properties about failure classes and circuit breakers. */
export function withFailureProperties({ always, eventually }: Properties): Properties {
  return {
    always: {
      ...always,
      'failures-retried-by-class': failuresRetriedByClass,
      'open-breakers-hold': openBreakersHold,
      'breakers-close-by-success': breakersCloseBySuccess,
    },
    eventually,
    sometimes: { 'breaker-closed-by-successor': breakerClosedBySuccessor },
  };
}
