import {
  definitionsBelow,
  stepRunId,
  type Branch,
  type Step,
  type StepRun,
  type StepState,
} from '../../../scheduler/model/index.js';
import { nameOfElement } from '../../../scheduler/workflows/index.js';
import { formatDuration } from '../../../terminal/output.js';
import { stripControls } from '../../client/format.js';

/** One row in the tree of a run's steps, keyed by column heading. */
export type Row = Readonly<Record<'STEP' | 'STATE' | 'UNDO' | 'AFTER' | 'TOOK' | 'EXECUTION' | 'REASON', string>>;

/** The display order, with the states that need attention first. */
const ORDER: readonly StepState[] = Object.freeze([
  'FAILED',
  'CANCELLED',
  'RUNNING',
  'UNREACHED',
  'PENDING',
  'SUCCEEDED',
  'SKIPPED',
]);

/** The maximum number of rows shown for the elements of one `forEach` step. `--json` shows all of them. */
const ELEMENTS_SHOWN = 10;

/**
 * Returns a table row for each step. Nested steps are indented below their parent. So are the `forEach` elements that
 * need attention.
 */
export function rowsOfSteps(runId: string, definitions: readonly Step[], steps: readonly StepRun[]): readonly Row[] {
  return steps.toSorted(byUrgency).flatMap((step) => {
    const { id, startedMs, endedMs, executionId } = step;
    const definition = definitions.find((other) => other.id === id);
    const row = {
      ...rowOf(id, step, progressOf(definition, step)),
      AFTER: definition?.after.join(' ') ?? '',
      TOOK: startedMs > 0 && endedMs > 0 ? formatDuration(Math.max(0, endedMs - startedMs)) : '',
      EXECUTION: executionId,
    };
    if (definition === undefined) return [row];
    const stepId = stepRunId(runId, id);
    return [row, ...rowsBelow(stepId, definition, step), ...indented(rowsOfElements(stepId, definition, step))];
  });
}

function rowsBelow(id: string, definition: Step, { steps = [] }: Branch): readonly Row[] {
  return indented(rowsOfSteps(id, definitionsBelow(definition, steps), steps));
}

function rowsOfElements(stepId: string, definition: Step, { elements = [] }: StepRun): readonly Row[] {
  const notable = [...elements.entries()].filter(([, element]) => needsAttention(element));
  notable.sort(([, left], [, right]) => byUrgency(left, right));
  return notable.slice(0, ELEMENTS_SHOWN).flatMap(([index, element]) => {
    const id = stepRunId(stepId, String(index + 1));
    const note = element.state === 'RUNNING' && element.awaitedUntilMs !== undefined ? 'its worker is gone' : '';
    const row = rowOf(nameOfElement(definition, elements, index), element, note);
    const hasRun = definition.executor.kind !== 'workflow' && element.state !== 'SKIPPED';
    return [{ ...row, EXECUTION: hasRun ? id : '' }, ...rowsBelow(id, definition, element)];
  });
}

function needsAttention({ state, undo }: Branch): boolean {
  if (state === 'SUCCEEDED') return undo !== undefined && undo.state !== 'SUCCEEDED';
  return state !== 'PENDING' && state !== 'UNREACHED';
}

function rowOf(name: string, { state, undo, reason }: Branch, note: string): Row {
  const words = [note, reason, undo?.reason ?? ''].filter((text) => text !== '').join('; ');
  const REASON = stripControls(words).replace(/\s+/g, ' ');
  return { STEP: name, STATE: state, UNDO: undo?.state ?? '', AFTER: '', TOOK: '', EXECUTION: '', REASON };
}

function progressOf(definition: Step | undefined, { state, elements }: StepRun): string {
  const { shards, broadcast } = definition ?? {};
  if (elements === undefined)
    return broadcast !== undefined && state === 'PENDING' ? 'waiting for a live, matching worker' : '';
  const kind = shards !== undefined ? 'shards' : broadcast !== undefined ? 'workers' : 'elements';
  return `${elements.filter((element) => element.state === 'SUCCEEDED').length} of ${elements.length} ${kind}`;
}

function byUrgency(left: Branch, right: Branch): number {
  return ORDER.indexOf(left.state) - ORDER.indexOf(right.state);
}

function indented(rows: readonly Row[]): readonly Row[] {
  return rows.map((row) => ({ ...row, STEP: `  ${row.STEP}` }));
}
