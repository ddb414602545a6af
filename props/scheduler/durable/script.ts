import type { TaskDefinition } from '../../../scheduler/index.js';
import { childRunId, type InboxMessage, type JournalCallOf } from '../../../scheduler/durable/index.js';

/*
 * A scripted stand-in for a durable function. The script is the run's input, and the next action is a pure function of
 * the script, the journal, the inbox and the time. So the scenarios test the scheduler's side alone.
 */

export const SCRIPTED_FUNCTION = 'scripted';

export type Instruction =
  | { readonly op: 'step' | 'sleep'; readonly ms: number }
  /** Receives one signal. With `holdsSlot`, the attempt does not suspend. */
  | { readonly op: 'receive'; readonly timeoutMs?: number; readonly holdsSlot?: boolean }
  | { readonly op: 'call'; readonly task: TaskDefinition }
  | { readonly op: 'fan-out'; readonly tasks: readonly TaskDefinition[] }
  /** `continue` restarts the script as new, once. A retry from the failed step gets past `fail`. */
  | { readonly op: 'pause' | 'fail' | 'continue' };

/** `index` is the instruction's position in the script, and `token` is the fencing token of the writer. */
export type ScriptRecord = {
  readonly kind: 'started' | 'joined' | 'ended' | 'undone' | 'failing' | 'cancelling';
  readonly index: number;
  readonly token: number;
  readonly untilMs?: number;
  readonly signal?: string;
  /** The child whose end was received. The record is `joined` if other children are left. */
  readonly child?: { readonly executionId: string; readonly state: string };
};

type Changes = Pick<JournalCallOf<'append'>, 'consume' | 'children' | 'cancel'>;

export type Action =
  /** Does `workMs` of work, if set, and then appends the record. `pauses` ends the attempt after that. */
  | {
      readonly kind: 'append';
      readonly record: Omit<ScriptRecord, 'token'>;
      readonly workMs?: number;
      readonly changes?: Changes;
      readonly pauses?: true;
    }
  | { readonly kind: 'wait'; readonly untilMs?: number; readonly childId?: string; readonly holdsSlot?: boolean }
  | { readonly kind: 'succeeded' | 'failed' | 'cancelled' | 'continued' };

interface ScriptState {
  readonly script: readonly Instruction[];
  readonly scope: string;
  readonly records: readonly ScriptRecord[];
  readonly inbox: readonly InboxMessage[];
}

const UNDO_MS = 30;

export function nextAction(state: ScriptState, nowMs: number): Action {
  const { script, records, inbox } = state;
  const index = records.filter(({ kind }) => kind === 'ended').length;
  const started = records.find((record) => record.kind === 'started' && record.index === index);
  const stop = records.find(({ kind }) => kind === 'failing' || kind === 'cancelling');
  const instruction = script[index];
  const children = started === undefined ? [] : childrenLeft(state, index);
  if (stop !== undefined) return children.length === 0 ? compensate(state, stop) : awaitChildren(state, index);
  if (inbox.some(({ body }) => body.kind === 'cancel')) {
    // The conductor must cancel the children that are older than the request, so the script leaves those to it.
    const areOlder = records.some((record) => record.kind === 'joined' && record.index === index);
    const cancel = areOlder ? [] : children.map(({ step, task }) => ({ step, taskId: task.id }));
    return { kind: 'append', record: { kind: 'cancelling', index }, changes: { cancel } };
  }
  return instruction === undefined ? { kind: 'succeeded' } : follow(state, instruction, index, started, nowMs);
}

function follow(
  state: ScriptState,
  instruction: Instruction,
  index: number,
  started: ScriptRecord | undefined,
  nowMs: number,
): Action {
  const end = { kind: 'append', record: { kind: 'ended', index } } as const;
  const waitFor = (ms: number): Action => {
    if (started?.untilMs === undefined)
      return { kind: 'append', record: { kind: 'started', index, untilMs: nowMs + ms } };
    return nowMs >= started.untilMs ? end : { kind: 'wait', untilMs: started.untilMs };
  };
  switch (instruction.op) {
    case 'step':
      return { ...end, workMs: instruction.ms };
    case 'sleep':
      return waitFor(instruction.ms);
    case 'receive': {
      const { timeoutMs, holdsSlot = false } = instruction;
      const message = state.inbox.find(({ body }) => body.kind === 'signal');
      if (message === undefined) return timeoutMs === undefined ? { kind: 'wait', holdsSlot } : waitFor(timeoutMs);
      return { ...end, record: { ...end.record, signal: signalIn(message)! }, changes: { consume: [message.id] } };
    }
    case 'call':
    case 'fan-out': {
      if (started !== undefined) return awaitChildren(state, index);
      const children = childrenLeft(state, index).map(({ step, task }) => ({ step, task }));
      return { kind: 'append', record: { kind: 'started', index }, changes: { children } };
    }
    case 'pause':
      return { ...end, pauses: true };
    case 'fail':
      return isStepRetry(state.scope) ? end : { kind: 'append', record: { kind: 'failing', index } };
    case 'continue':
      return state.scope.endsWith('.0') ? { kind: 'continued' } : end;
  }
}

export function isStepRetry(idOrScope: string): boolean {
  return idOrScope.includes('=resumed-');
}

type Child = { readonly step: string; readonly task: TaskDefinition; readonly executionId: string };

export function childrenOf(instruction: Instruction | undefined, index: number, scope: string): readonly Child[] {
  const tasks =
    instruction?.op === 'fan-out' ? instruction.tasks : instruction?.op === 'call' ? [instruction.task] : [];
  return tasks.map((task, n) => {
    const step = n === 0 ? String(index) : `${index}.${n}`;
    return { step, task, executionId: childRunId(scope, step, task.id) };
  });
}

function childrenLeft({ script, scope, records }: ScriptState, index: number): readonly Child[] {
  const ended = new Set(records.map(({ child }) => child?.executionId));
  return childrenOf(script[index], index, scope).filter(({ executionId }) => !ended.has(executionId));
}

function awaitChildren(state: ScriptState, index: number): Action {
  const ids = childrenLeft(state, index).map(({ executionId }) => executionId);
  for (const { id, body } of state.inbox) {
    if (body.kind !== 'child-ended' || !ids.includes(body.executionId)) continue;
    const child = { executionId: body.executionId, state: body.state };
    return {
      kind: 'append',
      record: { kind: ids.length > 1 ? 'joined' : 'ended', index, child },
      changes: { consume: [id] },
    };
  }
  return { kind: 'wait', childId: ids[0]! };
}

/** The records that a retry from the failed step starts with: those of the completed instructions. */
export function recordsToKeep(records: readonly ScriptRecord[]): readonly ScriptRecord[] {
  return records.slice(0, records.findLastIndex(({ kind }) => kind === 'ended') + 1);
}

function compensate(state: ScriptState, stop: ScriptRecord): Action {
  const index = stepsToUndo(state).at(-1);
  if (index === undefined) return { kind: stop.kind === 'failing' ? 'failed' : 'cancelled' };
  return { kind: 'append', record: { kind: 'undone', index }, workMs: UNDO_MS };
}

/** The positions of the recorded steps that have no recorded compensation. */
export function stepsToUndo({ script, records }: Pick<ScriptState, 'script' | 'records'>): readonly number[] {
  const undone = new Set(records.filter(({ kind }) => kind === 'undone').map(({ index }) => index));
  return records.flatMap(({ kind, index }) =>
    kind === 'ended' && script[index]?.op === 'step' && !undone.has(index) ? index : [],
  );
}

export function signalIn({ body }: InboxMessage): string | undefined {
  return body.kind === 'signal' ? (body.value as string) : undefined;
}
