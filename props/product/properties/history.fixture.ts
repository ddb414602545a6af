import { History, type Check } from './history.js';

/** The violations that `check` finds in a made-up history, whose only job is `j0`. */
export function violationsOf(
  check: Check,
  seen: Readonly<Record<string, readonly object[]>>,
  task: object = {},
  program: object = {},
): string[] {
  const job = {
    kind: 'job',
    id: 'j0',
    story: { kind: 'repair' },
    program: { task: 'a', statements: [], repairs: 1, ...program },
  };
  const setup = {
    nodes: [
      {
        params: JSON.stringify({
          tasks: [{ name: 'a', kind: 'durable', ...task }],
          archive: 'absent',
          faultPoints: {},
        }),
      },
    ],
    workload: [{ message: { value: JSON.stringify(job) } }],
  };
  const history = new History(new Map(Object.entries(seen)), { setup, faults: {} } as never);
  return [...check(history, (_name, isExcused) => isExcused)];
}

/** A call of the user for `j0`. */
export function called(call: string, value: unknown, failure = '', atMs = 0): object {
  return { call, value, failure, atMs, tookMs: 0, path: 'j0' };
}
