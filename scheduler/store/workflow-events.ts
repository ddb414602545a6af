import type { KeyValue, Operation } from '../../protocols/coordinator/index.js';
import { estimatedBytes } from '../../runtime/codec/message-pack-size.js';
import { plainEqual } from '../../runtime/schema/plain-value.js';
import { t, type Infer } from '../../runtime/schema/schema.js';
import { LIMITS } from '../model/limits.js';
import { hasSnoozed, mayHaveHappened, wasCutOff } from '../model/run/attempt-effect.js';
import { hasKeptEffects, reasonOf } from '../model/run/run.js';
import { workflowEventKey } from './keys.js';
import { put } from './operations.js';
import { decode, type RunRecord } from '../model/run/records.js';
import {
  defaultsFor,
  drawnDefaultsType,
  openRunsOf,
  shortened,
  stepEndType,
  strippedFieldsType,
  type StepEnd,
} from '../model/workflow/steps.js';
import { jsonLength, typedResult, type TypedResult } from '../model/values/value-types.js';
import { expandedResult } from '../model/values/opaque.js';

/** An event stays in the store until the conductor has processed it, so a crash cannot lose it. */
export const workflowEventType = t.variants({
  /** Written in the transaction that ends a step. `keptBytes` stay in the store for its `undo`. */
  'step-ended': {
    end: stepEndType,
    /** The success of a step that was cancelled in flight. It replaces `end` if the whole workflow is stopping. */
    lateEnd: t.optional(stepEndType),
    endedMs: t.int,
    keptBytes: t.optional(t.int),
    strippedFields: t.optional(t.array(strippedFieldsType)),
    defaults: t.optional(t.array(drawnDefaultsType)),
  },
  /** Written when a workflow run ends while some steps are still open. The conductor then cancels those steps. */
  'run-ended': { open: t.array(t.string) },
});
type WorkflowEvent = Infer<typeof workflowEventType>;

/** The events to write when a run ends. Empty unless the run is a workflow or one of its steps. */
export function eventsOnEnd(after: RunRecord): readonly Operation[] {
  const { executionId, steps, stepsBefore, strippedFields, finishedMs: endedMs } = after;
  const defaults = after.defaults?.filter(({ runId }) => runId === executionId);
  if (stepsBefore !== undefined)
    return [
      putEvent(executionId, {
        kind: 'step-ended',
        end: endOf(after),
        endedMs,
        ...(strippedFields && { strippedFields }),
        ...(defaults?.[0] && { defaults }),
      }),
    ];
  const open = openRunsOf(executionId, steps ?? []);
  return open.length === 0 ? [] : [putEvent(executionId, { kind: 'run-ended', open })];
}

export function stepEndedEvent(runId: string, step: Pick<StepEnded, 'end' | 'lateEnd' | 'endedMs'>): Operation {
  return putEvent(runId, { kind: 'step-ended', ...step });
}

/** The workflow's record must keep its room for results. */
const STRIPPED_FIELDS_LENGTH = 16_384;
/** Each step gets a copy of the defaults. */
const DEFAULTS_LENGTH = 4_096;

type StepEnded = Extract<WorkflowEvent, { readonly kind: 'step-ended' }>;

/** Adds what the steps in `events` have learned from their schemas to their running workflow. */
export function withSchemaReports(run: RunRecord, events: readonly KeyValue[]): RunRecord {
  return events.reduce((before, entry) => {
    const event = decode(workflowEventType, entry)?.value;
    return event?.kind === 'step-ended' ? withDefaults(withStrippedFields(before, event), event) : before;
  }, run);
}

function withStrippedFields(run: RunRecord, { end, strippedFields = [] }: StepEnded): RunRecord {
  // The step that failed may have a newer schema than the earlier steps, and a retry needs the fields that it reads.
  let all = end.state === 'FAILED' ? [] : (run.strippedFields ?? []);
  for (const fields of strippedFields) {
    const isNew = all.every(({ inputId }) => inputId !== fields.inputId);
    if (isNew && jsonLength([...all, fields]) <= STRIPPED_FIELDS_LENGTH) all = [...all, fields];
  }
  return all.length === 0 && run.strippedFields === undefined ? run : { ...run, strippedFields: all };
}

function withDefaults(run: RunRecord, { defaults = [] }: StepEnded): RunRecord {
  let all = run.defaults ?? [];
  for (const drawn of defaults) {
    const known = defaultsFor(all, drawn.runId).find(({ inputId }) => inputId === drawn.inputId);
    const isNew = known === undefined || !plainEqual(known.value, drawn.value);
    if (isNew && jsonLength([...all, drawn]) <= DEFAULTS_LENGTH) all = [...all, drawn];
  }
  return all.length === 0 ? run : { ...run, defaults: all };
}

/** Adds the size of a step's result to the event among the `operations` that end the step. */
export function withKeptBytes(operations: readonly Operation[], { executionId, result }: RunRecord): Operation[] {
  const key = workflowEventKey(executionId);
  const keptBytes = estimatedBytes(result);
  return operations.map((one) =>
    one.kind === 'put' && one.key === key ? put(key, { ...(one.value as WorkflowEvent), keptBytes }) : one,
  );
}

function putEvent(runId: string, value: WorkflowEvent): Operation {
  return put(workflowEventKey(runId), value);
}

export function endOf(run: RunRecord): StepEnd {
  const { state, result, resultTypes, history, isInSaga, undo } = run;
  const marks = {
    ...(history.some(({ isStillRunning }) => isStillRunning) && { isStillRunning: true }),
    ...((hasKeptEffects(run) || (isInSaga === true && undo?.state === 'UNDO_FAILED')) && { keepsEffects: true }),
    ...(isInSaga === true && wasCutOff(run) && { isCutOff: true }),
  };
  if (state === 'SUCCEEDED')
    return { state, ...withinLength(expandedResult(typedResult(result, resultTypes))), reason: '', ...marks };
  const last = history.at(-1);
  const reason = last === undefined || state === 'CANCELLED' ? 'it was cancelled' : reasonOf(last);
  const isUncertain = hasSnoozed(run) || history.some(mayHaveHappened);
  return { state, result: null, reason: shortened(reason), ...(isUncertain && { isUncertain }), ...marks };
}

/** Replaces a step result that is too long to pass to later steps. The step's own record keeps the full result. */
export function withinLength(typed: TypedResult): TypedResult {
  const length = jsonLength(typed.result);
  if (length <= LIMITS.stepResultLength) return typed;
  const notKept = `the result has ${length} characters of JSON; at most ${LIMITS.stepResultLength} can be passed to other steps`;
  return { result: { notKept } };
}
