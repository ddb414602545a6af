import type { VNode } from 'preact';
import type { Series } from '../../../../service/http/api/history-routes.js';
import type { ApiQuery } from '../api/client.js';
import { useQueueDepth } from '../api/queries.js';
import { RANGES, type Range } from '../api/ranges.js';
import { formatCount, formatDuration } from '../format.js';
import { href } from '../location.js';
import { Chart } from './chart.js';
import { Card, Loaded } from './layout.js';

type Field = Exclude<keyof Series['buckets'][number], 'atMs'>;

const CHARTS = {
  Throughput: [
    ['succeeded', 'Succeeded', 'good'],
    ['failed', 'Failed', 'bad'],
    ['cancelled', 'Cancelled', 'neutral'],
  ],
  Failures: [['failed', 'Failed', 'bad']],
  Latency: [
    ['p50Ms', 'Median', 'active'],
    ['p95Ms', 'p95', 'violet'],
    ['waitP95Ms', 'Wait p95', 'waiting'],
  ],
} satisfies Record<string, readonly (readonly [Field, label: string, tone: string])[]>;

type Props = { readonly title: keyof typeof CHARTS; readonly query: ApiQuery<Series>; readonly task?: string };

/** A chart of finished runs. A click on a bucket lists its runs. */
export function HistoryChart({ title, query, task }: Props): VNode {
  const isLatency = title === 'Latency';
  const state = title === 'Failures' ? 'failed' : undefined;
  const per = query.data && !isLatency ? `runs per ${formatDuration(query.data.bucketMs)}` : '';
  return (
    <Card title={title} aside={<span class="muted">{per}</span>}>
      <Loaded query={query}>
        {({ buckets, bucketMs }) => (
          <Chart
            label={`${title} over time`}
            kind={isLatency ? 'lines' : 'bars'}
            unit={isLatency ? 'ms' : 'count'}
            format={isLatency ? formatDuration : formatCount}
            timesMs={buckets.map(({ atMs }) => atMs)}
            bucketMs={bucketMs}
            series={CHARTS[title].map(([field, label, tone]) => ({
              label,
              tone,
              values: buckets.map((one) => one[field]),
            }))}
            hrefOf={(fromMs, toMs) => href('runs', { state, task, range: 'custom', fromMs, toMs })}
          />
        )}
      </Loaded>
    </Card>
  );
}

export function QueueDepthChart({ range: chosen }: { readonly range: Range }): VNode {
  // After a restart, the samples would fill only the edge of a long range.
  const sampledMs = Date.now() - (useQueueDepth(chosen).data?.sinceMs ?? 0);
  const range = RANGES.find(({ lastMs }) => lastMs >= sampledMs && lastMs < chosen.lastMs) ?? chosen;
  const { lastMs, bucketMs } = range;
  const count = lastMs / bucketMs;
  const newestMs = Date.now() - (Date.now() % bucketMs);
  const timesMs = Array.from({ length: count + 1 }, (_, index) => newestMs - (count - index) * bucketMs);
  return (
    <Card
      title="Queue depth"
      aside={
        <span class="muted">
          {range === chosen ? `peak per ${formatDuration(bucketMs)}` : `sampled for ${formatDuration(sampledMs)}`}
        </span>
      }
    >
      <Loaded query={useQueueDepth(range)}>
        {({ buckets }) => {
          const byTime = new Map(buckets.map((bucket) => [bucket.atMs, bucket]));
          const valuesOf = (field: 'waiting' | 'due' | 'running') =>
            timesMs.map((atMs) => byTime.get(atMs)?.[field] ?? null);
          const series =
            buckets[0]?.running === null
              ? [{ label: 'Unfinished', tone: 'waiting', values: valuesOf('waiting') }]
              : [
                  { label: 'Backlog', tone: 'waiting', values: valuesOf('due') },
                  { label: 'Running', tone: 'active', values: valuesOf('running') },
                ];
          return (
            <Chart
              label="Queue depth over time"
              kind="lines"
              unit="count"
              format={formatCount}
              {...{ timesMs, bucketMs, series }}
            />
          );
        }}
      </Loaded>
    </Card>
  );
}
