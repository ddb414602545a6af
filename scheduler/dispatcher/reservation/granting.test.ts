import { expect, it } from 'vitest';
import { DEFAULT_SCHEDULER_OPTIONS } from '../../options.js';
import { supplyForLine } from './granting.js';
import type { Leadership } from '../../election/leadership.js';
import type { DispatcherContext } from '../messages.js';
import { newDispatcherState, startLeadership, type LeaderState } from '../state.js';
import type { KnownWorker } from '../workers/roster.js';
import type { PendingRequest } from './state.js';

const context = { node: 'n1', nowMs: () => 0 } as DispatcherContext;

function workerOf(name: string, announcement: object): KnownWorker {
  return { name, announcement, unroutedTypes: null, probed: { address: `${name}/runner`, session: '' } } as KnownWorker;
}

/** A dispatcher whose workers have just responded to a probe. */
function leaderOf(workers: readonly KnownWorker[]): LeaderState {
  const state = startLeadership(newDispatcherState(DEFAULT_SCHEDULER_OPTIONS), { token: 1 } as Leadership, 0);
  state.leadership.roster.workers = workers;
  const contact = { session: '', answeredMs: 0, trustedUntilMs: Infinity, probe: null, clockWrites: null };
  for (const { probed } of workers) state.leadership.liveness.contacts.set(probed.address, contact);
  return state;
}

function requestFor(wanted: number): PendingRequest {
  const question: Partial<PendingRequest> = {
    executionIds: Array.from({ length: wanted }, (_, n) => `mail=${n}`),
    types: null,
  };
  return question as PendingRequest;
}

it.each([
  [4, ['n1', 'n2', 'n1', 'n2']],
  [5, ['n1', 'n1', 'n2', 'n2']],
])('when requests want %i of four free slots, the slots come from %j', (wanted, order) => {
  const workers = ['n1', 'n2'].map((name) => workerOf(name, { slots: 2 }));
  const state = leaderOf(workers);
  state.leadership.reservations.waiting.push(requestFor(wanted));
  const supply = supplyForLine(context, state)!;
  expect(order.map(() => supply.take(supply.workers)?.name)).toEqual(order);
});

it.each([1, 30])('no worker prefetches while another has an idle slot, when requests want %i slots', (wanted) => {
  const announcements = { n1: { slots: 1, prefetch: 3 }, n2: { slots: 2 } };
  const workers = Object.entries(announcements).map(([name, announcement]) => workerOf(name, announcement));
  const state = leaderOf(workers);
  state.leadership.reservations.waiting.push(requestFor(wanted));
  const supply = supplyForLine(context, state)!;
  const taken = Array.from({ length: 7 }, () => supply.take(supply.workers)?.name);
  expect(taken.slice(3)).toEqual(['n1', 'n1', 'n1', undefined]);
});
