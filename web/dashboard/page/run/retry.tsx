import { RotateCcw, SkipBack, Undo2 } from 'lucide-preact';
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { RETRY_ACTION_LABELS, type RetryPreview } from '../../../../service/client/retry-preview.js';
import { currentData, path, post, useApi } from '../api/client.js';
import type { ShownRun } from '../api/queries.js';
import { Action, useRefusal, type Outcome } from '../components/action.js';
import { TYPING_PAUSE_MS } from '../components/filters.js';
import { Loaded, Notice } from '../components/layout.js';
import { REPEAT_WARNING, type Accepted } from '../components/run-actions.js';
import { plural } from '../format.js';
import { runHref, type Query } from '../location.js';

type Props = { readonly run: ShownRun };

export function RetriedNotice({ run: { retriedBy } }: Props): VNode | null {
  if (retriedBy === undefined) return null;
  return (
    <Notice tone="info" title="Already retried">
      <p>
        It was retried by <a href={runHref(retriedBy)}>{retriedBy}</a>.
      </p>
    </Notice>
  );
}

export function RetryActions({ run }: Props): VNode | null {
  const { executionId, task, state, undo, resumes, parent, retriedBy } = run;
  if (retriedBy !== undefined || (state !== 'FAILED' && state !== 'CANCELLED')) return null;
  const retry = async (query: Query): Promise<Outcome> => {
    const accepted = await post<Accepted>(path`tasks/${executionId}/retry`, query);
    location.assign(runHref(accepted.executionId));
    if (accepted.isDuplicate) return { message: `${executionId} had already been retried as this run.` };
    return { message: `Retried ${executionId} as this run.` };
  };
  const resume = (form: FormData): Promise<Outcome> =>
    retry({
      repeat: repeatOf(String(form.get('repeat') ?? '')),
      keepOthers: form.has('keepOthers') ? 'true' : undefined,
    });
  if (undo === undefined ? resumes !== undefined : undo.state === 'UNDO_FAILED')
    return <Action label="Resume compensation" icon={Undo2} perform={resume} />;
  if (parent !== undefined) return null;
  const isWorkflow = task.executor.kind === 'workflow';
  if (!isWorkflow && task.durable !== true) return <Action label="Retry" icon={RotateCcw} perform={resume} />;
  return (
    <>
      <Action
        label={isWorkflow ? 'Retry failed steps' : 'Retry from failed step'}
        icon={RotateCcw}
        dialog={`Retry ${executionId} from its ${isWorkflow ? 'failed steps' : 'failed step'}?`}
        perform={resume}
      >
        <RetryPlan run={run} />
      </Action>
      <Action
        label="Retry from the start"
        icon={SkipBack}
        isDangerous
        dialog={`Retry ${executionId} from the start?`}
        perform={() => retry({ fresh: 'true' })}
      >
        <Notice tone="warning" title="Effects repeat">
          <p>{REPEAT_WARNING}</p>
        </Notice>
      </Action>
    </>
  );
}

/** Turns one step name per line into the `repeat` field of a request. */
function repeatOf(lines: string): string | undefined {
  const names = lines.split('\n').flatMap((line) => line.trim() || []);
  return names.length === 0 ? undefined : JSON.stringify(names);
}

function RepeatField({ onInput }: { readonly onInput: (lines: string) => void }): VNode {
  return (
    <>
      <label class="field">
        Steps to repeat (one per line)
        <textarea name="repeat" rows={2} spellcheck={false} onInput={(event) => onInput(event.currentTarget.value)} />
      </label>
      <p class="muted">
        To override a refusal, check the effects of the steps that it names, and enter them without quotes. They run
        again with new keys, so their effects repeat. Also enter any step that they have reversed, such as a refunded
        charge.
      </p>
      <label>
        <input type="checkbox" name="keepOthers" /> The effects of the other steps still stand
      </label>
    </>
  );
}

/** Lists what the retry keeps and what runs again, or says why it would be refused. */
function RetryPlan({ run: { executionId } }: Props): VNode {
  const [typed, setTyped] = useState<string>();
  const [previewed, setPreviewed] = useState<string>();
  useEffect(() => {
    const timer = setTimeout(() => setPreviewed(typed), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [typed]);
  const query = useApi<RetryPreview>(
    path`tasks/${executionId}/retry-preview`,
    { repeat: repeatOf(previewed ?? '') },
    { everyMs: (preview) => preview === undefined && 3_000 },
  );
  useRefusal(typed !== previewed || currentData(query)?.refusal !== null);
  return (
    <>
      <Loaded query={query}>{(preview) => <Preview preview={preview} />}</Loaded>
      {(typed !== undefined || typeof query.data?.refusal === 'string') && <RepeatField onInput={setTyped} />}
    </>
  );
}

function Preview({ preview: { refusal, steps, omitted } }: { readonly preview: RetryPreview }): VNode {
  if (refusal !== null) {
    return (
      <Notice tone="danger" title="This retry would be refused">
        <p>{refusal}</p>
      </Notice>
    );
  }
  return (
    <div>
      {steps.length === 0 && <p>No step was recorded, so the run starts from the top.</p>}
      <dl class="retry-steps" tabIndex={0}>
        {steps.map((step) => (
          <div>
            <dt>{step.path.join(' > ')}</dt>
            <dd class={step.action === 'keep' ? 'muted' : ''}>{RETRY_ACTION_LABELS[step.action]}</dd>
          </div>
        ))}
      </dl>
      {omitted > 0 && <p class="muted">{plural(omitted, 'step')} not shown. Kept steps are left out first.</p>}
    </div>
  );
}
