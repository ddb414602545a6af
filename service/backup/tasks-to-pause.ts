import type { KeyValue } from '../../protocols/coordinator/index.js';
import { decodeCursor, isFullTaskId, type TaskDefinition } from '../../scheduler/model/index.js';
import { decodePlaced, isPlace, KEYS, opaqueRunIn, pausedInBackup, pauseNamesOf } from '../../scheduler/store/index.js';

/**
 * Returns the names that pause every unfinished run and active schedule of a backup. The old cluster may have cancelled
 * or refunded that work later. All kinds of task count, because a run that has not started may turn out to be durable.
 */
export function tasksToPause(entries: readonly KeyValue[]): readonly string[] {
  const names = new Set<string>();
  for (const entry of entries) {
    const task = unfinishedTaskIn(entry);
    if (task === undefined) continue;
    // A function's name covers all its schedules and namespaces, so the operator has fewer names to resume.
    const [id = task.id, name] = pauseNamesOf(task);
    names.add(name !== undefined && isFullTaskId(name) ? name : id);
  }
  return [...names].sort();
}

function unfinishedTaskIn(entry: KeyValue): TaskDefinition | undefined {
  if (isPlace(entry.key)) return decodePlaced(entry)?.value.execution.task;
  // Releases without a dispatcher stored an open run under its id.
  if (entry.key.startsWith(KEYS.openRuns)) return opaqueRunIn(entry)?.value.task;
  const cursor = entry.key.startsWith(KEYS.schedules) ? decodeCursor(entry)?.value : undefined;
  return cursor && pausedInBackup(cursor)?.task;
}
