import { TrendingDown, TrendingUp } from 'lucide-preact';
import type { VNode } from 'preact';
import type { TaskStatsList } from '../../../../service/http/api/history-routes.js';
import { formatDuration, formatTime, labelOf } from '../format.js';
import { runHref } from '../location.js';
import { ResultGrid } from './state.js';

export type TaskStats = TaskStatsList['tasks'][number];

/** Smaller changes in a task's typical duration are treated as noise. */
const NOTABLE_FACTOR = 1.25;
const NOTABLE_MS = 20;

/** The typical duration divided by the previous period's. Undefined if either is unknown, or the change is small. */
export function slowdownOf({ typicalMs, previousTypicalMs }: TaskStats): number | undefined {
  if (typicalMs === null || previousTypicalMs === null) return undefined;
  const factor = Math.max(typicalMs, 1) / Math.max(previousTypicalMs, 1);
  const isNotable =
    Math.max(factor, 1 / factor) >= NOTABLE_FACTOR && Math.abs(typicalMs - previousTypicalMs) >= NOTABLE_MS;
  return isNotable ? factor : undefined;
}

export function Trend({ factor }: { readonly factor: number }): VNode {
  return (
    <span class={`trend ${factor > 1 ? 'bad' : 'good'}`}>
      {factor > 1 ? <TrendingUp /> : <TrendingDown />}
      {Math.max(factor, 1 / factor).toFixed(1)}× {factor > 1 ? 'slower' : 'faster'}
    </span>
  );
}

/** The newest result is on the right. */
export function RecentResults({ stats }: { readonly stats: TaskStats }): VNode {
  const results = stats.recent.toReversed().map(({ executionId, state, endedMs, durationMs }) => {
    const after = durationMs === null ? '' : ` after ${formatDuration(durationMs)}`;
    return {
      key: executionId,
      state,
      href: runHref(executionId),
      title: `${labelOf(state)}${after}, ${formatTime(endedMs)}`,
    };
  });
  return <ResultGrid results={results} />;
}

export function LastError({ stats: { lastFailure } }: { readonly stats: TaskStats }): VNode | null {
  return (
    lastFailure && (
      <a class="quiet" href={runHref(lastFailure.executionId)}>
        {lastFailure.reason || 'Failed'}
      </a>
    )
  );
}
