import { describe, expect, it } from 'vitest';
import { actor, type ActorSpec } from '../../runtime/actor/actor.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import { messages, t } from '../../runtime/schema/schema.js';
import { mistakenLetters } from '../hunt/outcomes/dead-letter-totals.js';
import type { RunResult } from '../run.js';
import type { RunSpec, Scenario, Setup, WorkItem } from '../scenario.js';
import { runInline } from './run-inline.js';

const Counter = messages('counter', { add: { by: t.int }, reset: {}, tell: { to: t.string, what: t.plain } });
const counter = actor(Counter, {
  init: () => ({ total: 0 }),
  on: {
    add: (_context, state, { by }) => void (state.total += by),
    tell: (context, _state, { to, what }) => context.send(to, what as { readonly type: string }),
  },
});
const newer = actor(messages('newer', { add: { by: t.string } }), { init: () => ({}), on: {} });

function run(workload: readonly WorkItem[], more: Partial<Scenario> = {}, spec: Partial<RunSpec> = {}): RunResult {
  const scenario: Scenario = {
    name: 'letters',
    programs: {
      one: () => [{ name: 'counter', definition: counter, params: null }],
      two: () => [{ name: 'counter', definition: newer, params: null }],
    },
    setup: () => ({
      nodes: ['n1', 'n2'].map((id) => ({ id, program: 'one', params: null, role: 'server' })),
      workload,
    }),
    faultMs: 100,
    healMs: 100,
    faults: 'none',
    properties: {},
    ...more,
  };
  return runInline(scenario, { seed: 1, ...spec }, { calendar: createCalendar() });
}

const tell = (to: string, what: WorkItem['message'], atMs = 10): WorkItem => ({
  atMs,
  to: 'n1/counter',
  message: { type: 'tell', to, what },
});

describe('a workload that no actor accepts', () => {
  it.each([
    [
      'n1/coutner',
      { type: 'reset' },
      'workload[1].to: n1/coutner: no such actor; n1 has counter; did you mean "counter"?',
    ],
    ['n1', { type: 'reset' }, 'workload[1].to: n1: no such actor; n1 has counter'],
    [
      'n1/counter',
      { type: 'rest' },
      'workload[1].message.type: n1/counter does not accept "rest"; it accepts add, reset, tell; did you mean "reset"?',
    ],
    ['n1/counter', { type: 'add' }, 'workload[1].message: invalid message for n1/counter: counter.add.by: missing'],
    [
      'n1/counter',
      { type: 'add', by: 1.5 },
      'workload[1].message: invalid message for n1/counter: counter.add.by: expected a safe integer, got number',
    ],
  ])('makes the scenario invalid: %s %j', (to, message, fault) => {
    const workload = [
      { atMs: 1, to: 'n2/counter', message: { type: 'reset' } },
      { atMs: 1, to, message },
    ];
    expect(() => run(workload)).toThrow(fault);
  });

  it('is allowed if other nodes have the actor', () => {
    const setup = (): Setup => ({
      nodes: [
        { id: 'n1', program: 'none', params: null, role: 'server' },
        { id: 'n2', program: 'one', params: null, role: 'server' },
      ],
      workload: [{ atMs: 20, to: 'n1/counter', message: { type: 'reset' } }],
    });
    const one = (): readonly ActorSpec[] => [{ name: 'counter', definition: counter, params: null }];
    expect(run([], { setup, programs: { one, none: () => [] } }).deadLetters).toMatchObject([{ to: 'n1/counter' }]);
    expect(() => run([], { setup, programs: { one: () => [], none: () => [] } })).toThrow('n1 has no actors');
  });

  it('is allowed for a child actor, for another version, or in a saved setup', () => {
    const toChild: WorkItem = { atMs: 20, to: 'n1/counter/child', message: { type: 'any' } };
    expect(run([toChild]).deadLetters).toMatchObject([{ to: 'n1/counter/child', reason: 'no-such-actor' }]);
    const toNewer: WorkItem = { atMs: 20, to: 'n1/counter', message: { type: 'add', by: 'x' } };
    expect(() => run([toNewer])).toThrow('expected a safe integer');
    expect(run([toNewer], { faults: { faults: ['crash'], builds: { one: ['two'] } } }).violations).toEqual([]);
    const nodes = [{ id: 'n1', program: 'one', params: null, role: 'server' as const }];
    const saved = run([], {}, { setup: { nodes, workload: [toNewer] } });
    expect(saved.deadLetters).toMatchObject([{ to: 'n1/counter', reason: 'malformed', count: 1 }]);
  });
});

describe('undeliverable messages', () => {
  it('are counted by address, type and reason, with the first example of each', () => {
    const { deadLetters, verdict } = run([
      tell('n2/coutner', { type: 'reset' }),
      tell('n2/coutner', { type: 'reset' }, 20),
      tell('n2/counter', { type: 'add', by: 'one' }),
      tell('n2/counter', { type: 'reset' }),
      tell('n3/counter', { type: 'reset' }),
      tell('n2', { type: 'reset' }),
    ]);
    expect(verdict).toBe('passed');
    const received = (deadLetters ?? []).map(({ to, type, reason, count, from }) => [to, type, reason, count, from]);
    expect(received.sort()).toEqual([
      ['n2', 'reset', 'no-such-actor', 1, 'n1/counter'],
      ['n2/counter', 'add', 'malformed', 1, 'n1/counter'],
      ['n2/counter', 'reset', 'unhandled', 1, 'n1/counter'],
      ['n2/coutner', 'reset', 'no-such-actor', 2, 'n1/counter'],
      ['n3/counter', 'reset', 'unknown-peer', 1, 'n1/counter'],
    ]);
    const malformed = deadLetters?.find(({ reason }) => reason === 'malformed');
    expect(malformed?.detail).toBe('counter.add.by: expected a safe integer, got string');
    expect(malformed?.atMs).toBeGreaterThan(10);
  });

  it.each([
    [['add', 'rest'], 'the actor has a handler for rest, which counter does not declare'],
    [['Reset', 'ad'], 'the actor has a handler for Reset, ad, which counter does not declare'],
    [['add'], ''],
  ])('are reported as mistakes if a handler name is misspelt: %j', (handled, detail) => {
    const on = Object.fromEntries(handled.map((type) => [type, () => undefined]));
    const misspelt = { messages: Counter, init: () => ({}), on }; // actor() would refuse it.
    const programs = {
      one: (node: string) => [{ name: 'counter', definition: node === 'n1' ? counter : misspelt, params: null }],
    };
    const { deadLetters } = run([tell('n2/counter', { type: 'reset' })], { programs });
    expect(deadLetters).toMatchObject([{ reason: 'unhandled', to: 'n2/counter', detail }]);
    expect(mistakenLetters(deadLetters)).toHaveLength(detail === '' ? 0 : 1);
  });

  it("include messages larger than the scenario's maxFrameBytes", () => {
    const workload = [tell('n2/counter', { type: 'add', by: 1, padding: 'x'.repeat(5000) })];
    expect(run(workload).deadLetters).toMatchObject([{ reason: 'malformed' }]);
    expect(run(workload, { maxFrameBytes: 5000 }).deadLetters).toMatchObject([
      { reason: 'too-large', to: 'n2/counter' },
    ]);
  });

  it('are counted separately up to a limit of kinds', () => {
    const workload = Array.from({ length: 200 }, (_, i) => tell(`n2/x${i}`, { type: 'reset' }));
    const { deadLetters = [] } = run(workload);
    expect(deadLetters.length).toBe(65);
    expect(deadLetters.reduce((sum, { count }) => sum + count, 0)).toBe(200);
  });

  it('do not include replies to the workload', () => {
    const polite = actor(Counter, { init: () => ({}), on: { reset: (context) => context.reply({ type: 'done' }) } });
    const programs = { one: () => [{ name: 'counter', definition: polite, params: null }] };
    const workload = [{ atMs: 20, to: 'n1/counter', message: { type: 'reset' } }];
    expect(run(workload, { programs })).not.toHaveProperty('deadLetters');
  });

  it('are absent from the result if there were none', () => {
    expect(run([tell('n2/counter', { type: 'add', by: 1 })])).not.toHaveProperty('deadLetters');
  });
});
