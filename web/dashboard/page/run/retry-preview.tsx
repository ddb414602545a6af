import type { VNode } from 'preact';
import { RETRY_ACTION_LABELS, type RetryPreview } from '../../../../service/client/retry-preview.js';
import { path, useApi } from '../api/client.js';
import { useRefusal } from '../components/action.js';
import { Loaded, Notice } from '../components/layout.js';
import { escapeControls, plural } from '../format.js';

/** Lists what a retry from the failed step keeps, and what runs again. */
export function RetrySteps({ executionId }: { readonly executionId: string }): VNode {
  const query = useApi<RetryPreview>(path`tasks/${executionId}/retry-preview`, {}, { everyMs: () => false });
  useRefusal(typeof query.data?.refusal === 'string');
  return (
    <Loaded query={query}>
      {({ refusal, steps, omitted }) =>
        refusal === null ? (
          <>
            {steps.length === 0 && <p>No step was recorded, so the function starts from the top.</p>}
            <dl class="retry-steps" tabIndex={0}>
              {steps.map((step) => (
                <div>
                  <dt>{escapeControls(step.path.join(' › '))}</dt>
                  <dd class={step.action === 'keep' ? 'muted' : ''}>{RETRY_ACTION_LABELS[step.action]}</dd>
                </div>
              ))}
            </dl>
            {omitted > 0 && <p class="muted">{plural(omitted, 'step')} not shown. Kept steps are left out first.</p>}
          </>
        ) : (
          <Notice tone="danger" title="This retry would be refused">
            <p>{escapeControls(refusal)}</p>
          </Notice>
        )
      }
    </Loaded>
  );
}
