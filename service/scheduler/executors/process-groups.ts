import { readFileSync } from 'node:fs';

/**
 * The process groups that descendants of a session's leader have made within its session, as `timeout` does. None where
 * the system does not tell, as all but Linux.
 */
export function groupsBelow(leaderId: number): readonly number[] {
  const groups = new Set<number>();
  const found = [leaderId];
  for (const id of found) {
    // The name of a program may hold anything, so the fields are counted from its end.
    const [, , group, session] = told(`${id}/stat`)
      .replace(/^.*\) /s, '')
      .split(' ')
      .map(Number);
    if (session !== leaderId) continue;
    if (group !== leaderId) groups.add(group!);
    found.push(...told(`${id}/task/${id}/children`).split(' ').filter(Boolean).map(Number));
  }
  return [...groups];
}

/** Nothing of a process that has ended meanwhile. */
function told(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, 'utf8');
  } catch {
    return '';
  }
}
