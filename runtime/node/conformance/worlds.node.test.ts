import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { findNotPlain, type Plain } from '../../schema/data.js';
import type { ObservedRecord } from '../../actor/observation.js';
import { runInline, type FaultPlan, type PlannedFault, type Scenario } from '../../../sim/index.js';
import { createCalendar } from '../calendar.js';
import { carries, limitCases, parcelActors, RECEIVER_FIRST, unpackedNumbers } from './limit-cases.fixture.js';
import { runReal } from './real-arm.fixture.js';
import { timerCases } from './timer-cases.fixture.js';
import { transportCases } from './transport-cases.fixture.js';
import type { Disturbance, WorldCase } from './world-case.fixture.js';

const cases = [...transportCases, ...timerCases, ...limitCases];

const SIMULATED_MS = 6000;

/** Runs a case in simulation. Latency is constant, so messages arrive in order. */
function runSimulated(testCase: WorldCase, seed: number): readonly ObservedRecord[] {
  const nodes = testCase.nodes.map((id) => ({ id, program: 'probes', params: null, role: 'server' as const }));
  const scenario: Scenario = {
    name: 'conformance',
    programs: { probes: (node) => testCase.actors(node) },
    setup: () => ({ nodes, workload: [] }),
    latencyMs: { min: 2, max: 2 },
    ...(testCase.maxFrameBytes === undefined ? {} : { maxFrameBytes: testCase.maxFrameBytes }),
    faultMs: SIMULATED_MS,
    healMs: 10,
    faults: 'none',
    properties: { always: {}, eventually: {}, sometimes: {} },
  };
  const faults = testCase.disturbances.map((disturbance, n) => plannedFault(disturbance, n, testCase.silentMs ?? 0));
  const plan: FaultPlan = { faults };
  const result = runInline(scenario, { seed, plan }, { calendar: createCalendar(), keepTrace: true });
  expect(result.violations).toEqual([]);
  return (result.trace ?? []).flatMap((line) => (line.kind === 'observation' ? [line.record] : []));
}

function plannedFault(disturbance: Disturbance, index: number, timeoutMs: number): PlannedFault {
  const { kind, atMs, forMs } = disturbance;
  const common = { name: `${kind}-${index}`, at: { ms: atMs }, forMs, params: {} };
  switch (disturbance.kind) {
    case 'restart':
      return { ...common, fault: 'crash', target: { kind: 'node', node: disturbance.node } };
    case 'wall-clock': {
      const { node, offsetMs } = disturbance;
      return { ...common, fault: 'clock-skew', target: { kind: 'node', node }, params: { offsetMs } };
    }
    case 'cut':
      return { ...common, fault: 'partition', target: between(disturbance) };
    case 'reset':
      return { ...common, fault: 'reset', target: between(disturbance) };
    case 'half-open':
      return { ...common, fault: 'half-open', target: between(disturbance), params: { timeoutMs } };
  }
}

function between({ between: [from, to] }: { readonly between: readonly [string, string] }): PlannedFault['target'] {
  return { kind: 'links', from: [from], to: [to] };
}

describe('a simulated world', () => {
  it.each(cases)('$name', (testCase) => {
    // The cases that test message limits do not depend on the seed, so one seed is enough.
    const seeds = limitCases.includes(testCase) ? [1] : [1, 2, 3, 4, 5];
    for (const seed of seeds) {
      const records = runSimulated(testCase, seed);
      expect(testCase.check(records)).toBeUndefined();
      expect(testCase.isDone(records)).toBe(true);
    }
  });
});

describe('real TCP, clocks and timers', () => {
  it.each(cases)('$name', async (testCase) => {
    const records = await runReal(testCase);
    expect(testCase.check(records)).toBeUndefined();
    expect(testCase.isDone(records)).toBe(true);
  });
});

const leaf = fc.oneof(
  fc.constantFrom<Plain>(null, true, false, 'constructor', 'toJSON'),
  fc.constantFrom<Plain>(2 ** 31, -(2 ** 31) - 1, 2 ** 32, 2 ** 53, -(2 ** 53), 0.1, Number.MAX_VALUE, 5e-324),
  fc.integer(),
  fc.double({ noNaN: true, noDefaultInfinity: true }).map((value) => value + 0),
  fc.string({ unit: 'binary' }),
  fc.constantFrom(31, 32, 63, 64, 255, 256).map((length) => 'y'.repeat(length)),
  fc.uint8Array({ maxLength: 300 }),
);
const key = fc.oneof(fc.string(), fc.constantFrom('toJSON', 'constructor', 'hasOwnProperty', 'type', '1', ''));
const { plain } = fc.letrec<{ plain: Plain }>((tie) => ({
  plain: fc.oneof(
    { maxDepth: 4 },
    leaf as fc.Arbitrary<Plain>,
    fc.array(tie('plain'), { maxLength: 20 }),
    fc.dictionary(key, tie('plain'), { maxKeys: 20, noNullPrototype: true }),
  ),
}));

describe('simulated and real nodes', () => {
  it('carry any plain data unchanged', async () => {
    const contents = await fc.sample(
      plain.filter((value) => findNotPlain(value) === undefined),
      { numRuns: 300, seed: 12 },
    );
    const testCase = carries('any plain data', contents);
    const simulated = runSimulated(testCase, 1);
    const real = await runReal(testCase);
    expect([testCase.check(simulated), testCase.check(real)]).toEqual([undefined, undefined]);
  });

  /** Sizes around the limit, one byte apart. */
  const lengths = Array.from({ length: 100 }, (_, number) => 1860 + number);
  const padded: readonly (readonly [string, (length: number) => Plain])[] = [
    ['a text', (length) => 'x'.repeat(length)],
    ['bytes', (length) => new Uint8Array(length)],
    ['many small parts', (length) => [new Array<number>(length - 100).fill(1), 'x'.repeat(97)]],
  ];

  it.each(padded)('drop the same messages as too large for a frame: %s', async (_name, contentOf) => {
    const contents = [...lengths.map(contentOf), 'the last one, which is small'];
    const testCase: WorldCase = {
      name: 'too large',
      nodes: RECEIVER_FIRST,
      maxFrameBytes: 2000,
      actors: (node) => parcelActors(node, contents),
      disturbances: [],
      isDone: (records) => unpackedNumbers(records).at(-1) === lengths.length,
      check: () => undefined,
    };
    const simulated = unpackedNumbers(runSimulated(testCase, 1));
    const real = unpackedNumbers(await runReal(testCase));
    expect(real).toEqual(simulated);
    // Some messages arrive and some are dropped.
    expect(real.length).toBeGreaterThan(20);
    expect(real.length).toBeLessThan(lengths.length - 10);
  });
});
