import { Ban, Pause, Play, RotateCcw } from 'lucide-preact';
import type { VNode } from 'preact';
import type { TaskDefinition } from '../../../../scheduler/index.js';
import type { BulkResponse } from '../../../../service/http/dashboard/bulk-routes.js';
import { path, post } from '../api/client.js';
import { escapeControls, plural } from '../format.js';
import { runHref } from '../location.js';
import { Action, type Outcome } from './action.js';

export type Accepted = { readonly executionId: string };

export const CANCEL_WARNING = 'Running work is aborted, but may already have had its effect.';

/** Parses the JSON in a form field. Throws an error that names the field. */
export function jsonIn(form: FormData, field: string): unknown {
  try {
    return JSON.parse(String(form.get(field)).trim() || 'null');
  } catch (error) {
    throw new Error(`The ${field} is not valid JSON: ${(error as Error).message}`);
  }
}

type RunProps = {
  /** The id of a run, or the name of a schedule. */
  readonly id: string;
  readonly task: TaskDefinition;
  readonly label: string;
};

/** Starts a new run with the same definition, and opens it. A function's input can be edited first. */
export function RunAction({ id, task: { id: name, executor }, label }: RunProps): VNode {
  const original = executor.kind === 'function' ? JSON.stringify(executor.input, null, 2) : undefined;
  const perform = async (submission: string, form: FormData): Promise<Outcome> => {
    const input = original === undefined ? undefined : jsonIn(form, 'input');
    // An unchanged input is not sent, so that it keeps the types that JSON lacks.
    const json = JSON.stringify(input, null, 2) === original ? {} : { input };
    const { executionId } = await post<Accepted>(path`tasks/${id}/run`, { submission }, json);
    location.assign(runHref(executionId));
    return { message: `Started ${name}.` };
  };
  return (
    <Action label={label} icon={Play} dialog={`Run ${name}`} perform={perform}>
      <p>This starts a new run now{original === undefined ? ', with the same definition' : ''}.</p>
      {original !== undefined && (
        <label class="field">
          Input (JSON)
          <textarea name="input" rows={8} spellcheck={false} defaultValue={escapeControls(original)} />
        </label>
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

/** The most runs that one bulk request accepts. */
const BULK_SIZE = 200;

type BulkProps = {
  readonly verb: 'retry' | 'cancel';
  readonly executionIds: readonly string[];
  /** Called with the runs for which the action succeeded. */
  readonly onDone: (runIds: readonly string[]) => void;
};

export function BulkAction({ verb, executionIds, onDone }: BulkProps): VNode | null {
  if (executionIds.length === 0) return null;
  const isRetry = verb === 'retry';
  const perform = async (submission: string): Promise<Outcome> => {
    const results: BulkResponse['results'] = [];
    for (let start = 0; start < executionIds.length; start += BULK_SIZE) {
      const json = { executionIds: executionIds.slice(start, start + BULK_SIZE) };
      results.push(...(await post<BulkResponse>(`bulk/${verb}`, isRetry ? { submission } : {}, json)).results);
    }
    const done = results.filter(({ error }) => error === null).map(({ executionId }) => executionId);
    const failure = results.find(({ error }) => error !== null);
    onDone(done);
    const summary = `${isRetry ? 'Retried' : 'Cancelled'} ${plural(done.length, 'run')}.`;
    if (failure === undefined) return { message: summary };
    const others = `It failed for ${plural(results.length - done.length, 'run')}, which stay selected.`;
    return { message: `${summary} ${others} ${failure.executionId}: ${failure.error}`, isError: true };
  };
  const label = `${isRetry ? 'Retry' : 'Cancel'} ${plural(executionIds.length, 'run')}`;
  return (
    <Action
      label={label}
      icon={isRetry ? RotateCcw : Ban}
      isDangerous={!isRetry}
      dialog={`${label}?`}
      perform={perform}
    >
      <p>
        {isRetry ? 'Each run is retried as a new run. A workflow continues from its failed steps.' : CANCEL_WARNING}
      </p>
    </Action>
  );
}
