// Writes by `coordinatorClient` and by `txn` messages take effect once, under a partition that outlasts the store's request ids.
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { createCalendar } from '../../runtime/node/calendar.js';
import { sized } from '../../test-support/long-run.fixture.js';
import { triedSeeds } from '../../sim/hunt/tried-seeds.fixture.js';
import { scenario } from '../../sim/define-scenario.js';
import type { PlannedFault } from '../../sim/faults/plan.js';
import { runInlineAsync } from '../../sim/process/microtasks.js';
import { nodeProcess } from '../../sim/process/node-process.js';
import type { Scenario } from '../../sim/scenario.js';

const MAIN = fileURLToPath(new URL('../../dist/props/coordination/writer.fixture.js', import.meta.url));
const NODES = ['n1', 'n2', 'n3'];
const CUT_OFF: PlannedFault = {
  name: 'cut-off',
  fault: 'partition',
  at: { on: 'halfway', occurrence: 1 },
  target: { kind: 'observer' },
  forMs: 9000,
  params: {},
};

const properties: Scenario['properties'] = {
  always: {
    writesTakeEffectOnce: () => {
      const applied = new Set<unknown>();
      const outcomes = new Map<unknown, unknown>();
      return {
        watches: ['write-applied', 'write-ended'],
        observe({ observation: { type, value, outcome } }) {
          if (type === 'write-ended') outcomes.set(value, outcome);
          else if (applied.has(value)) return `the write of ${value} took effect twice`;
          else applied.add(value);
          if (value !== 'last') return undefined;
          const wrong = [...outcomes].find(([one, said]) => said === (applied.has(one) ? 'refused' : 'acknowledged'));
          return wrong && `the write of ${wrong[0]} was ${wrong[1]}, but the store shows the opposite`;
        },
      };
    },
  },
  sometimes: {
    lateRetryRefused: () => ({
      watches: ['write-ended'],
      observe: ({ observation }) => observation.outcome === 'unknown',
    }),
    repeatedElsewhere: () => ({ watches: ['repeated-elsewhere'], observe: () => true }),
    allWritten: () => ({ watches: ['write-applied'], observe: ({ observation }) => observation.value === 'last' }),
  },
};

function exactlyOnce(backend: string): Scenario {
  return scenario({
    name: 'exactly-once',
    programs: Object.fromEntries(
      NODES.map((NODE) => [NODE, () => [nodeProcess(MAIN, { env: { NODE, BACKEND: backend } })]]),
    ),
    setup: () => ({ nodes: NODES.map((id) => ({ id })) }),
    faults: { faults: [], scripted: () => [CUT_OFF] },
    faultMs: 14_000,
    healMs: 60_000,
    endsWhen: 'allWritten',
    properties,
  });
}

describe.each(['raft', 'lease', 'replicated lease'])('%s', (backend) => {
  it.each(triedSeeds(sized(1, 10)))('passes seed %i', async (seed) => {
    const { violations, reached } = await runInlineAsync(
      exactlyOnce(backend),
      { seed },
      { calendar: createCalendar() },
    );
    expect(violations).toEqual([]);
    expect(reached).toEqual({ lateRetryRefused: 1, repeatedElsewhere: 1, allWritten: 1 });
  });
});
