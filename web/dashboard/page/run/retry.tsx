import { RotateCcw, SkipBack, Undo2 } from 'lucide-preact';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { RETRY_ACTION_LABELS, type RetryPreview } from '../../../../service/client/retry-preview.js';
import { currentData, path, post, useApi } from '../api/client.js';
import type { ShownRun } from '../api/queries.js';
import { Action, useRefusal, type Outcome } from '../components/action.js';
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
  const resume = (form: FormData): Promise<Outcome> => retry(form.has('keepOthers') ? { keepOthers: 'true' } : {});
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

/** Lists what the retry keeps and what runs again, or says why it would be refused. */
function RetryPlan({ run: { executionId } }: Props): VNode {
  const [keepOthers, setKeepOthers] = useState<string>();
  const query = useApi<RetryPreview>(
    path`tasks/${executionId}/retry-preview`,
    { keepOthers },
    { everyMs: (preview) => preview === undefined && 3_000 },
  );
  useRefusal(currentData(query)?.refusal !== null);
  return (
    <>
      <Loaded query={query}>{(preview) => <Preview preview={preview} />}</Loaded>
      {(keepOthers !== undefined || query.data?.refusal?.includes('keepOthers')) && (
        <label>
          <input
            type="checkbox"
            name="keepOthers"
            onChange={(event) => setKeepOthers(`${event.currentTarget.checked}`)}
          />{' '}
          No effect was reversed, except by a compensation. Keep the keys of the other steps.
        </label>
      )}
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
