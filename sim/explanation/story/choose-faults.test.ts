import { expect, test } from 'vitest';
import { chooseFaults } from './choose-faults.js';
import type { Failure } from './failure.js';

test('of many faults, the one that has delayed a command is shown, although later ones are nearer to the violation', () => {
  const trace = [1, 70, 71, 72, 73].flatMap((atUs) => [
    { kind: 'fault', name: `f${atUs}`, what: 'do', atUs },
    { kind: 'fault', name: `f${atUs}`, what: 'undo', atUs: atUs + 5 },
  ]);
  const failure = { trace, untilUs: 80, result: { plan: { faults: [] } } } as unknown as Failure;
  expect(chooseFaults(failure, [{ fromUs: 2, untilUs: 9 }]).map(({ name }) => name)).toContain('f1');
});
