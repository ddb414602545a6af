import { addressOf, countBelow, NO_EVENT, seriesOf, type EventKind } from '../../timeline/timeline.js';
import type { EventIndex } from './event-index.js';
import type { Layout } from './layout.js';
import type { Colour, Shape, Surface } from './surface.js';

/** Each kind of event has its own marker shape, so that colour is never the only cue. */
const MARKS: Readonly<Record<EventKind, { readonly shape: Shape; readonly colour: Colour; readonly radius: number }>> =
  {
    turn: { shape: 'dot', colour: 'noise', radius: 2.5 },
    operation: { shape: 'dot', colour: 'noise', radius: 3.5 },
    observation: { shape: 'diamond', colour: 'good', radius: 4 },
    lost: { shape: 'cross', colour: 'fault', radius: 3.5 },
  };
const BIN_PX = 4;
const BADGE_PX = 9;
/** Events get arrowheads and labels if there are at least this many pixels of width per event. */
const DETAIL_PX = 7;

export class EventPainter {
  /**
   * The x ranges that are already occupied, used to skip labels that would overlap. Each node has two lines of labels:
   * key `lane` is the line above the node's row, and key `-1 - lane` is the line below it.
   */
  private readonly taken = new Map<number, (readonly [number, number])[]>();

  constructor(
    private readonly surface: Surface,
    private readonly layout: Layout,
  ) {}

  /** @param events The visible events, or undefined if there are too many to draw individually. */
  paint(index: EventIndex, events: readonly number[] | undefined): void {
    const { surface, layout } = this;
    const isDetailed = events !== undefined && events.length * DETAIL_PX < layout.width;
    if (events === undefined) this.density(index);
    else this.noise(events, isDetailed);
    this.story();
    surface.use('muted');
    if (isDetailed) for (const event of events) this.name(event, 5);
    if (layout.session.active === layout.run) this.selection();
  }

  private noise(events: readonly number[], isDetailed: boolean): void {
    const { surface, layout } = this;
    for (const [kind, { shape, colour, radius }] of Object.entries(MARKS)) {
      const own = events.filter((event) => seriesOf(layout.run.timeline, event).kind === kind);
      surface.use(colour, 0.6, kind === 'operation' ? 6 : 1);
      for (const event of own) this.arrow(event, radius, isDetailed && kind === 'turn' ? 6 : 0);
      const pen = surface.use(colour, 1, isDetailed ? 1.5 : 1);
      for (const event of own) {
        const { x, y } = layout.pointOf(event);
        if (kind === 'observation' && isDetailed)
          this.take(-1 - seriesOf(layout.run.timeline, event).lane, x - radius, x + radius);
        if (kind === 'turn' && !isDetailed) pen.fillRect(Math.round(x) - 1, Math.floor(y) - 1, 3, 3);
        else surface.mark(shape, x, y, isDetailed ? radius : radius - 1);
      }
    }
  }

  /**
   * Draws a histogram on each node's row. Handler calls appear above the row's line, observations below it, and lost
   * messages on it.
   */
  private density({ tracks }: EventIndex): void {
    const { surface, layout } = this;
    const { gutter, width, laneHeight } = layout;
    // The histogram bins are aligned to the run's time axis, not to the screen. Otherwise the bars would flicker while
    // panning.
    const left = gutter + Math.round((layout.xOf(0) - gutter) % BIN_PX);
    const edgesUs = Array.from({ length: (width - left) / BIN_PX + 2 }, (_, bin) =>
      layout.timeAtUs(left + bin * BIN_PX),
    );
    const counts = tracks.map(({ atUs }) => {
      const before = edgesUs.map((edgeUs) => countBelow(atUs, edgeUs));
      return before.slice(1).map((count, bin) => count - before[bin]!);
    });
    const most = Math.max(1, ...counts.map((bins) => Math.max(...bins)));
    tracks.forEach(({ lane, kind }, track) => {
      surface.use(MARKS[kind].colour, layout.run.story.length > 1 ? 0.45 : 1);
      const y = Math.floor(layout.yOf(lane));
      const heights = counts[track]!.map((count) => {
        const height = Math.ceil(Math.sqrt(count / most) * (laneHeight / 2 - 3));
        return kind === 'lost' ? 3 * Math.sign(count) : kind === 'observation' ? -height : height;
      });
      surface.histogram(left, kind === 'lost' || kind === 'observation' ? y + 2 : y - 1, BIN_PX, heights);
    });
  }

  private story(): void {
    const { surface, layout } = this;
    const entries = layout.run.story
      .map((entry, index) => ({ ...entry, number: index + 1 }))
      .filter(({ event }) => event !== NO_EVENT);
    for (const { event, isViolation } of entries) {
      surface.use(isViolation ? 'bad' : 'story', 1, 2);
      this.arrow(event, BADGE_PX - 1, 9);
    }
    for (const { event, isViolation, number } of entries) {
      const { x, y } = layout.pointOf(event);
      const { lane, kind } = seriesOf(layout.run.timeline, event);
      for (const row of [lane, -1 - lane]) this.take(row, x - BADGE_PX, x + BADGE_PX);
      surface.use(isViolation ? 'bad' : 'story', 1, 2);
      if (kind === 'lost') surface.mark('cross', x, y, BADGE_PX + 1);
      surface.mark('dot', x, y, BADGE_PX);
      surface.use('panel');
      surface.centredText(isViolation ? '!' : String(number), x, y + 0.5);
    }
    surface.use('text');
    for (const { event } of entries.toReversed()) this.name(event, BADGE_PX + 3);
  }

  private selection(): void {
    const { surface, layout } = this;
    const { event, matches } = layout.session;
    if (event === NO_EVENT) return;
    if (Array.isArray(matches)) this.matches(matches);
    const { x, y } = layout.pointOf(event);
    const isInStory = layout.run.story.some((entry) => entry.event === event);
    surface.use('text', 0.3).fillRect(Math.round(x), 0, 1, layout.height);
    surface.use('text', 1, 2);
    if (!isInStory) this.arrow(event, 6, 8);
    surface.ring(x, y, isInStory ? BADGE_PX + 3 : 6);
  }

  /** Highlights the search results, at most one per histogram bin. */
  private matches(matches: readonly number[]): void {
    const { surface, layout } = this;
    const firstFrom = (x: number): number | undefined =>
      matches[countBelow(matches, countBelow(layout.run.timeline.atUs, layout.timeAtUs(x)))];
    const pen = surface.use('match', 1, 2);
    for (let event = firstFrom(layout.gutter); event !== undefined;) {
      const { x, y } = layout.pointOf(event);
      if (x > layout.width) return;
      pen.strokeRect(x - 6, y - 6, 12, 12);
      event = firstFrom(x + BIN_PX);
    }
  }

  private arrow(event: number, gap: number, headSize: number): void {
    const from = this.layout.originOf(event);
    if (from === undefined) return;
    const { x, y } = this.layout.pointOf(event);
    this.surface.line(from.x, from.y, x, y);
    if (headSize > 0) this.surface.arrowhead(x, y, Math.atan2(y - from.y, x - from.x), gap, headSize);
  }

  private name(event: number, gap: number): void {
    const { surface, layout } = this;
    const { timeline } = layout.run;
    const { type, lane, kind } = seriesOf(timeline, event);
    const label = (kind === 'turn' && timeline.labels?.[addressOf(timeline, event)]?.short) || type;
    const { x, y } = layout.pointOf(event);
    const isBelow = kind === 'observation' && layout.laneHeight >= 36;
    const right = x + gap + surface.pen.measureText(label).width;
    const row = isBelow ? -1 - lane : lane;
    if (right > layout.width || this.taken.get(row)?.some(([from, to]) => from < right && x + gap < to)) return;
    this.take(row, x + gap, right + 6);
    surface.pen.fillText(label, x + gap, isBelow ? y : layout.yOf(lane) - 8);
  }

  private take(row: number, left: number, right: number): void {
    const taken = this.taken.get(row) ?? [];
    this.taken.set(row, [...taken, [left, right]]);
  }
}
