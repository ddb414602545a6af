import { scaleLinear } from 'd3-scale';

const SPAN_LEAST_US = 4;
/** Room before the beginning and after the end, as a share of the whole. */
const MARGIN = 0.035;
/** How much of a stretched axis stays in proportion to time. */
const PROPORTIONAL_SHARE = 0.2;

/**
 * The part of the time axis that is in sight; a share runs from 0 at its left edge to 1 at its right. The events of a story lie microseconds
 * or seconds apart, so the axis can be stretched to give each the same room.
 */
export class Viewport {
  isStretched = false;
  /** From microseconds to positions between 0 and 1. */
  private readonly axis = scaleLinear();
  private from = -MARGIN;
  private span = 1 + 2 * MARGIN;

  constructor(private readonly onChange: () => void) {}

  /** Shows all of a new axis. @param momentsUs those to spread evenly; none for a proportional axis. */
  setAxis(endUs: number, momentsUs: readonly number[]): void {
    const knotsUs = [...new Set([0, ...momentsUs, endUs])].sort((a, b) => a - b);
    const even = (1 - PROPORTIONAL_SHARE) / (knotsUs.length - 1);
    this.axis.domain(knotsUs).range(knotsUs.map((atUs, index) => index * even + (PROPORTIONAL_SHARE * atUs) / endUs));
    this.isStretched = knotsUs.length > 2;
    this.showAll();
  }

  shareOf(atUs: number): number {
    return (this.axis(atUs) - this.from) / this.span;
  }

  timeAtUs(share: number): number {
    return this.axis.invert(this.from + share * this.span);
  }

  showAll(): void {
    this.show(-MARGIN, Infinity);
  }

  pan(byShare: number): void {
    this.show(this.from + byShare * this.span, this.span);
  }

  /** A factor above 1 shows more time. What is at `share` stays there. */
  zoom(factor: number, share: number): void {
    const span = this.span * Math.max(factor, Math.min(1, SPAN_LEAST_US / (this.timeAtUs(1) - this.timeAtUs(0))));
    this.show(this.from + share * (this.span - span), span);
  }

  centre(atUs: number): void {
    this.pan(this.shareOf(atUs) - 0.5);
  }

  reveal(atUs: number): void {
    if (Math.abs(this.shareOf(atUs) - 0.5) > 0.48) this.centre(atUs);
  }

  private show(from: number, span: number): void {
    this.span = Math.min(span, 1 + 2 * MARGIN);
    const room = this.span >= 1 ? MARGIN : Math.min(MARGIN, this.span / 2);
    this.from = Math.max(-room, Math.min(from, 1 + room - this.span));
    this.onChange();
  }
}
