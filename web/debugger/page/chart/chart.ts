import { countBelow, findEvent, NO_EVENT } from '../../timeline/timeline.js';
import type { OpenRun, Session } from '../session.js';
import { EventIndex } from './event-index.js';
import { FAULT_ROW_PX, Layout, type FaultBar, type Point } from './layout.js';
import { paintFaults, paintLanes, paintNames } from './paint-background.js';
import { EventPainter } from './paint-events.js';
import { Surface } from './surface.js';

/** If more than this many events are visible, they are drawn as histograms instead of individually. */
const EVENTS_PAINTED_MAX = 350;
const REACH_PX = 11;

/** The space-time diagram of one run. */
export class Chart {
  readonly surface = new Surface();
  layout: Layout;
  /** Set during a drag. Draws the dragged item at its drop position. */
  preview: (() => void) | undefined;
  private readonly index: EventIndex;
  private painted: readonly number[] | undefined;

  constructor(
    readonly session: Session,
    readonly run: OpenRun,
  ) {
    this.index = new EventIndex(run.timeline, session.isShown);
    this.layout = new Layout(session, innerWidth, run);
    Object.assign(this.surface.canvas, {
      className: 'chart',
      role: 'img',
      ariaLabel: 'Nodes and messages over time. The Events tab lists the same data.',
    });
  }

  paint(): void {
    const { surface, index } = this;
    const layout = (this.layout = new Layout(this.session, surface.canvas.clientWidth, this.run));
    surface.clear(layout.height);
    this.painted = index.within(layout.timeAtUs(layout.gutter), layout.timeAtUs(layout.width), EVENTS_PAINTED_MAX);
    paintLanes(surface, layout, index);
    paintFaults(surface, layout);
    new EventPainter(surface, layout).paint(index, this.painted);
    this.preview?.();
    paintNames(surface, layout);
  }

  faultAt({ x, y }: Point): FaultBar | undefined {
    return this.layout.bars.findLast((bar) => {
      const { left, right, top } = this.layout.boxOf(bar);
      return x >= Math.max(this.layout.gutter, left - 3) && x <= right + 3 && y >= top && y < top + FAULT_ROW_PX;
    });
  }

  /** The event whose marker or arrow is at `point`, or `NO_EVENT`. Events that led to the violation take priority. */
  eventAt(point: Point): number {
    const { layout, run } = this;
    const toMark = (event: number): number => distance(point, layout.pointOf(event));
    const toArrow = (event: number): number => 2 * distance(point, layout.pointOf(event), layout.originOf(event));
    const storyEvents = run.story.map(({ event }) => event).filter((event) => event !== NO_EVENT);
    const others = this.painted ?? this.nextInLane(point);
    return (
      nearest(storyEvents, toMark) ??
      nearest(others, toMark) ??
      nearest([...storyEvents, ...others], toArrow) ??
      NO_EVENT
    );
  }

  private nextInLane({ x, y }: Point): readonly number[] {
    const { layout, run, session } = this;
    const lane = layout.lanes[Math.floor((y - layout.lanesTop) / layout.laneHeight)];
    if (lane === undefined) return [];
    const from = countBelow(run.timeline.atUs, layout.timeAtUs(x - 2));
    const event = findEvent(run.timeline, from, 1, (series) => series.lane === lane && session.isShown(series));
    return event === NO_EVENT ? [] : [event];
  }
}

function nearest(events: readonly number[], distanceOf: (event: number) => number): number | undefined {
  return events
    .filter((event) => distanceOf(event) <= REACH_PX)
    .sort((a, b) => distanceOf(a) - distanceOf(b))
    .at(0);
}

function distance({ x, y }: Point, from: Point, to = from): number {
  const [width, height] = [to.x - from.x, to.y - from.y];
  const share = Math.max(
    0,
    Math.min(1, ((x - from.x) * width + (y - from.y) * height) / (width * width + height * height || 1)),
  );
  return Math.hypot(x - from.x - share * width, y - from.y - share * height);
}
