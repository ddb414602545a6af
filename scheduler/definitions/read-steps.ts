import type { Plain } from '../../runtime/data.js';
import { describe, type Field, type FieldReader } from './field-reader.js';
import { LIMITS } from './limits.js';
import { readTexts } from './read-schedule.js';
import { findSizeFault, findStepFaults } from './step-faults.js';
import {
  DEFAULT_ELEMENTS_AT_ONCE,
  DEFAULT_LEASE_MS,
  DEFAULT_RETRY,
  DEFAULT_SIMULATE,
  DEFAULT_WORKFLOW_TIMEOUT_MS,
  STEP_CONDITIONS,
  type Step,
  type TaskDefinition,
} from './task.js';

/** What steps have in common with tasks. */
export const WORK_FIELDS = ['run', 'retry', 'timeout', 'heartbeat', 'lease', 'simulate'] as const;
export const STEP_FIELDS = ['id', 'after', 'when', 'forEach', 'undo', ...WORK_FIELDS] as const;

export type Work = Pick<Step, 'executor' | 'retry' | 'timeoutMs' | 'heartbeatMs' | 'leaseMs' | 'simulate'>;
type Fields = ReadonlyMap<string, Field>;
type ReadWork = (owner: Field, fields: Fields) => Work;

/** Reads the steps that a task has in place of `run`. */
export function readWorkflow(
  reader: FieldReader,
  fields: Fields,
  list: Field,
  readWork: ReadWork,
): Pick<TaskDefinition, keyof Work> {
  for (const name of WORK_FIELDS) {
    const field = fields.get(name);
    if (field !== undefined && name !== 'timeout') {
      reader.fault(field.node.at, field.path, 'stands beside "steps"; each step has its own, so move it there');
    }
  }
  const longest = { min: 1, max: LIMITS.workflowTimeoutMs };
  return {
    executor: { kind: 'workflow', steps: readSteps(reader, list, readWork) },
    retry: { ...DEFAULT_RETRY, maxAttempts: 1 },
    timeoutMs: reader.durationMs(fields.get('timeout'), DEFAULT_WORKFLOW_TIMEOUT_MS, longest),
    leaseMs: DEFAULT_LEASE_MS,
    simulate: DEFAULT_SIMULATE,
  };
}

function readSteps(reader: FieldReader, { node, path }: Field, readWork: ReadWork): readonly Step[] {
  if (node.kind !== 'list') {
    reader.fault(node.at, path, `expected a list of steps, found ${describe(node)}`);
    return [];
  }
  const items = node.items.map((item, index): Field => ({ node: item, path: `${path}[${index}]` }));
  const found = items.map((item) => {
    const fields = reader.map(item, STEP_FIELDS);
    return { item, fields, step: readStep(reader, item, fields, readWork) };
  });
  const steps = found.map(({ step }) => step);
  for (const { step, field, entry, message } of findStepFaults(steps)) {
    const { item, fields } = found[step]!;
    const at = fields.get(field) ?? item;
    const isInList = entry !== undefined && at.node.kind === 'list';
    const place = isInList ? (at.node.items[entry]?.at ?? at.node.at) : at.node.at;
    reader.fault(place, isInList ? `${at.path}[${entry}]` : at.path, message);
  }
  const size = findSizeFault(steps);
  if (size !== undefined) reader.fault(node.at, path, size);
  return steps;
}

function readStep(reader: FieldReader, item: Field, fields: Fields, readWork: ReadWork): Step {
  const after = fields.get('after');
  const id = reader.required(item, fields, 'id', 'give the step a name of its own');
  const undo = fields.get('undo');
  const forEach = fields.get('forEach');
  const isEmpty = after?.node.kind === 'list' && after.node.items.length === 0;
  return {
    id: reader.text(id, '', LIMITS.idLength),
    after: after === undefined || isEmpty ? [] : readTexts(reader, after, 'name a step'),
    when: reader.oneOf(fields.get('when'), STEP_CONDITIONS, 'succeeded'),
    ...readWork(item, fields),
    ...(forEach === undefined ? {} : { forEach: readForEach(reader, forEach) }),
    ...(undo === undefined ? {} : { undo: readWork(undo, reader.map(undo, WORK_FIELDS)) }),
  };
}

/** `shops`, `[Berlin, Wien]`, or either as `of` beside `atOnce`. */
function readForEach(reader: FieldReader, field: Field): NonNullable<Step['forEach']> {
  const fields = field.node.kind === 'map' ? reader.map(field, ['of', 'atOnce']) : undefined;
  const remedy = 'name a step whose result is a list, or write the list';
  const of = fields === undefined ? field : reader.required(field, fields, 'of', remedy);
  const range = { min: 1, max: LIMITS.elementsAtOnce };
  const atOnce = reader.integer(fields?.get('atOnce'), DEFAULT_ELEMENTS_AT_ONCE, range);
  if (of?.node.kind === 'list') {
    const list = reader.plain(of);
    return { step: '', list: Array.isArray(list) ? (list as readonly Plain[]) : [], atOnce };
  }
  const step = reader.text(of, '', LIMITS.idLength);
  if (of?.node.kind === 'scalar' && of.node.value === '') reader.fault(of.node.at, of.path, `is empty; ${remedy}`);
  return { step, list: [], atOnce };
}
