import { replaceFault } from '../../replay/plan-edits.js';
import { addressOf, NO_EVENT } from '../../timeline/timeline.js';
import type { WhatIf } from '../what-if.js';
import { eventText, numberText, timeText } from '../format.js';
import type { Chart } from './chart.js';
import { FAULT_ROW_PX, type FaultBar, type Point } from './layout.js';

/** A pointer movement of fewer pixels than this counts as a click, not a drag. */
const CLICK_PX = 4;
const HANDLE_PX = 6;

/** The behaviour of one drag gesture. */
interface Drag {
  readonly cursor: string;
  /** Updates the drag for a new pointer position. Returns the tooltip text. */
  move(x: number): string;
  drop?(): void;
}

/** Handles pointer input: selecting, panning, zooming, and dragging faults and messages. */
export function listenToPointer(chart: Chart, whatIf: WhatIf | undefined, tooltip: HTMLElement): void {
  const {
    session,
    run,
    surface: { canvas },
  } = chart;
  let held: { readonly from: Point; readonly drag: Drag; hasMoved: boolean } | undefined;
  const release = (): void => {
    held = chart.preview = undefined;
    tooltip.hidden = true;
    session.notify('view');
  };
  canvas.onpointerdown = ({ offsetX: x, offsetY: y, pointerId, button, isPrimary }) => {
    if (button !== 0 || !isPrimary) return;
    canvas.setPointerCapture(pointerId);
    held = { from: { x, y }, drag: dragFrom(chart, whatIf, { x, y }), hasMoved: false };
  };
  canvas.onpointermove = (event) => {
    const point = { x: event.offsetX, y: event.offsetY };
    if (held === undefined) {
      canvas.style.cursor = dragFrom(chart, whatIf, point).cursor;
      return showTooltip(tooltip, event, describe(chart, point));
    }
    held.hasMoved ||= Math.abs(point.x - held.from.x) > CLICK_PX;
    if (held.hasMoved && event.isPrimary) showTooltip(tooltip, event, held.drag.move(point.x));
    session.notify('view');
  };
  canvas.onpointerup = () => {
    if (held?.hasMoved === true) held.drag.drop?.();
    else if (held !== undefined) {
      const [fault, event] = [chart.faultAt(held.from), chart.eventAt(held.from)];
      if (fault === undefined && event !== NO_EVENT) session.select(event, run);
      else if (run !== session.active) session.switchTo(run);
      if (fault !== undefined) session.pointAt(fault.name);
    }
    release();
  };
  canvas.onpointercancel = canvas.onpointerleave = release;
  canvas.onwheel = (event) => {
    const { deltaX, deltaY, offsetX } = event;
    // Over the column of node names, the wheel scrolls instead of zooming.
    if (offsetX < chart.layout.gutter) return;
    event.preventDefault();
    if (Math.abs(deltaX) > Math.abs(deltaY)) session.viewport.pan(deltaX / chart.layout.width);
    else session.viewport.zoom(Math.exp(deltaY / 300), chart.layout.shareAt(offsetX));
  };
}

function showTooltip(tooltip: HTMLElement, { clientX, clientY }: PointerEvent, text: string): void {
  tooltip.hidden = text === '';
  if (text === '') return;
  tooltip.textContent = text;
  tooltip.style.translate = `${Math.min(clientX + 12, innerWidth - tooltip.offsetWidth - 8)}px ${clientY + 18}px`;
}

function describe(chart: Chart, point: Point): string {
  const [{ data }, { timeline }] = [chart.session, chart.run];
  const fault = chart.faultAt(point);
  if (fault !== undefined)
    return `${fault.name}: ${timeText(data, fault.fromUs)} to ${timeText(data, fault.toUs)}\nDrag or click to change it.`;
  const event = chart.eventAt(point);
  return event === NO_EVENT
    ? ''
    : `${addressOf(timeline, event)} at ${timeText(data, timeline.atUs[event]!)}\n${eventText(timeline, event)}`;
}

function dragFrom(chart: Chart, whatIf: WhatIf | undefined, from: Point): Drag {
  const { session, layout } = chart;
  const [fault, event] = [chart.faultAt(from), chart.eventAt(from)];
  if (whatIf?.canRun === true && fault !== undefined) return faultDrag(chart, whatIf, fault, from.x);
  const isSelected = chart.run === session.active && event === session.event;
  if (isSelected && typeof whatIf?.selectedMessage === 'object') return messageDrag(chart, whatIf, from.x);
  let lastX = from.x;
  return {
    cursor: event === NO_EVENT ? 'grab' : 'pointer',
    move(x) {
      session.viewport.pan(layout.shareAt(lastX) - layout.shareAt(x));
      lastX = x;
      return '';
    },
  };
}

function faultDrag(chart: Chart, whatIf: WhatIf, bar: FaultBar, fromX: number): Drag {
  const { layout, surface } = chart;
  const plan = chart.run.plan!;
  const planned = plan.faults.find(({ name }) => name === bar.name)!;
  const { left, right, top } = layout.boxOf(bar);
  const isAtHandle = right - left > 3 * HANDLE_PX && fromX > right - HANDLE_PX && planned.outlastsHealing !== true;
  // A fault with an `observer` target can only be resized, not moved. An observation triggers such a fault, and the
  // fault hits the node that emitted the observation. With a fixed start time, the fault would have no target.
  const isResized = isAtHandle || planned.target.kind === 'observer';
  let edited = planned;
  return {
    cursor: isResized ? 'col-resize' : 'move',
    move(x) {
      const atMs = Math.max(0, Math.round(layout.timeAtUs((isResized ? right : left) + x - fromX) / 1000));
      const forMs = Math.max(1, Math.round(atMs - bar.fromUs / 1000));
      edited = isResized ? { ...planned, forMs } : { ...planned, at: { ms: atMs } };
      const fromUs = isResized ? bar.fromUs : atMs * 1000;
      const moved = layout.boxOf({
        ...bar,
        fromUs,
        toUs: edited.forMs === undefined ? bar.toUs : fromUs + edited.forMs * 1000,
      });
      chart.preview = () =>
        surface.use('text', 1, 2).strokeRect(moved.left, top, moved.right - moved.left, FAULT_ROW_PX - 2);
      return `${bar.name} ${isResized ? `for ${numberText(forMs)}` : `at ${numberText(atMs)}`} ms`;
    },
    drop: () => void whatIf.run(replaceFault(plan, bar.name, edited)),
  };
}

function messageDrag(chart: Chart, whatIf: WhatIf, fromX: number): Drag {
  const { layout, surface, session } = chart;
  const [origin, arrival] = [layout.originOf(session.event)!, layout.pointOf(session.event)];
  let delayMs = 0;
  return {
    cursor: 'e-resize',
    move(x) {
      delayMs = Math.max(0, Math.round((layout.timeAtUs(arrival.x + x - fromX) - session.nowUs) / 1000));
      chart.preview = () => {
        surface.use('fault', 1, 2);
        surface.line(origin.x, origin.y, layout.xOf(session.nowUs + delayMs * 1000), arrival.y);
      };
      return `${numberText(delayMs)} ms later`;
    },
    drop() {
      if (delayMs > 0) whatIf.faultMessage(delayMs);
    },
  };
}
