import { describe, expect, it } from 'vitest';
import { actor } from '../../runtime/actor/actor.js';
import { messages, t } from '../../runtime/schema/schema.js';
import type { Properties } from '../properties/property.js';
import type { Scenario } from '../scenario.js';
import { noCalendar as calendar, quiet } from './probe.fixture.js';
import { runInline } from './run-inline.js';

const talks = messages('talk', { go: { to: t.string }, hello: {}, late: {} });

/** Sends an ask to the given address and waits for the reply. */
const asker = actor(talks, {
  init: () => ({}),
  on: {
    go(context, _state, { to }) {
      context.ask(to, { type: 'hello' }, { timeoutMs: 500 });
      context.setTimer('late', 700, { type: 'late' });
    },
  },
});

const never: Properties = { ...quiet, eventually: { answered: () => ({ end: () => 'no answer came' }) } };

function scenarioOf(healMs: number, properties: Properties): Scenario {
  const nodes = ['n1', 'n2', 'n3'].map((id) => ({ id, program: 'asker', params: null, role: 'server' as const }));
  return {
    name: 'talk',
    programs: { asker: () => [{ name: 'asker', definition: asker, params: null }] },
    setup: () => ({ nodes, workload: [{ atMs: 10, to: 'n1/asker', message: { type: 'go', to: 'n2/nobody' } }] }),
    faultMs: 100,
    healMs,
    faults: 'none',
    properties,
  };
}

const messageOf = (healMs: number): string =>
  runInline(scenarioOf(healMs, never), { seed: 1 }, { calendar }).violations[0]!.message;

describe('a run that must make progress', () => {
  it('is reported as stalled if no event is pending, with what each node is waiting for', () => {
    expect(messageOf(5_000)).toMatch(
      /^no answer came; stalled: no events were pending after 7\d\d ms\. n1: waiting for a message; n2: waiting for a message; n3: waiting for a message$/,
    );
  });

  it('is not stalled while a timer is pending', () => {
    expect(messageOf(300)).toBe('no answer came');
  });

  it('does not blame a stall for a property that throws', () => {
    const broken: Properties = { ...quiet, eventually: { answered: () => ({ end: () => JSON.parse('') as string }) } };
    const [violation] = runInline(scenarioOf(5_000, broken), { seed: 1 }, { calendar }).violations;
    expect(violation!.message).toMatch(/^the property itself threw (?!.*stalled)/);
  });

  it('can go idle if no liveness property fails', () => {
    expect(runInline(scenarioOf(5_000, quiet), { seed: 1 }, { calendar }).violations).toEqual([]);
  });

  it('reports which nodes are down', () => {
    const scenario: Scenario = { ...scenarioOf(5_000, never), core: () => ['n1', 'n3'] };
    const crash = {
      name: 'c',
      fault: 'crash',
      at: { ms: 20 },
      target: { kind: 'node' as const, node: 'n2' },
      params: {},
    };
    const { violations } = runInline(scenario, { seed: 1, plan: { faults: [crash] } }, { calendar });
    expect(violations[0]!.message).toMatch(/n1: waiting for a message; n2: down; n3: waiting for a message$/);
  });
});
