import type { Violation } from '../properties/property.js';
import type { TurnFailure } from '../run.js';
import type { Setup } from '../setup.js';

/**
 * Builds a name for a failure, such as `oneLeader (raft became-leader)`. Seeds that fail in the same way get the same
 * name. It starts with the property. The parentheses hold the program and last observation type of each involved node,
 * but no node ids. A node is involved if it took the violating step or appears in the message. If the property threw,
 * the parentheses hold the error type instead. If a process failed, they hold the user's file and line.
 * @param lastObserved The type of each node's last observation, by node index.
 */
export function failureGroup(
  { property, kind, step, message, foundAtEnd, propertyError }: Violation,
  { nodes }: Setup,
  lastObserved: readonly (string | undefined)[],
  failures: readonly TurnFailure[] = [],
): string {
  if (propertyError !== undefined) return `${property} (${propertyError})`;
  const place = placeOfFailure(failures, property);
  if (place !== undefined) return `${property} (${place})`;
  const words = new Set(message.match(/[A-Za-z0-9][A-Za-z0-9._-]*/g)?.map((word) => word.replace(/[.]+$/, '')));
  const at = kind === 'eventually' || foundAtEnd === 'last-step' ? '' : step.slice(0, step.lastIndexOf(':'));
  const described = (index: number): string => `${nodes[index]!.program} ${lastObserved[index] ?? '-'}`;
  const all = nodes.map((_, index) => index);
  const first = all.filter((index) => nodes[index]!.id === at).map(described);
  const others = all.filter((index) => nodes[index]!.id !== at && words.has(nodes[index]!.id)).map(described);
  const involved = [...first, ...[...new Set(others)].sort()];
  return involved.length === 0 ? property : `${property} (${involved.join(', ')})`;
}

/** The user's `file:line` at which a process violated this built-in property, if one did. */
export function placeOfFailure(failures: readonly TurnFailure[], property: string): string | undefined {
  return failures.find((failure) => failure.property === property)?.place || undefined;
}
