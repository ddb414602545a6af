import type { VNode } from 'preact';
import type { RunRecord } from '../../../../scheduler/model/index.js';
import { currentData, path, useApi, useRefetchAfterChange } from '../api/client.js';
import { Code, Collapsed, Notice } from '../components/layout.js';
import { useNow } from '../components/time.js';
import { formatRelative, formatTime, splitDetail } from '../format.js';

/** The node may read every run in progress to find the reason, so it is asked rarely. */
const HELD_BACK_EVERY_MS = 15_000;

const COMPENSATIONS = {
  UNDOING: 'Its completed steps are being compensated.',
  UNDONE: 'Its completed steps were compensated, except those without an undo.',
  UNDO_FAILED: 'A compensation failed, so some effects remain. Fix the cause, and resume the compensation.',
};

type Props = { readonly run: RunRecord };

export function WhyFailed({ run: { state, history, undo } }: Props): VNode | null {
  if (state !== 'FAILED' && undo === undefined) return null;
  const { reason, output } = splitDetail(undo?.detail ?? history.at(-1)?.detail);
  return (
    <Notice tone="danger" title={state === 'FAILED' ? 'Why it failed' : 'Why it was stopped'}>
      <p class="verbatim">{reason || 'No reason was recorded.'}</p>
      {undo && <p>{COMPENSATIONS[undo.state]}</p>}
      {output !== '' && (
        <Collapsed label="Details">
          <Code text={output} />
        </Collapsed>
      )}
    </Notice>
  );
}

export function WhyWaiting({ run }: Props): VNode | null {
  const { executionId, state, notBeforeMs, task, attempt, snooze } = run;
  const nowMs = useNow(state === 'PENDING' && 1_000);
  const isDue = notBeforeMs <= nowMs;
  // A workflow is RUNNING even while a pause holds its steps back.
  const enabled = state === 'PENDING' || (state === 'RUNNING' && task.executor.kind === 'workflow');
  const polling = { enabled, everyMs: HELD_BACK_EVERY_MS };
  const heldBack = useApi<{ reason: string | null }>(path`tasks/${executionId}/held-back`, {}, polling);
  useRefetchAfterChange(heldBack, enabled && `${attempt} ${snooze?.count} ${isDue}`);
  const reason = currentData(heldBack)?.reason;
  if (!enabled || (state !== 'PENDING' && !reason)) return null;
  const when = `${formatRelative(notBeforeMs, nowMs)}, at ${formatTime(notBeforeMs)}`;
  const describe = (): string => {
    if (reason === undefined) return heldBack.error?.message ?? 'Checking…';
    if (reason !== null) return reason;
    if (isDue) return 'It is due, and waits for a free slot on a worker.';
    if (snooze?.attempt === attempt + 1) return `Its handler has postponed it. It continues ${when}.`;
    if (attempt === 0) return `It is due ${when}.`;
    return `Attempt ${attempt} of ${task.retry.maxAttempts} did not succeed. The next attempt starts ${when}.`;
  };
  return (
    <Notice tone="info" title="Why it is waiting">
      <p>{describe()}</p>
    </Notice>
  );
}
