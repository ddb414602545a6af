import type { KeyValue } from '../../protocols/coordinator/index.js';
import { hasUndo, isFullTaskId, stepsIn, type RunRecord } from '../../scheduler/model/index.js';
import { decodePlaced, isPlace, KEYS, opaqueRunIn, pauseNamesOf } from '../../scheduler/store/index.js';

/**
 * Returns the names that pause the sagas of a backup: the unfinished runs that have something to compensate. The old
 * cluster may have compensated them later, and they would then rely on an effect that was reversed. Any other run only
 * repeats its work, with the same keys.
 */
export function tasksToPause(entries: readonly KeyValue[]): readonly string[] {
  const owingRunIds = new Set(entries.filter(owesUndo).map(({ key }) => runIdOfJournalKey(key)));
  const names = new Set<string>();
  for (const { executionId, task } of entries.flatMap((entry) => unfinishedRunIn(entry) ?? [])) {
    if (!owingRunIds.has(executionId) && !stepsIn(task).some(hasUndo)) continue;
    // A function's name covers all its schedules and namespaces, so the operator has fewer names to resume.
    const [id = task.id, name] = pauseNamesOf(task);
    names.add(name !== undefined && isFullTaskId(name) ? name : id);
  }
  return [...names].sort();
}

/** Whether an entry is a part of a journal in which a step with an `undo` has ended. */
function owesUndo({ key, value }: KeyValue): boolean {
  if (!key.startsWith(KEYS.durable)) return false;
  return (typeof value === 'string' ? value : JSON.stringify(value)).includes('"owesUndo":true');
}

function runIdOfJournalKey(key: string): string {
  return key.slice(KEYS.durable.length, key.lastIndexOf('/j/'));
}

function unfinishedRunIn(entry: KeyValue): RunRecord | undefined {
  if (isPlace(entry.key)) return decodePlaced(entry)?.value.execution;
  // Releases without a dispatcher stored an open run under its id.
  return entry.key.startsWith(KEYS.openRuns) ? opaqueRunIn(entry)?.value : undefined;
}
