import { expect, test } from 'vitest';
import { consoleOf } from './processes.js';

test("the console has the lines of a process and of its actors' handlers", () => {
  const printed = (actor: string, step: number, text: string) => ({
    ...{ node: 'n1', incarnation: 1, lamport: step, atUs: 1000 * step, actor, step },
    observation: { type: 'process-output', stream: 'stdout', text },
  });
  expect(consoleOf([printed('process', 1, 'a\nb\n'), printed('raft', 2, 'c\n')])).toEqual([
    { atMs: 1, step: 'n1:1', stream: 'stdout', text: 'a' },
    { atMs: 1, step: 'n1:1', stream: 'stdout', text: 'b' },
    { atMs: 2, step: 'n1:2', stream: 'stdout', text: 'c' },
  ]);
});
