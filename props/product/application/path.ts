// A path names a piece of work. Only this file knows how paths are spelt:
//   j3              the run of job j3
//   j3~1            run 1 of a job that has several
//   j3/2            statement 2 of its durable function
//   j3/2!           the compensation of that statement
//   j3/2/detached   the run that this statement has submitted

export interface Path {
  readonly job: string;
  /** The submitted run that the work belongs to. It differs from `job` if the job has several runs. */
  readonly root: string;
  /** The steps and children that lead from that run to the work. */
  readonly steps: readonly string[];
  /** For a compensation: the name of the work that it compensates. */
  readonly compensates: string | undefined;
  /** Whether the work belongs to a run that a step has submitted, and that can outlive the root. */
  readonly isDetached: boolean;
}

const COPY = '~';
const UNDO = '!';
const DETACHED = 'detached';

export function parsePath(name: string): Path {
  const compensates = name.endsWith(UNDO) ? name.slice(0, -1) : undefined;
  const [root = '', ...steps] = (compensates ?? name).split('/');
  const [job = root] = root.split(COPY);
  return { job, root, steps, compensates, isDetached: steps.includes(DETACHED) };
}

export function rootOf(name: string): string {
  return parsePath(name).root;
}

export function isUndo(name: string): boolean {
  return parsePath(name).compensates !== undefined;
}

export function isWithin(name: string, parent: string): boolean {
  return name === parent || name.startsWith(`${parent}/`);
}

/** Names one of the runs of a job, by its index or the time of its tick. */
export function copyOf(job: string, number: number): string {
  return `${job}${COPY}${number}`;
}

export function undoOf(step: string): string {
  return `${step}${UNDO}`;
}

export function detachedFrom(step: string): string {
  return `${step}/${DETACHED}`;
}
