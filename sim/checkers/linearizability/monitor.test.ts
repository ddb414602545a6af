import { expect, it } from 'vitest';
import { Judge, type EndOfRun } from '../../index.js';
import { casRegister, linearizableHistory, type ToldEvent } from './index.js';

type Step = readonly [node: string, type: ToldEvent['type'], f: string, value: number | null];

/** Runs the monitor on these events. The nth event is step n and happens at n ms. Each node acts as one process. */
function violationOf(steps: readonly Step[]): unknown {
  const setup = { nodes: [], workload: [] };
  const linearizable = () =>
    linearizableHistory(casRegister(0), ({ observation }) => observation as unknown as ToldEvent);
  const checker = new Judge({ properties: { always: { linearizable } } }, setup);
  steps.forEach(([node, type, f, value], index) => {
    const observation = { type, process: node, f, key: null, value };
    checker.observe({
      node,
      step: index + 1,
      atUs: 1000 * (index + 1),
      actor: 'a',
      incarnation: 1,
      lamport: 0,
      observation,
    });
  });
  checker.end({ simulatedMs: 500 } as EndOfRun, 'bystander:99');
  return checker.violations[0];
}

const write: readonly Step[] = [
  ['w', 'invoke', 'write', 1],
  ['w', 'ok', 'write', 1],
];
const asks = (node: string): Step => [node, 'invoke', 'read', null];
const gets = (node: string, value: number): Step => [node, 'ok', 'read', value];

it.each<[string, readonly Step[], string]>([
  ['a stale read', [...write, asks('r'), gets('r', 0), asks('r'), gets('r', 1)], 'r:4'],
  ['a read of a value that was never written', [asks('r'), ...write, gets('r', 7)], 'r:4'],
  [
    'the second read of a process',
    [...write, asks('r'), gets('r', 1), asks('r'), asks('s'), gets('s', 1), gets('r', 0)],
    'r:8',
  ],
])('reports %s at the step of the response', (_, steps, step) => {
  expect(violationOf(steps)).toMatchObject({ step, atMs: Number(step.slice(2)), foundAtEnd: 'culprit' });
});
