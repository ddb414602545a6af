import { drawLinks, pickOne } from '../draws.js';
import type { FaultEntry } from '../fault-entry.js';
import { connectionFaults } from './network-connections.js';
import { drawMost, drawType, OCCURRENCE, onDrawnLinks, onLinks, shareFault } from './network-template.js';
import { milliseconds, numberOf, usOf } from './template.js';

const drop: FaultEntry = {
  ...shareFault('drop', 'a fraction of the messages is dropped', OCCURRENCE, (params) => ({
    kind: 'drop',
    ppm: numberOf(params, 'ppm'),
  })),
  isCommon: true,
  draw: (random, context) =>
    onLinks(random, context, drawLinks(random, context), {
      ppm: pickOne(random, [5_000, 50_000, 200_000, 500_000]),
      ...drawMost(random),
      ...drawType(random, context),
    }),
};

const duplicate: FaultEntry = {
  ...shareFault('duplicate', 'a fraction of the messages is delivered twice in quick succession', {}, (params) => ({
    kind: 'duplicate',
    ppm: numberOf(params, 'ppm'),
  })),
  draw: (random, context) =>
    onLinks(random, context, drawLinks(random, context), {
      ppm: pickOne(random, [10_000, 100_000, 500_000]),
      ...drawType(random, context),
    }),
};

const replay: FaultEntry = {
  ...shareFault(
    'replay',
    'a fraction of the messages is delivered a second time, after a delay of `minMs` to `maxMs`. The delay can be seconds long, or as long as the whole run',
    { minMs: milliseconds, maxMs: milliseconds },
    (params) => {
      const minUs = usOf(params, 'minMs');
      return { kind: 'replay', ppm: numberOf(params, 'ppm'), minUs, maxUs: Math.max(minUs, usOf(params, 'maxMs')) };
    },
  ),
  draw(random, context) {
    const minMs = pickOne(random, [10, 500, 2_000]);
    const maxMs = pickOne(random, [1_000, 5_000, context.faultMs, 2 * context.faultMs]);
    const ppm = pickOne(random, [2_000, 20_000, 200_000]);
    const only = { ...drawMost(random), ...drawType(random, context) };
    return onDrawnLinks(random, context, { ppm, minMs, maxMs: Math.max(minMs, maxMs), ...only });
  },
};

const reorder: FaultEntry = {
  ...shareFault(
    'reorder',
    'a fraction of the messages is delayed by up to `extraMs`, so that later messages overtake them',
    { extraMs: milliseconds },
    (params) => ({ kind: 'reorder', ppm: numberOf(params, 'ppm'), extraUs: usOf(params, 'extraMs') }),
  ),
  draw: (random, context) =>
    onLinks(random, context, drawLinks(random, context), {
      ppm: pickOne(random, [20_000, 200_000, 700_000]),
      extraMs: pickOne(random, [5, 30, 200, 1_000]),
      ...drawType(random, context),
    }),
};

/** Faults that affect individual messages or connections. */
export const messageFaults: readonly FaultEntry[] = [drop, duplicate, replay, reorder, ...connectionFaults];
