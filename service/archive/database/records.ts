import type { Plain } from '../../../runtime/schema/data.js';
import { isTerminal, namespaceOf, storedKey, type Execution } from '../../../scheduler/model/index.js';
import { isRememberedKey } from '../../../scheduler/retention/index.js';
import { doneKey, executionIn } from '../../../scheduler/store/index.js';
import type { ArchivedRun, SearchQuery } from '../../client/node-archive.js';
import { decodeLine, encodeLine } from '../../control/wire.js';

export const FINISHED_STATES = ['SUCCEEDED', 'FAILED', 'CANCELLED'] as const;

/** Converts a run's value in the store. A packed run, which is a JSON array, stays as it is. */
export function recordOf(value: Plain): string {
  return typeof value === 'string' ? value : encodeLine({ run: value });
}

/** Undefined for a dedupe marker, and for a record that is damaged or was written by a newer build. */
export function executionOf({ id, record }: ArchivedRun): Execution | undefined {
  const value = record.startsWith('{') ? unpackedValue(record) : record;
  const entry = { key: doneKey(id), value, createRevision: 0, modRevision: 0, version: 0, leaseId: '' };
  const run = executionIn(entry)?.value;
  return run === undefined || isRememberedKey(run) || !isTerminal(run.state) ? undefined : run;
}

function unpackedValue(record: string): Plain {
  try {
    return (decodeLine(record) as { readonly run?: Plain }).run ?? null;
  } catch {
    return null;
  }
}

type Tagged = Pick<SearchQuery, 'key' | 'attributes' | 'workflows' | 'namespace'>;

/** Tags index the properties that only some runs have. They are listed with the most selective one first. */
export function tagsFor({ key = '', attributes = {}, workflows, namespace = '' }: Tagged): readonly string[] {
  return [
    ...(key === '' ? [] : [`key ${storedKey(key)}`]),
    ...Object.entries(attributes).map((pair) => `attribute ${JSON.stringify(pair)}`),
    ...(workflows === true ? ['workflow'] : []),
    ...(namespace === '' ? [] : [`namespace ${namespace}`]),
  ];
}

export function tagsOf({ executionId, task }: Execution): readonly string[] {
  return tagsFor({
    key: task.dedupeKey,
    attributes: task.attributes ?? {},
    workflows: task.executor.kind === 'workflow',
    namespace: namespaceOf(executionId),
  });
}
