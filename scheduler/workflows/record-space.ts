import { plainSizeBytes } from '../../protocols/store/index.js';
import { isPlain } from '../../runtime/schema/data.js';
import { hasChildren, stepsIn } from '../model/workflow/sub-workflows.js';
import { stepRunId } from '../model/run/ids.js';
import type { RunRecord } from '../model/run/records.js';
import { shortened, type ElementRun, type StepRun } from '../model/workflow/steps.js';
import { branchesOf, mapBranches } from '../model/workflow/tree.js';
import { whyNotKept, type TypedResult } from '../model/values/value-types.js';

/*
 * A workflow run and all its steps are stored in one record, and the store rejects records over one megabyte. A run
 * that cannot be written could neither end nor be compensated. So a step starts only if the record has space for that
 * step's maximum size.
 */

const RECORD_BYTES = 1_000_000;
/** The budget for all results of a run. Each character of a string counts as two bytes. */
const RESULTS_BYTES = 256 * 1024;
/**
 * Plain data can be nested 64 levels deep. The step tree and the transaction around a result use up to half of that.
 */
const RESULT_DEPTH = 32;
/** The maximum size of a step or element, excluding ids and result, with reasons cut to `SHORT_REASON_LENGTH`. */
const STEP_BYTES = 600;
const ELEMENT_BYTES = 200;
const SHORT_REASON_LENGTH = 30;

/**
 * Tracks the free space in a workflow run's record during one update. Freed space becomes usable only in the next
 * update.
 */
export class Room {
  /** True if a step or element is waiting for space. */
  isShort = false;
  /** Whether the record can grow beyond its top-level steps, through elements or sub-workflows. */
  readonly canGrow: boolean;
  readonly #isNested: boolean;
  #resultsBytes = 0;
  readonly #treeBytesMax: number = Infinity;
  #treeBytes = 0;

  constructor({ executionId, task, steps = [] }: RunRecord) {
    for (const branch of branchesOf(steps)) this.#resultsBytes += bytesOfResult(branch);
    this.#isNested = stepsIn(task).some(hasChildren);
    this.canGrow = this.#isNested || stepsIn(task).some(({ forEach }) => forEach !== undefined);
    if (!this.canGrow) return;
    this.#treeBytesMax = RECORD_BYTES - RESULTS_BYTES - plainSizeBytes(task);
    this.#treeBytes = bytesOfSteps(executionId, steps);
  }

  /**
   * Whether the record is too large. Possible only when a run is retried with a definition that has more nested steps.
   */
  get isExceeded(): boolean {
    return this.#treeBytes > this.#treeBytesMax;
  }

  /**
   * Returns the result, or a `notKept` marker if it does not fit in the workflow's record. The step's own record still
   * has the full result. `replaced` lists older results whose space can be reused.
   */
  keep(typed: TypedResult, replaced: readonly TypedResult[] = []): TypedResult {
    const { result } = typed;
    for (const other of replaced) this.#resultsBytes -= bytesOfResult(other);
    if (result === null) return typed;
    if (this.#isNested && !isPlain(result, RESULT_DEPTH)) {
      return { result: { notKept: `the result is nested more than ${RESULT_DEPTH} levels deep` } };
    }
    const bytes = this.#resultsBytes + bytesOfResult(typed);
    if (bytes > RESULTS_BYTES) {
      return { result: { notKept: "the total size of this run's results is too large to pass on to other steps" } };
    }
    this.#resultsBytes = bytes;
    return typed;
  }

  /**
   * Reserves space in the run's record, and returns false if there is not enough. With `isConcurrent`, other elements
   * of the step are already running. Half the space must then stay free, so that they can finish.
   */
  reserve(bytes: number, isConcurrent = false): boolean {
    const fits = bytes <= 0 || (this.#treeBytes + bytes) * (isConcurrent ? 2 : 1) <= this.#treeBytesMax;
    if (fits) this.#treeBytes += bytes;
    else this.isShort = true;
    return fits;
  }
}

function bytesOfResult({ result, resultTypes }: TypedResult): number {
  return plainSizeBytes(result) + (resultTypes === undefined ? 0 : plainSizeBytes(resultTypes));
}

export function bytesOfSteps(runId: string, steps: readonly StepRun[] = []): number {
  let bytes = 0;
  for (const { id, planned = null, steps: below, elements } of steps) {
    const stepId = stepRunId(runId, id);
    // Includes the ids of the step's run and of its compensation.
    bytes += STEP_BYTES + plainSizeBytes([id, stepId, stepId, planned]);
    bytes += bytesOfSteps(stepId, below) + bytesOfElements(stepId, elements);
  }
  return bytes;
}

export function bytesOfElements(stepId: string, elements: readonly ElementRun[] = []): number {
  let bytes = 0;
  for (const [index, { node, steps }] of elements.entries()) {
    bytes += ELEMENT_BYTES + bytesOfSteps(`${stepId}+${index + 1}`, steps);
    // For a broadcast element, add space for the deadline and reason that are stored when its worker goes missing.
    if (node !== undefined) bytes += ELEMENT_BYTES + plainSizeBytes(node);
  }
  return bytes;
}

/** Truncates failure reasons if they make the workflow's record too large. Each step's own record keeps its reason. */
export function withinRecord(run: RunRecord): RunRecord {
  if (plainSizeBytes(run) <= RECORD_BYTES) return run;
  const cut = (reason: string): string => shortened(reason, SHORT_REASON_LENGTH);
  const steps = mapBranches(run.executionId, run.steps ?? [], (branch) => ({
    ...branch,
    reason: cut(branch.reason),
    result:
      whyNotKept(branch.result) === undefined ? branch.result : { notKept: "it does not fit in the run's record" },
    ...(branch.undo === undefined ? {} : { undo: { ...branch.undo, reason: cut(branch.undo.reason) } }),
  }));
  return { ...run, steps };
}
