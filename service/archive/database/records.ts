import { orUndefined } from '../../../runtime/assert.js';
import type { Plain } from '../../../runtime/schema/data.js';
import {
  expandedRun,
  isRememberedKey,
  isTerminal,
  namespaceOf,
  storedKey,
  type RunRecord,
} from '../../../scheduler/model/index.js';
import { attachInput, doneKey, inputIn, opaqueRunIn, packRun } from '../../../scheduler/store/index.js';
import type { ArchivedRun, SearchQuery } from '../../client/node-archive.js';
import { decodeLine, encodeLine } from '../../control/wire.js';

export const FINISHED_STATES = ['SUCCEEDED', 'FAILED', 'CANCELLED'] as const;

/** Converts a stored run to the text that the archive keeps. A run that is stored as JSON text is unchanged. */
export function recordOf(value: Plain): string {
  return typeof value === 'string' ? value : encodeLine({ run: value });
}

/** Puts a detached input back into a run's value, so that the archived run is complete. */
export function withDetachedInput(id: string, value: Plain, input: Plain): Plain {
  const run = input === null ? undefined : decode(id, value);
  const whole = run && attachInput(run, inputIn({ value: input }));
  return whole === undefined ? value : (packRun(whole) ?? whole);
}

function decode(id: string, value: Plain): RunRecord | undefined {
  return opaqueRunIn({ key: doneKey(id), value, createRevision: 0, modRevision: 0, version: 0, leaseId: '' })?.value;
}

/** Undefined for a dedupe marker, and for a record that is damaged or was written by a newer build. */
export function runOf(archived: ArchivedRun): RunRecord | undefined {
  const run = opaqueRunOf(archived);
  return run && expandedRun(attachInput(run, undefined));
}

/** Like `runOf`, but does not parse an opaque input or result. */
export function opaqueRunOf({ id, record }: ArchivedRun): RunRecord | undefined {
  const run = decode(id, record.startsWith('{') ? unpackedValue(record) : record);
  return run === undefined || isRememberedKey(run) || !isTerminal(run.state) ? undefined : run;
}

function unpackedValue(record: string): Plain {
  return orUndefined(() => (decodeLine(record) as { readonly run?: Plain }).run) ?? null;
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

export function tagsOf({ executionId, task }: RunRecord): readonly string[] {
  return tagsFor({
    key: task.dedupeKey,
    attributes: task.attributes ?? {},
    workflows: task.executor.kind === 'workflow',
    namespace: namespaceOf(executionId),
  });
}
