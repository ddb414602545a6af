import { getOrInsert } from '../../../runtime/collections/lists.js';
import { PREFETCH_WAIT_MS } from '../../../scheduler/worker/index.js';
import { RUNNER_ACTOR } from '../../../scheduler/model/index.js';
import type { Lookout, Monitor, Properties } from '../../../sim/properties/property.js';
import type { Setup } from '../../../sim/setup.js';
import { watching } from '../../watching.js';
import { optionsOf } from '../drawn-options.js';
import { streamedTaskOf } from '../workloads/stream.js';

/**
 * Checks that prefetching never makes a worker run more attempts than it has slots. Only the tasks from `drawStream`
 * are counted, because their fixed durations show when each attempt ends. Before the cluster has a dispatcher, workers
 * claim runs themselves. Those runs are not counted. Even if they fill every slot, the worker still offers one slot to
 * the dispatcher (see `slotsToAnnounce`).
 */
function slotsKept(setup: Setup): Monitor {
  const { slots } = optionsOf(setup);
  let running: { readonly incarnationId: string; readonly token: number; readonly untilUs: number }[] = [];
  return watching(['attempt-started', 'attempt-preempted'], ({ type, executionId, token }, record) => {
    const { node, incarnation, actor, atUs } = record;
    if (actor !== RUNNER_ACTOR) return undefined;
    running = running.filter((other) => other.untilUs > atUs && other.token !== token);
    const durationMs = streamedTaskOf(executionId)?.simulate.minDurationMs;
    if (type === 'attempt-preempted' || durationMs === undefined) return undefined;
    const incarnationId = `${node}#${incarnation}`;
    running.push({ incarnationId, token, untilUs: atUs + 1000 * durationMs });
    const count = running.filter((other) => other.incarnationId === incarnationId).length;
    return count <= slots
      ? undefined
      : `${node} is running ${count} attempts including ${executionId}, but has only ${slots} slots`;
  });
}

/**
 * A worker may give back an attempt that it prefetched but has not started. Checks that such an attempt never starts,
 * and that its run becomes PENDING again. The tasks from `drawStream` report the outcome `handed-over` only in this
 * case.
 */
function givingBackCostsNothing(): Monitor {
  const fates = new Map<number, string>();
  return watching(['attempt-started', 'attempt-reported'], (fact) => {
    const { type, executionId, attempt, token } = fact;
    if (streamedTaskOf(executionId) === undefined) return undefined;
    if (fact.type === 'attempt-reported') {
      if (fact.outcome !== 'handed-over') return undefined;
      if (fact.state !== 'PENDING') return `${executionId} is ${fact.state} after its worker returned it`;
    }
    const first = getOrInsert(fates, token, () => type);
    return first === type ? undefined : `attempt ${attempt} of ${executionId} was both started and returned`;
  });
}

/**
 * Measures how long each attempt waited in its worker's prefetch queue, and passes that time to `check`. If the worker
 * had to confirm the assignment with the store, the wait is counted from that confirmation.
 */
function watchingWaits<Result>(check: (waitedMs: number, runId: string) => Result) {
  const claimedUs = new Map<number, number>();
  return watching(
    ['attempt-claimed', 'attempt-confirmed', 'attempt-started'],
    ({ type, executionId, token }, { atUs }) => {
      if (type !== 'attempt-started') claimedUs.set(token, atUs);
      return check((atUs - (claimedUs.get(token) ?? atUs)) / 1000, executionId);
    },
  );
}

/** The longest that a prefetched attempt may wait at a worker, with a margin for a slow clock. */
const WAIT_MAX_MS = 1.2 * PREFETCH_WAIT_MS;

function prefetchedWaitBriefly(): Monitor {
  return watchingWaits((waitedMs, runId) =>
    waitedMs <= WAIT_MAX_MS ? undefined : `${runId} waited ${Math.round(waitedMs)} ms at its worker`,
  );
}

export function withPrefetchProperties(properties: Properties): Properties {
  return {
    ...properties,
    always: {
      ...properties.always,
      'slots-kept': slotsKept,
      'giving-back-costs-nothing': givingBackCostsNothing,
      'prefetched-wait-briefly': prefetchedWaitBriefly,
    },
    sometimes: {
      'attempt-prefetched': (): Lookout => watchingWaits((waitedMs) => waitedMs > 1),
      'attempt-given-back': () => watching(['attempt-reported'], ({ outcome }) => outcome === 'handed-over'),
    },
  };
}
