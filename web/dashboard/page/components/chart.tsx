import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import UPlot from 'uplot';
import { formatTime } from '../format.js';

const HEIGHT_PX = 150;
const DURATION_STEPS_MS = [
  1, 2, 5, 10, 20, 50, 100, 200, 500, 1e3, 2e3, 5e3, 1e4, 2e4, 3e4, 6e4, 12e4, 3e5, 6e5, 12e5, 18e5,
];
const HOUR_STEPS_MS = [1, 2, 6, 12, 24, 48, 168, 720].map((hours) => hours * 36e5);
const COUNT_STEPS = Array.from({ length: 10 }, (_, power) => [1, 2, 5].map((step) => step * 10 ** power)).flat();

export type ChartSeries = {
  readonly label: string;
  /** The name of a CSS colour variable, and of the class that sets it. */
  readonly tone: string;
  readonly values: readonly (number | null)[];
};

export type ChartProps = {
  /** Describes the chart for screen readers. */
  readonly label: string;
  readonly kind: 'bars' | 'lines';
  readonly unit: 'count' | 'ms';
  readonly format: (value: number) => string;
  /** The start of each bucket. */
  readonly timesMs: readonly number[];
  readonly bucketMs: number;
  readonly series: readonly ChartSeries[];
  /** The link that a click on a bucket opens. */
  readonly hrefOf?: ((fromMs: number, toMs: number) => string) | undefined;
};

/** A time series chart. Bars are stacked. The legend shows the values under the pointer. */
export function Chart(props: ChartProps): VNode {
  const { label, kind, format, timesMs, bucketMs, series, hrefOf } = props;
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot>(undefined);
  const [hovered, setHovered] = useState<number | null>(null);
  useEffect(() => {
    const element = container.current!;
    const created = (plot.current = new UPlot(
      optionsOf(props, element.clientWidth, setHovered),
      dataOf(props),
      element,
    ));
    const sizes = new ResizeObserver(() => created.setSize({ width: element.clientWidth, height: HEIGHT_PX }));
    sizes.observe(element);
    const scheme = matchMedia('(prefers-color-scheme: dark)');
    scheme.onchange = () => created.redraw();
    return () => {
      scheme.onchange = null;
      sizes.disconnect();
      created.destroy();
    };
  }, [kind, bucketMs, series.length]);
  useEffect(() => plot.current?.setData(dataOf(props)), [timesMs, series]);
  const hoveredMs = hovered === null ? undefined : timesMs[hovered];
  const open = (): void => {
    const atMs = timesMs[plot.current?.cursor.idx ?? -1];
    if (hrefOf !== undefined && atMs !== undefined) location.assign(hrefOf(atMs, atMs + bucketMs));
  };
  return (
    <div class="chart">
      <div ref={container} class={hrefOf && 'clickable'} role="img" aria-label={label} onClick={open} />
      <p class="legend">
        {series.map(({ label: name, tone, values }) => {
          const value = values[hovered ?? -1] ?? null;
          return (
            <span class={tone}>
              {name} <b>{value !== null && format(value)}</b>
            </span>
          );
        })}
        <time>{hoveredMs !== undefined && formatTime(hoveredMs)}</time>
      </p>
    </div>
  );
}

/** uPlot has no stacking. Each bar is drawn as a running total, and the tallest one is drawn first. */
function dataOf({ kind, timesMs, bucketMs, series }: ChartProps): UPlot.AlignedData {
  const totalsUpTo = (last: number): number[] =>
    timesMs.map((_, index) => series.slice(0, last + 1).reduce((sum, { values }) => sum + (values[index] ?? 0), 0));
  const columns = series.map(({ values }, index) => (kind === 'bars' ? totalsUpTo(index) : [...values]));
  return [timesMs.map((atMs) => atMs + bucketMs / 2), ...columns.toReversed()];
}

function colour(name: string): () => string {
  return () => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`);
}

function optionsOf(props: ChartProps, width: number, onHover: (index: number | null) => void): UPlot.Options {
  const { kind, unit, format, bucketMs, series } = props;
  const axis = {
    stroke: colour('muted'),
    font: `11px ${getComputedStyle(document.body).fontFamily}`,
    ticks: { show: false },
  };
  const bars = { paths: UPlot.paths.bars!({ size: [0.72, 28] }), width: 0, points: { show: false } };
  const lineOf = (tone: string): UPlot.Series => ({
    stroke: colour(tone),
    width: 1.75,
    // Connect the runs of a task that runs less often than once per bucket.
    spanGaps: unit === 'ms',
    points: { show: true, size: 4, width: 0, fill: colour(tone), filter: isolatedPoints },
  });
  return {
    width,
    height: HEIGHT_PX,
    ms: 1,
    padding: [8, 18, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, points: { show: false } },
    hooks: { setCursor: [({ cursor }) => onHover(cursor.idx ?? null)] },
    scales: {
      x: { range: (_, min, max) => [min - bucketMs / 2, max + bucketMs / 2] },
      y: { range: (_, _min, max) => [0, Math.max(max * 1.1, 2)] },
    },
    axes: [
      { ...axis, size: 24, space: 70, grid: { show: false }, values: (_, ticks) => ticks.map(timeLabel) },
      {
        ...axis,
        size: unit === 'ms' ? 68 : 48,
        space: 28,
        incrs: unit === 'ms' ? [...DURATION_STEPS_MS, ...HOUR_STEPS_MS] : COUNT_STEPS,
        grid: { stroke: colour('border'), width: 1 },
        values: (_, ticks) =>
          ticks.map((tick) => (tick === 0 ? '0' : unit === 'ms' ? format(tick) : compact.format(tick))),
      },
    ],
    series: [
      {},
      ...series.toReversed().map(({ tone }) => (kind === 'bars' ? { ...bars, fill: colour(tone) } : lineOf(tone))),
    ],
  };
}

const compact = new Intl.NumberFormat(undefined, { notation: 'compact' });

/** The points without a neighbour. They are drawn as dots, because a line needs two points. */
function isolatedPoints({ data }: UPlot, seriesIndex: number): number[] {
  const has = (index: number): boolean => typeof data[seriesIndex]?.[index] === 'number';
  return Array.from(data[0], (_, index) => index).filter((index) => has(index) && !has(index - 1) && !has(index + 1));
}

function timeLabel(atMs: number): string {
  const date = new Date(atMs);
  return date.getHours() === 0 && date.getMinutes() === 0
    ? date.toLocaleDateString(undefined, { month: 'short', day: 'numeric' })
    : date.toLocaleTimeString(undefined, { hour: '2-digit', minute: '2-digit', hourCycle: 'h23' });
}
