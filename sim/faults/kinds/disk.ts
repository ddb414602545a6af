import { pickOne } from '../draws.js';
import type { FaultEntry } from '../fault-entry.js';
import { diskFault, drawHitParams, hitRuleOf, HIT_PARAMETERS } from './disk-template.js';
import { milliseconds, onNode, usOf } from './template.js';

// Faults that make a disk slow, fail operations, or return wrong data from reads. Acknowledged data stays intact.

const slowDisk: FaultEntry = {
  ...diskFault('slow-disk', 'every disk operation takes `extraMs` longer', { extraMs: milliseconds }, (params) => ({
    extraLatencyUs: usOf(params, 'extraMs'),
  })),
  draw: (random, context) => onNode(random, context, { extraMs: pickOne(random, [1, 10, 50, 300]) }),
};

const stalledDisk: FaultEntry = {
  ...diskFault(
    'stalled-disk',
    'no disk operation completes until the fault ends; waiting operations then complete in order',
    {},
    () => ({ stalled: true }),
  ),
  // A node that is waiting for its disk is as unavailable as a paused one.
  costPerNode: 1,
};

/**
 * Shared settings for faults that can make a node halt. A halted node stays down until fault injection ends, so these
 * faults are off unless a scenario lists them.
 */
const halting = { costPerNode: 1, mayHalt: true, inSwarm: false } as const;

const syncFails: FaultEntry = {
  ...diskFault('sync-fails', 'syncs fail, and the data that they should have written is lost', {}, () => ({
    syncFails: true,
  })),
  ...halting,
};

const diskFull: FaultEntry = {
  ...diskFault('disk-full', 'writes fail after writing only some of their bytes', {}, () => ({ full: true })),
  ...halting,
};

const readFails: FaultEntry = {
  ...diskFault('read-fails', 'reads fail', {}, () => ({ readFails: true })),
  ...halting,
};

const shortReads: FaultEntry = {
  ...diskFault(
    'short-reads',
    'a read returns only a prefix of the file, without an error; the next read may be complete',
    HIT_PARAMETERS,
    (params) => ({ shortReads: hitRuleOf(params) }),
  ),
  ...halting,
  draw: (random, context) => onNode(random, context, drawHitParams(random)),
};

const corruptReads: FaultEntry = {
  ...diskFault(
    'corrupt-reads',
    'a read returns data with one bit flipped. The data on disk is intact, so the next read may be correct',
    HIT_PARAMETERS,
    (params) => ({ corruptReads: hitRuleOf(params) }),
  ),
  ...halting,
  draw: (random, context) => onNode(random, context, drawHitParams(random)),
};

export const diskFaults: readonly FaultEntry[] = [
  slowDisk,
  stalledDisk,
  syncFails,
  diskFull,
  readFails,
  shortReads,
  corruptReads,
];
