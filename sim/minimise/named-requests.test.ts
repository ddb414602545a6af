import { expect, it } from 'vitest';
import type { PlannedFault } from '../faults/plan.js';
import type { Violation } from '../properties/property.js';
import { tryNamedRequests } from './named-requests.js';
import type { RunCase } from './run-case.js';

const at = { on: 'actor:write', subject: 'jobs (complete)', occurrence: 3, node: 'n2' };
const hold: PlannedFault = {
  name: 'late-writes-1',
  fault: 'hold',
  at,
  target: { kind: 'links', from: ['n2'], to: ['n1', 'c1'] },
  forMs: 4000,
  params: { order: 'sent' },
};
const runCase: RunCase = {
  seed: 1,
  plan: { faults: [hold], processes: {} },
  setup: {
    nodes: ['n1', 'n2', 'c1'].map((id) => ({ id, program: id, params: null, role: id === 'c1' ? 'client' : 'server' })),
    workload: ['j1', 'j2', 'j3', 'j21'].map((id) => ({ atMs: 0, to: 'c1/process', message: { type: 'add', id } })),
  },
};
const violation = { message: 'j2 was completed twice' } as Violation;

/** The candidates that are tried if none fails. */
function withNamedRequests(failing: RunCase, broken: Violation, firstWrites: readonly object[] = []): RunCase[] {
  return [
    ...tryNamedRequests<RunCase, unknown>(failing, broken, {
      *trace() {
        yield* [];
        return { firstWrites };
      },
      *stillFails(candidate) {
        yield candidate;
        return false;
      },
    }),
  ];
}

it('keeps the requests that the violation names, and aims the fault at their first activity on each server', () => {
  const candidates = withNamedRequests(runCase, violation);
  for (const { setup } of candidates) expect(setup.workload).toEqual([runCase.setup.workload[1]]);
  expect(candidates.map(({ plan }) => plan.faults)).toEqual([
    [{ ...hold, at: { ...at, occurrence: 1 } }],
    [{ ...hold, at: { ...at, occurrence: 1, node: 'n1' }, target: { kind: 'links', from: ['n1'], to: ['n2', 'c1'] } }],
    [hold],
  ]);
});

it('aims a pause at each write of the first request, if the client has made up the ids', () => {
  const pause = { ...hold, name: 'long-pause-1', fault: 'pause', target: { kind: 'node', node: 'n2' } } as const;
  const writes = [{ node: 'n1', subject: 'other (complete)', atMs: 5, timeoutMs: 1000 }];
  const plan = { faults: [pause], processes: {} };
  const [, long, short] = withNamedRequests({ ...runCase, plan }, { message: 'order2 is lost' } as Violation, writes);
  expect(long?.setup.workload).toEqual([runCase.setup.workload[0]]);
  const aimed = { at: { subject: 'other (complete)', occurrence: 1, node: 'n1' }, target: { node: 'n1' } };
  expect(long?.plan.faults).toMatchObject([{ ...aimed, forMs: 10_000 }]);
  expect(short?.plan.faults).toMatchObject([{ ...aimed, forMs: 1200 }]);
});

it('replaces many faults with one partition of a server that the violation names', () => {
  const cut = { name: 'cut', fault: 'partition-ring', at: { ms: 5 }, target: { kind: 'all' }, params: {} } as const;
  const plan = { faults: [cut, cut, cut, cut], processes: {} };
  const [first] = withNamedRequests({ ...runCase, plan }, { message: 'n2 leads too' } as Violation);
  expect(first?.setup.workload).toEqual([]);
  expect(first?.plan.faults).toMatchObject([{ fault: 'partition', at: cut.at, target: { from: ['n2'], to: ['n1'] } }]);
});

it('leaves a run without processes to delta debugging', () => {
  expect(withNamedRequests({ ...runCase, plan: { faults: [hold] } }, violation)).toEqual([]);
});
