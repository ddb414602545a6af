import { expect, test } from 'vitest';
import { actor } from '../../runtime/actor/actor.js';
import { messages } from '../../runtime/schema/schema.js';
import { scenario } from '../index.js';
import { noCalendar } from '../world/probe.fixture.js';
import { runInline } from '../world/run-inline.js';
import { faultHitsOf } from './fault-hits.js';

const payer = actor(messages('payer', { send: {}, pay: {} }), {
  init: () => ({}),
  on: {
    // The second message of a turn is not a copy of the first.
    send(context) {
      for (let count = 0; count < 2; count++) context.send('b/payer', { type: 'pay' });
    },
    pay: () => undefined,
  },
});

const twoPayments = scenario({
  name: 'two-payments',
  programs: { server: () => [{ name: 'payer', definition: payer, params: null }] },
  setup: () => ({
    nodes: ['a', 'b'].map((id) => ({ id, program: 'server', params: null, role: 'server' })),
    workload: [{ atMs: 200, to: 'a/payer', message: { type: 'send' } }],
  }),
  faultMs: 1_000,
  healMs: 1_000,
  faults: { faults: [] },
  properties: {},
});

function hitsOf(fault: string, params: object, atMs: number, target: object) {
  const faults = [{ name: 'outage', fault, at: { ms: atMs }, forMs: 800, target, params }];
  return faultHitsOf(runInline(twoPayments, { seed: 1, plan: { faults } }, { calendar: noCalendar, keepTrace: true }))
    .outage;
}

const LINK = { kind: 'links', from: ['a'], to: ['b'] };

test.each([
  ['drop', {}],
  ['corrupt', {}],
  ['partition-partial', {}],
  ['duplicate', {}],
  ['replay', { minMs: 900, maxMs: 900 }],
])('%s does not hit a message that it lets through unchanged', (fault, params) => {
  const hitsWith = (ppm: number) => hitsOf(fault, { ppm, ...params }, 100, LINK);
  expect(hitsWith(1_000_000)).toEqual(['pay from a to b']);
  expect(hitsWith(1)).toEqual([]);
});

test.each([
  ['slow-link', { extraMs: 50 }],
  ['hold', { order: 'sent' }],
  ['reorder', { ppm: 1_000_000, extraMs: 50 }],
])('%s with a type hits only messages of that type', (fault, params) => {
  expect(hitsOf(fault, { ...params, type: 'pay' }, 100, LINK)).toEqual(['pay from a to b']);
  expect(hitsOf(fault, { ...params, type: 'refund' }, 100, LINK)).toEqual([]);
});

test('a crash hits a node that has had no turn', () => {
  expect(hitsOf('crash', {}, 0, { kind: 'node', node: 'b' })).toContain('b before its first turn');
});
