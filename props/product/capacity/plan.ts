// The constants and the plan that all processes of `product-capacity` share. That scenario tries to overfill a tiny
// store.
import { required } from '../../required.js';

/** The ways in which an application can add its bytes to the store. */
export const WRITERS = [
  'inputs',
  'results',
  'checkpoints',
  'ticks',
  'workflows',
  'steps',
  'concurrent-steps',
  'steps-after-signal',
  'child-inputs',
  'child-results',
  'grandchildren',
  'signals',
  'continuations',
  'compensations',
  'oversized',
  'order-keys',
  'second-signals',
  'sagas',
] as const;
export type Writer = (typeof WRITERS)[number];

/** The choices of one seed. With `isRemote`, a remote worker runs the tasks. */
export type Plan = { readonly writers: readonly Writer[]; readonly slots: number; readonly isRemote: boolean };

export const CAPACITY_BYTES = 600_000;
export const VALUE_BYTES = 20_000;
/** Each writer tries to store this many values, which is three times the capacity. */
export const VALUES = 90;
export const TOKEN = '0123456789abcdef'.repeat(4);
export const CONNECTION = { url: 'http://n1:7200', token: TOKEN, allowPlaintext: true };

export function largeValue(): string {
  return 'x'.repeat(VALUE_BYTES);
}

export function readPlan(): Plan {
  return JSON.parse(required(process.env['PLAN'], 'PLAN')) as Plan;
}
