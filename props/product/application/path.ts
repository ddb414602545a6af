// Names each piece of work. Only this file knows how a name is spelt.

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

const [COPY, UNDO, DETACHED] = ['~', '!', 'detached'];

export function parsePath(name: string): Path {
  const compensates = name.endsWith(UNDO) ? name.slice(0, -1) : undefined;
  const [root = '', ...steps] = (compensates ?? name).split('/');
  return { job: root.split(COPY)[0]!, root, steps, compensates, isDetached: steps.includes(DETACHED) };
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
