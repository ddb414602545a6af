import type { Random } from '../../../runtime/ports.js';
import { DRIFT_MAX_PPM, DRIFT_MIN_PPM } from '../../clock/drift.js';
import { pickOne } from '../draws.js';
import type { FaultEntry } from '../fault-entry.js';
import { forNodes, numberOf, offset, onNode, wholeNumber, usOf } from './template.js';

const clockSkew: FaultEntry = {
  ...forNodes,
  name: 'clock-skew',
  describes: 'the wall clock is off by `offsetMs` until the fault ends',
  parameters: { offsetMs: offset },
  begin(control, { nodes }, params) {
    for (const node of nodes) control.shiftWallClock(node, usOf(params, 'offsetMs'));
  },
  end(control, { nodes }, params) {
    for (const node of nodes) control.shiftWallClock(node, numberOf(params, 'offsetMs') * -1000);
  },
  draw: (random, context) => onNode(random, context, { offsetMs: drawOffsetMs(random) }),
};

const clockJump: FaultEntry = {
  ...clockSkew,
  name: 'clock-jump',
  lasts: false,
  describes: 'the wall clock jumps by `offsetMs` and keeps that offset for the rest of the run',
  end() {},
};

const clockDrift: FaultEntry = {
  ...forNodes,
  name: 'clock-drift',
  describes:
    "the node's wall clock, monotonic clock and timers run fast or slow. When the fault ends, they return to the normal rate but keep the offset that has built up",
  parameters: {
    ppm: wholeNumber(
      `drift in parts per million, ${DRIFT_MIN_PPM} (a tenth of real speed) to ${DRIFT_MAX_PPM} (five times real speed)`,
      DRIFT_MIN_PPM,
      DRIFT_MAX_PPM,
    ),
  },
  begin(control, { nodes }, params, name) {
    for (const node of nodes) control.addClockRate(node, name, numberOf(params, 'ppm'));
  },
  end(control, { nodes }, _params, name) {
    for (const node of nodes) control.removeClockRate(node, name);
  },
  draw(random, context) {
    const { maxDriftPpm = DRIFT_PPM_OF_A_BAD_QUARTZ } = context;
    const most = Math.max(1, Math.min(maxDriftPpm, pickOne(random, [50, 500, 20_000, 200_000, 1_000_000])));
    const size = random.between(Math.ceil(most / 4), most);
    const ppm = random.between(0, 1) === 0 ? size : -Math.min(size, 800_000);
    const drawn = onNode(random, context, { ppm });
    return maxDriftPpm === 0 ? undefined : drawn;
  },
};

/** The default drift limit. Quartz crystals drift by up to 100 ppm, and NTP slews a clock by up to 500 ppm. */
const DRIFT_PPM_OF_A_BAD_QUARTZ = 500;

export const clockFaults: readonly FaultEntry[] = [clockSkew, clockJump, clockDrift];

function drawOffsetMs(random: Random): number {
  const size = pickOne(random, [20, 500, 10_000, 600_000, 86_400_000]);
  return (random.between(0, 1) === 0 ? -1 : 1) * random.between(Math.ceil(size / 4), size);
}
