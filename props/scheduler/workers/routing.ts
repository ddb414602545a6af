import { isTerminal, type ExecutionChanged, type Offer, type TaskDefinition } from '../../../scheduler/index.js';
import { namespaceOf, taskIdOf, workTypeOf } from '../../../scheduler/model/index.js';
import { revisionOfToken } from '../../../scheduler/store/index.js';
import type { Lookout, Monitor, Properties } from '../../../sim/properties/property.js';
import type { Setup } from '../../../sim/setup.js';
import { collecting, watching } from '../../watching.js';
import { spansOf } from '../limits/limits.js';
import { PacedStarts, START_FACTS } from '../limits/paced-starts.js';
import { findTooFast } from '../limits/rates.js';
import { findTooMany, type Span } from '../limits/spans.js';
import { offerOf, quotaOf, TENANT } from '../workloads/tasks/routed-tasks.js';
import { tasksOf } from '../workloads/workload.js';
import { Histories } from '../histories.js';

/**
 * A worker is assigned only runs that match its capabilities. A run without a route may also go to a worker that has
 * not yet announced its capabilities.
 */
function onlyFittingWorkers(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const offeredAt = new Map<string, number>();
  return watching(['work-offered', 'attempt-claimed'], (fact, { node }) => {
    const since = offeredAt.get(node) ?? Infinity;
    if (fact.type === 'work-offered') return void offeredAt.set(node, Math.min(since, fact.revision));
    const task = tasks.get(taskIdOf(fact.executionId));
    if (task === undefined || task.executor.kind === 'workflow') return undefined;
    if (task.route === undefined && revisionOfToken(fact.token) < since) return undefined;
    const missing = findMissing(task, node, offerOf(setup, node));
    return missing === undefined ? undefined : `${fact.executionId} requires ${missing}, but was assigned to ${node}`;
  });
}

/**
 * Returns a requirement of the task that the worker does not meet. This is implemented independently of the scheduler's
 * routing code.
 */
function findMissing({ executor, route = {} }: TaskDefinition, node: string, offer: Offer): string | undefined {
  const type = workTypeOf(executor);
  const { labels = [], queues = ['default'], types = [type] } = offer;
  const names = labels.map((label) => label.replace(/=.*/, ''));
  const offered = [`node ${node}`, ...queues.map((queue) => `queue ${queue}`), ...labels, ...names, ...types];
  const asked = [`node ${route.node ?? node}`, `queue ${route.queue ?? 'default'}`, ...(route.labels ?? []), type];
  return asked.find((wanted) => !offered.includes(wanted));
}

function addState(histories: Histories<ExecutionChanged>, fact: ExecutionChanged): void {
  // `notBeforeMs` 0 marks a stub that only remembers the dedupe key of a deleted run.
  if (fact.notBeforeMs !== 0) histories.add(fact.executionId, fact);
}

/** At every store revision, all running attempts of a shard are assigned to the same worker. */
function shardsHaveOneOwner(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const shardOf = (runId: string): string | undefined => {
    const shard = tasks.get(taskIdOf(runId))?.route?.shard;
    return shard === undefined ? undefined : `${namespaceOf(runId)}/${shard}`;
  };
  const histories = new Histories<ExecutionChanged>();
  const workers = new Map<string, string>();
  return {
    ...collecting(['execution-changed', 'attempt-claimed'], (fact, { node }) => {
      if (shardOf(fact.executionId) === undefined) return undefined;
      if (fact.type === 'execution-changed') addState(histories, fact);
      else workers.set(`${fact.executionId} ${revisionOfToken(fact.token)}`, node);
    }),
    end() {
      const held = histories
        .all()
        .flatMap(spansOf)
        .map((span) => ({
          ...span,
          shard: shardOf(span.executionId),
          worker: workers.get(`${span.executionId} ${span.from}`),
        }))
        .filter(({ worker }) => worker !== undefined);
      for (const { executionId, shard, worker, from } of held) {
        const rival = held.find(
          (other) => other.shard === shard && other.worker !== worker && other.from <= from && from < other.to,
        );
        if (rival === undefined) continue;
        return `${executionId} was assigned to ${worker} at revision ${from}, while ${rival.executionId} of the same shard was running on ${rival.worker}`;
      }
      return undefined;
    },
  };
}

/**
 * Checks that shards move only when membership requires it, even across dispatcher failovers. If a shard was once
 * routed to worker A while B was available, it must never be routed to B while A is available. The hash ring's own
 * tests check that shards are spread evenly.
 */
function rebalancingIsMinimal(): Monitor {
  const preferred = new Set<string>();
  return watching(['shard-routed'], ({ shard, owner, among }) => {
    for (const other of among.filter((worker) => worker !== owner)) {
      if (preferred.has(`${other} ${owner} ${shard}`))
        return `shard ${shard} moved from ${other} to ${owner}, although both workers were available before and after`;
      preferred.add(`${owner} ${other} ${shard}`);
    }
    return undefined;
  });
}

/**
 * A namespace stays within its quotas for concurrency, start rate and unfinished runs, across all API actors and
 * dispatchers.
 */
function quotasHold(setup: Setup): Monitor {
  const quota = quotaOf(setup);
  const histories = new Histories<ExecutionChanged>();
  const starts = new PacedStarts();
  return {
    ...watching(START_FACTS, (fact, record) => {
      if (fact.type !== 'node-started' && namespaceOf(fact.executionId) !== TENANT) return undefined;
      if (fact.type === 'execution-changed') addState(histories, fact);
      return starts.add(fact, record);
    }),
    end() {
      const excess =
        findTooMany(histories.all().flatMap(spansOf), quota.atOnce ?? Infinity) ??
        findTooMany(histories.all().map(openSpanOf), quota.open ?? Infinity)?.replace(' active ', ' open ') ??
        findTooFast(starts.all(), { key: TENANT, ...quota });
      return excess === undefined ? undefined : `namespace ${TENANT}: ${excess}`;
    },
  };
}

function openSpanOf(facts: readonly ExecutionChanged[]): Span {
  const [first, last] = [facts[0]!, facts.at(-1)!];
  // If only the end of a run was observed, the run must have been in progress at the previous revision.
  const from = isTerminal(first.state) ? first.revision - 1 : first.revision;
  return { executionId: first.executionId, from, to: isTerminal(last.state) ? last.revision : last.revision + 1 };
}

function shardMoved(): Lookout {
  const owners = new Map<string, string>();
  return watching(['shard-routed'], ({ shard, owner }) => {
    const before = owners.get(shard) ?? owner;
    owners.set(shard, owner);
    return before !== owner;
  });
}

function refusedByQuota(): Lookout {
  return watching(['task-rejected'], ({ isOverQuota }) => isOverQuota === true);
}

/** Adds properties about the routes, shards and quotas that `drawRouting` generates. */
export function withRoutingProperties({ always, eventually, sometimes }: Properties): Properties {
  return {
    always: {
      ...always,
      'only-fitting-workers': onlyFittingWorkers,
      'shards-have-one-owner': shardsHaveOneOwner,
      'rebalancing-is-minimal': rebalancingIsMinimal,
      'quotas-hold': quotasHold,
    },
    eventually,
    sometimes: { ...sometimes, 'shard-moved': shardMoved, 'refused-by-quota': refusedByQuota },
  };
}
