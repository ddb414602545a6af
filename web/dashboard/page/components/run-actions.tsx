import { Pause, Play } from 'lucide-preact';
import type { VNode } from 'preact';
import { findLostDigitsInJson } from '../../../../runtime/parsing/decimal.js';
import type { TaskDefinition } from '../../../../scheduler/index.js';
import { path, post, postOnce } from '../api/client.js';
import { escapeControls } from '../format.js';
import { runHref } from '../location.js';
import { Action, type Outcome } from './action.js';
import { Notice } from './layout.js';

export type Accepted = { readonly executionId: string; readonly isDuplicate: boolean };

export const CANCEL_WARNING = 'Running work is aborted, but may already have had its effect.';
export const REPEAT_WARNING =
  'Steps that have finished run again with new idempotency keys. A payment would be made twice.';

/** Parses the JSON in a form field. Throws an error that names the field. */
export function jsonIn(form: FormData, field: string): unknown {
  const json = String(form.get(field)).trim() || 'null';
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch (error) {
    throw new Error(`The ${field} is not valid JSON: ${(error as Error).message}`);
  }
  const lost = findLostDigitsInJson(json);
  if (lost !== undefined) throw new Error(`In the ${field}, ${lost}.`);
  return value;
}

export function startedMessage(task: string, { isDuplicate }: Accepted): string {
  return isDuplicate
    ? `Your earlier request had already started ${task}, so no second run was started.`
    : `Started ${task}.`;
}

type RunProps = {
  /** The id of a run, or the name of a schedule. */
  readonly id: string;
  readonly task: TaskDefinition;
  readonly label: string;
  /** Whether the user asks to repeat the run `id`, and does not only borrow its definition. */
  readonly repeats?: boolean;
};

/** Starts a new run with the same definition, and opens it. A function's input can be edited first. */
export function RunAction({ id, task, label, repeats }: RunProps): VNode {
  const { id: name, executor, durable } = task;
  const hasSteps = durable === true || executor.kind === 'workflow';
  const original = executor.kind === 'function' ? JSON.stringify(executor.input, null, 2) : undefined;
  const perform = async (form: FormData): Promise<Outcome> => {
    const input = original === undefined ? undefined : jsonIn(form, 'input');
    // An unchanged input is not sent, so that it keeps the types that JSON lacks.
    const json = JSON.stringify(input, null, 2) === original ? {} : { input };
    const accepted = await postOnce<Accepted>(path`tasks/${id}/run`, {}, json);
    location.assign(runHref(accepted.executionId));
    return { message: startedMessage(name, accepted) };
  };
  return (
    <Action label={label} icon={Play} dialog={`Run ${name}`} perform={perform}>
      <p>This starts a new run now{original === undefined ? ', with the same definition' : ''}.</p>
      {repeats && (
        <Notice tone="warning" title="Effects repeat">
          <p>{hasSteps ? REPEAT_WARNING : 'The new run has its own idempotency key.'}</p>
        </Notice>
      )}
      {original !== undefined && (
        <label class="field">
          Input (JSON)
          <textarea name="input" rows={8} spellcheck={false} defaultValue={escapeControls(original)} />
        </label>
      )}
      {original !== undefined && id === name && (
        <p class="muted">If you edit the input, the run does not count in the schedule's results.</p>
      )}
      {executor.kind === 'function' && executor.inputTypes !== undefined && (
        <p class="muted">This input contains types such as Date or Map. If you edit it, they arrive as plain JSON.</p>
      )}
    </Action>
  );
}

type PauseProps = { readonly kind: 'task' | 'schedule'; readonly name: string; readonly isPaused: boolean };

export function PauseAction({ kind, name, isPaused, isShort }: PauseProps & { readonly isShort?: boolean }): VNode {
  const [verb, label] = isPaused ? ['resume', 'Resume'] : ['pause', 'Pause'];
  const perform = async (): Promise<Outcome> => {
    await post(path`${kind}s/${name}/${verb}`);
    return { message: `${label}d the ${kind} ${name}.` };
  };
  return (
    <Action
      label={isShort ? label : `${label} ${kind}`}
      subject={name}
      icon={isPaused ? Play : Pause}
      perform={perform}
    />
  );
}
