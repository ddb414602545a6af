import { casRegister, checkLinearizable, type Algorithm } from '../sim/checkers/linearizability/index.js';
import { generatedHistory } from './generated-history.js';
import { hasPublishedCases, publishedCases, type PublishedCase } from './published-histories.js';
import type { Figure } from './simulation.js';

/**
 * Benchmarks the linearizability checkers on one core. The third-party histories are checked first, so their times
 * include JIT warm-up.
 */
export function measureCheckers(log: (what: string) => void): readonly Figure[] {
  const figures: Figure[] = [];
  const measure = (name: string, run: () => void): void => {
    log(name);
    const startedMs = performance.now();
    run();
    figures.push({ name, value: performance.now() - startedMs, unit: 'ms' });
  };
  if (hasPublishedCases()) {
    const logs = publishedCases('porcupine').filter(({ name }) => name.startsWith('porcupine/jepsen/'));
    const keyed = publishedCases('porcupine').filter(({ name }) => name.startsWith('porcupine/kv/'));
    const knossos = publishedCases('knossos');
    measure(`${logs.length} Jepsen etcd logs, parsed and checked`, () => checkAll(logs, 'wgl'));
    measure('the same with the jit algorithm', () => checkAll(logs, 'jit'));
    measure(`${keyed.length} Porcupine key-value logs`, () => checkAll(keyed, 'wgl'));
    measure(`${knossos.length} Knossos histories`, () => checkAll(knossos, 'wgl'));
    measure('the same with the jit algorithm', () => checkAll(knossos, 'jit'));
  } else {
    log('skipping the published histories, which were not found');
  }
  const register = generatedHistory(10_000, 10, 1, 2_000);
  measure('10,000 operations, 10 clients, one register', () => checkGenerated(register, 'wgl'));
  const store = generatedHistory(100_000, 50, 100, 2_000);
  measure('100,000 operations, 50 clients, 100 registers', () => checkGenerated(store, 'wgl'));
  measure('the same with the jit algorithm', () => checkGenerated(store, 'jit'));
  return figures;
}

function checkAll(cases: readonly PublishedCase[], algorithm: Algorithm): void {
  for (const { name, model, isLinearizable, read } of cases) {
    const { verdict } = checkLinearizable(model, read().operations, { algorithm });
    if (verdict !== (isLinearizable ? 'legal' : 'illegal'))
      throw new Error(`${name} got the wrong verdict: ${verdict}`);
  }
}

function checkGenerated(operations: ReturnType<typeof generatedHistory>, algorithm: Algorithm): void {
  const { verdict } = checkLinearizable(casRegister(0), operations, { algorithm, stepsMax: 100_000_000 });
  if (verdict !== 'legal') throw new Error(`a generated history got the wrong verdict: ${verdict}`);
}
