import { assert } from '../../../runtime/assert.js';
import type { Plain } from '../../../runtime/schema/data.js';
import type { Random } from '../../../runtime/ports.js';
import type { Type } from '../../../runtime/schema/schema.js';
import { drawCrashable, drawDurationMs } from '../draws.js';
import type { DrawContext, DrawnFault, FaultParams, FaultEntry } from '../fault-entry.js';

export const milliseconds = wholeNumber('milliseconds, a non-negative integer', 0, 86_400_000);
export const offset = wholeNumber(
  'milliseconds, an integer; negative moves the clock back',
  -10 * 366 * 86_400_000,
  10 * 366 * 86_400_000,
);
export const share = wholeNumber('parts per million, 0 to 1000000', 0, 1_000_000);

const plain = { bothWays: false, lasts: true, costPerNode: 0, mayHalt: false, inSwarm: true } as const;
export const forNodes = { ...plain, concerns: 'nodes' } as const;
export const forLinks = { ...plain, concerns: 'links' } as const;

export function onNode(random: Random, context: DrawContext, params: FaultParams): DrawnFault | undefined {
  const node = drawCrashable(random, context);
  const forMs = drawDurationMs(random, context);
  return node === undefined ? undefined : { target: { kind: 'node', node }, forMs, params };
}

export function numberOf(params: FaultParams, name: string): number {
  const value = params[name];
  assert(typeof value === 'number', `parameter ${name} should have been validated`);
  return value;
}

export function wholeNumber(describes: string, least: number, most: number): Type<Plain> {
  return {
    describes,
    check: (value, path) =>
      Number.isSafeInteger(value) && (value as number) >= least && (value as number) <= most && !Object.is(value, -0)
        ? undefined
        : `${path}: expected ${describes}, got ${JSON.stringify(value) ?? 'nothing'}`,
  };
}

/** Ends a fault that crashed its nodes. */
export const releaseNodes: FaultEntry['end'] = (control, { nodes }, _params, name) => {
  for (const node of nodes) control.release(node, name);
};

/** Reads a parameter in milliseconds, and returns microseconds. */
export function usOf(params: FaultParams, name: string): number {
  return numberOf(params, name) * 1000;
}
