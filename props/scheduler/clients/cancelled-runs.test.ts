import { expect, test } from 'vitest';
import type { LoggedRun } from '../run-log.js';
import { statesAfterCancellation } from './cancelled-runs.js';

const GRACE_MS = 1_000;
const steps = [
  { id: 'charge', after: [], undo: {} },
  { id: 'ship', after: ['charge'] },
  { id: 'invoice', after: ['ship'], undo: {} },
].map((step) => ({ ...step, executor: { kind: 'shell' } }));
const tasks = new Map([['order', { executor: { kind: 'workflow', steps } }]]) as never;

const part = (name: string, state: string, work?: object) =>
  ({ executionId: `order=1+${name}`, states: [{ state }], works: work ? [work] : [] }) as unknown as LoggedRun;
const stubborn = (name: string, ms: number) => part(name, 'CANCELLED', { abortedMs: 0, endedMs: ms });
const finished = (name: string) => part(name, 'CANCELLED', { result: { ok: true } });
const [charged, refunded] = [part('charge', 'SUCCEEDED'), part('charge+undo', 'SUCCEEDED')];

test.each<[string, string, LoggedRun[]]>([
  ['a failed compensation', 'FAILED', [charged, part('charge+undo', 'FAILED')]],
  ['a compensated step that outlasts the grace period', 'CANCELLED FAILED', [stubborn('charge', GRACE_MS), refunded]],
  ['a last step without an undo that finishes', 'CANCELLED SUCCEEDED', [charged, finished('ship')]],
])('%s lets a cancelled run end as %s', (_what, states, parts) => {
  expect(statesAfterCancellation(parts, tasks, GRACE_MS).join(' ')).toBe(states);
});

test.each<[string, LoggedRun[]]>([
  ['a run without steps', []],
  ['a failed step', [charged, part('ship', 'FAILED'), refunded]],
  ['a compensation that has not ended', [charged, part('charge+undo', 'PENDING')]],
  ['a step that stops within the grace period', [stubborn('charge', 0.8 * GRACE_MS), refunded]],
  ['a stubborn step without an undo', [charged, stubborn('ship', GRACE_MS), refunded]],
  ['a stubborn attempt of a compensation', [charged, { ...refunded, works: stubborn('any', GRACE_MS).works }]],
  ['a last step that does not finish', [charged, part('ship', 'CANCELLED')]],
  ['a last step with an undo', [charged, part('ship', 'SUCCEEDED'), finished('invoice')]],
  ['a last step that finishes in a run that compensates', [charged, finished('ship'), refunded]],
  ['a last step of a workflow that is no saga', [finished('ship')]],
])('%s excuses no other state', (_what, parts) => {
  expect(statesAfterCancellation(parts, tasks, GRACE_MS)).toEqual(['CANCELLED']);
});
