import { t } from '../../../runtime/schema/schema.js';
import type { CrashKind } from '../../disk/index.js';
import { pickOne } from '../draws.js';
import type { FaultEntry, FaultParams } from '../fault-entry.js';
import { forNodes, milliseconds, numberOf, onNode, wholeNumber, usOf, releaseNodes } from './template.js';

const loss = t.optional(t.oneOf('power', 'process'));

function lossOf(params: FaultParams): CrashKind {
  return params['loss'] === 'process' ? 'process' : 'power';
}

const crash: FaultEntry = {
  ...forNodes,
  name: 'crash',
  isCommon: true,
  describes:
    'the node stops immediately and loses its in-memory state. With `loss: "power"`, the disk keeps synced data but may lose unsynced writes. With `loss: "process"`, it keeps all completed writes',
  parameters: { loss },
  costPerNode: 1,
  begin(control, { nodes }, params, name) {
    for (const node of nodes) control.crash(node, name, lossOf(params));
  },
  end: releaseNodes,
  draw: (random, context) => onNode(random, context, { loss: pickOne(random, ['power', 'power', 'process']) }),
};

const crashLoop: FaultEntry = {
  ...forNodes,
  name: 'crash-loop',
  describes:
    'the node crashes repeatedly. Each time it is down for `downMs`, restarts, and crashes again within `upMs`, possibly during recovery. After the number of crashes given by `crashes`, it stays up',
  parameters: {
    loss,
    crashes: wholeNumber('an integer from 1 to 100', 1, 100),
    downMs: milliseconds,
    upMs: milliseconds,
  },
  costPerNode: 1,
  begin() {},
  proceed(control, { nodes }, params, name, cursor) {
    const isUp = cursor % 2 === 1;
    for (const node of nodes) {
      if (isUp) control.release(node, name);
      else control.crash(node, name, lossOf(params));
    }
    if (!isUp) return { cursor: cursor + 1, afterUs: usOf(params, 'downMs') };
    if (cursor + 1 >= 2 * numberOf(params, 'crashes')) return undefined;
    return { cursor: cursor + 1, afterUs: control.drawFor(name, cursor, numberOf(params, 'upMs') + 1) * 1000 };
  },
  end: releaseNodes,
  draw(random, context) {
    return onNode(random, context, {
      loss: pickOne(random, ['power', 'power', 'process']),
      crashes: random.between(2, 8),
      downMs: pickOne(random, [1, 20, 300]),
      // The smallest values make the next crash happen during recovery, which takes a few milliseconds.
      upMs: pickOne(random, [3, 10, 100, 1_500]),
    });
  },
};

const pause: FaultEntry = {
  ...forNodes,
  name: 'pause',
  isCommon: true,
  describes:
    'the node freezes, as in a long garbage collection; events that arrive meanwhile are handled afterwards, in order',
  parameters: {},
  costPerNode: 1,
  begin(control, { nodes }, _params, name) {
    for (const node of nodes) control.pause(node, name);
  },
  end(control, { nodes }, _params, name) {
    for (const node of nodes) control.unpause(node, name);
  },
  draw: (random, context) => onNode(random, context, {}),
};

const slowNode: FaultEntry = {
  ...forNodes,
  name: 'slow-node',
  describes:
    'the node takes `turnUs` microseconds to handle each message. Events that arrive faster are queued in order',
  parameters: { turnUs: wholeNumber('microseconds, 1 to 10000000', 1, 10_000_000) },
  begin(control, { nodes }, params, name) {
    for (const node of nodes) control.addTurnTime(node, name, numberOf(params, 'turnUs'));
  },
  end(control, { nodes }, _params, name) {
    for (const node of nodes) control.removeTurnTime(node, name);
  },
  draw: (random, context) => onNode(random, context, { turnUs: pickOne(random, [50, 500, 3_000, 20_000, 150_000]) }),
};

export const processFaults: readonly FaultEntry[] = [crash, crashLoop, pause, slowNode];
