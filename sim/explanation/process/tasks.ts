import type { StepAddress } from '../../../runtime/actor/envelope.js';
import type { RanLine } from '../../world/host/machine.js';
import type { ProcessStep } from './process-steps.js';

/** One piece of asynchronous work, such as the handling of a request: some lines, and all that follow their awaits. */
export interface Task {
  /** In order. */
  readonly steps: ProcessStep[];
  readonly lines: { readonly line: RanLine; readonly step: ProcessStep }[];
}

/** Two tasks that ran the same code at overlapping times. `second` started while `first` had not finished. */
export interface Overlap {
  readonly first: Task;
  readonly second: Task;
}

/** A value that more tasks than this got at one line says little about any two of them. */
const SHARERS_MAX = 3;

/** Matches a line that assigns an empty collection, or a literal without variables. */
const ASSIGNS_LITERAL = /^[^=]*= (?:new \w+\(\)|'[^']*'|"[^"]*"|true|false|null|\w+:|[\d_.,\s[\]{}-])+;?$/;

/** Groups the lines that ran into tasks. A step can belong to several tasks. */
export function tasksOf(steps: readonly ProcessStep[]): readonly Task[] {
  const tasks: Task[] = [];
  const waiting = new Map<string, Task>();
  const keyOf = (step: StepAddress, { place }: RanLine): string => `${step} ${place}`;
  for (const step of steps) {
    let task: Task | undefined;
    for (const line of step.lines) {
      if (line.resumes === true) task = waiting.get(keyOf(`${step.node}:${line.continues}`, line)) ?? task;
      if (task === undefined) tasks.push((task = { steps: [], lines: [] }));
      if (task.steps.at(-1) !== step) task.steps.push(step);
      task.lines.push({ line, step });
      if (line.waits === true) waiting.set(keyOf(step.step, line), task);
    }
  }
  return tasks;
}

/**
 * Finds the two tasks that are most likely to have raced. In a lost update, both tasks read the same value and then
 * store the same result, so values that only they share count the most. A task that has one of the `keys` counts too.
 */
export function findOverlap(tasks: readonly Task[], keys: ReadonlySet<ProcessStep>): Overlap | undefined {
  const order = new Map(tasks.map((task, index) => [task, index]));
  const scores = new Map<string, Overlap & { score: number }>();
  const credit = (a: Task, b: Task, score: number): void => {
    const [first, second] = order.get(a)! < order.get(b)! ? [a, b] : [b, a];
    if (a === b || first.steps.at(-1)!.atUs <= second.steps[0]!.atUs) return;
    const key = `${order.get(first)} ${order.get(second)}`;
    scores.set(key, { first, second, score: score + (scores.get(key)?.score ?? 0) });
  };
  for (const sharers of sharersOfValues(tasks))
    for (const [index, a] of sharers.entries())
      for (const b of sharers.slice(index + 1)) credit(a, b, 2 / sharers.length);
  for (const key of tasks.filter(({ steps }) => steps.some((step) => keys.has(step))))
    for (const other of tasks) if (ranSameCode(key, other)) credit(key, other, 1);
  const startUs = ({ second }: Overlap): number => second.steps[0]!.atUs;
  return [...scores.values()].sort((a, b) => b.score - a.score || startUs(b) - startUs(a))[0];
}

/**
 * Whether two tasks that got the same value at this line may have read it from shared state. Two processes share no
 * memory, so they must have awaited the value. What a module computes while it loads is its constants.
 */
export function mayBeSharedState({ source, resumes }: RanLine, first: Task, second: Task): boolean {
  const [one, other] = [first.steps[0], second.steps[0]];
  if (one?.node !== other?.node) return resumes === true && other?.cause !== 'start';
  return !ASSIGNS_LITERAL.test(source);
}

/**
 * Whether two tasks start at the same line, and have more than that line in common. The line alone is not enough, because
 * a one-line callback has the same place as the statement that defines it.
 */
function ranSameCode(a: Task, b: Task): boolean {
  const start = a.lines[0]!.line.place;
  if (b.lines[0]!.line.place !== start) return false;
  const placesOf = ({ lines }: Task): string[] =>
    lines.flatMap(({ line }) => (line.waits === true || line.place !== start ? line.place : []));
  const places = new Set(placesOf(a));
  return placesOf(b).some((place) => places.has(place));
}

/** For each rare combination of a line and a value, the tasks that had it. */
function sharersOfValues(tasks: readonly Task[]): readonly (readonly Task[])[] {
  const sharers = new Map<string, Set<Task>>();
  for (const task of tasks) {
    for (const { line } of task.lines) {
      const key = `${line.place} ${line.value}`;
      if (line.value !== undefined) sharers.set(key, (sharers.get(key) ?? new Set()).add(task));
    }
  }
  return [...sharers.values()].filter(({ size }) => size > 1 && size <= SHARERS_MAX).map((set) => [...set]);
}
