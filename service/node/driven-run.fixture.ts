import { plainSizeBytes } from '../../protocols/store/index.js';
import { assert } from '../../runtime/assert.js';
import { isPlain, type Plain } from '../../runtime/schema/data.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import { randomStream } from '../../runtime/random.js';
import { parseYamlText, toSourceNode } from '../parsing/yaml-text.js';
import { readDefinitions, type DefinitionsRead } from '../../scheduler/task-files/read-definitions.js';
import { formatFault } from '../../scheduler/task-files/source.js';
import type { TaskDefinition } from '../../scheduler/model/task.js';
import { isTerminal, newRun } from '../../scheduler/model/run/run.js';
import { runRecordType, type RunRecord } from '../../scheduler/model/run/records.js';
import { startWorkflowRun, moveRun, type EndedStep } from '../../scheduler/workflows/progress.js';
import { withinRecord } from '../../scheduler/workflows/record-space.js';
import type { Progress } from '../../scheduler/workflows/turn.js';
import type { StepEnd } from '../../scheduler/model/workflow/steps.js';

/**
 * Parses a task named `flow` with these fields. `RUN` and `UNDO` in the fields are placeholders for a step's work and
 * its compensation.
 */
export function readFlow(fields: string): DefinitionsRead {
  const written = fields.replaceAll('UNDO', 'undo: { RUN }').replaceAll('RUN', 'run: { shell: work }');
  const text = `{ tasks: [{ id: flow, schedule: now, ${written} }] }`;
  return readDefinitions('tasks.yaml', toSourceNode(parseYamlText('tasks.yaml', text)), createCalendar());
}

export function flowOf(fields: string): TaskDefinition {
  const { tasks, faults } = readFlow(fields);
  assert(tasks[0] !== undefined, faults.map(formatFault).join('\n'));
  return tasks[0];
}

export const done = (result: Plain = null): StepEnd => ({ state: 'SUCCEEDED', result, reason: '' });
export const wrote = (output: string): StepEnd => done({ exitCode: 0, output });
export const failed = (reason = 'exit code 3'): StepEnd => ({ state: 'FAILED', result: null, reason });
export const CANCELLED: StepEnd = Object.freeze({ state: 'CANCELLED', result: null, reason: 'it was cancelled' });

/**
 * Runs a workflow without a node: the test finishes each step. Checks after every change that the run's record can
 * still be stored.
 */
export class DrivenRun {
  run: RunRecord;
  nowMs = 1_000;
  workers: readonly string[] | undefined;
  /** The unfinished steps, by name. */
  readonly open = new Map<string, RunRecord>();
  readonly #random = randomStream('test');

  constructor(task: TaskDefinition, goingOn: Partial<RunRecord> = {}) {
    const times = { generation: 0, nominalMs: 0, createdMs: 5, notBeforeMs: 5 };
    this.run = { ...newRun({ executionId: `${task.id}=1`, task, ...times }), ...goingOn };
    this.#take(startWorkflowRun(this.run, this.nowMs, this.#random));
    this.move();
  }

  get reason(): string | undefined {
    return this.run.history[0]?.detail;
  }

  /** Finishes these steps, advances until nothing changes, and returns the names of the unfinished steps. */
  move(ends: Readonly<Record<string, StepEnd>> = {}): readonly string[] {
    const events = new Map<string, EndedStep>();
    for (const [name, end] of Object.entries(ends)) {
      assert(this.open.delete(name), `${name} is not open`);
      events.set(`${this.run.executionId}+${name}`, { end, endedMs: this.nowMs });
    }
    for (let moves = 0; !isTerminal(this.run.state); moves++) {
      assert(moves < 1_000, 'the run never settles');
      const progress = moveRun(this.run, events, this.nowMs, this.#random, () => this.workers);
      if (progress === undefined) break;
      this.#take(progress);
      events.clear();
    }
    return [...this.open.keys()];
  }

  /**
   * Repeatedly finishes all unfinished steps until none is left. Returns the names of the steps finished in each round.
   */
  finish(endOf: (name: string) => StepEnd = () => done()): readonly (readonly string[])[] {
    const rounds: string[][] = [];
    while (this.open.size > 0) {
      const names = [...this.open.keys()];
      rounds.push(names);
      this.move(Object.fromEntries(names.map((name) => [name, endOf(name)])));
    }
    return rounds;
  }

  #take({ run: moved, started }: Progress): void {
    const run = (this.run = withinRecord(moved));
    const fault = runRecordType.check(run, 'run');
    assert(
      fault === undefined && isPlain(run) && plainSizeBytes(run) < 1024 * 1024,
      fault ?? 'the run cannot be stored',
    );
    for (const record of started) this.open.set(record.executionId.slice(run.executionId.length + 1), record);
  }
}
