import { Ban, RotateCcw } from 'lucide-preact';
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { MatchingResponse } from '../../../../service/http/dashboard/bulk-routes.js';
import { refresh, send } from '../api/client.js';
import { escapeControls, formatCount, plural } from '../format.js';
import type { Query } from '../location.js';
import { Action, type Outcome } from './action.js';
import { Notice } from './layout.js';
import { CANCEL_WARNING } from './run-actions.js';

type Verb = 'retry' | 'cancel';
type Props = { readonly verb: Verb; readonly filters: Query; readonly lastMs: number | undefined };

/** What an open dialog works on. Closing the dialog stops its requests. */
type Selection = { readonly query: Query; isClosed: boolean };

/** Resolves with the error of each run, or null. `progress` gets the count after each page. */
async function changeAll(
  verb: Verb,
  selection: Selection,
  dryRun: boolean,
  progress: (count: number) => void,
): Promise<ReadonlyMap<string, string | null>> {
  const errors = new Map<string, string | null>();
  for (let cursor: string | null | undefined; cursor !== null && !selection.isClosed;) {
    const page: MatchingResponse = await send(`bulk/${verb}-matching`, {
      ...selection.query,
      dryRun: String(dryRun),
      cursor,
    });
    for (const { executionId, error } of page.results)
      if (errors.get(executionId) !== null) errors.set(executionId, error);
    progress(errors.size);
    cursor = page.next;
  }
  return errors;
}

/** Cancels or retries the runs on all pages of a search. Its dialog counts them first. */
export function MatchingAction({ verb, filters, lastMs }: Props): VNode {
  const isRetry = verb === 'retry';
  const selection = useRef<Selection>();
  const [changed, setChanged] = useState<number>();
  const select = (): Selection =>
    (selection.current = { query: { ...filters, ...(lastMs && { fromMs: Date.now() - lastMs }) }, isClosed: false });
  const perform = async (): Promise<Outcome> => {
    setChanged(0);
    const errors = await changeAll(verb, selection.current!, false, setChanged).finally(() => {
      setChanged(undefined);
      refresh();
    });
    const failures = [...errors].filter(([, error]) => error !== null);
    const summary = `${isRetry ? 'Retried' : 'Cancelled'} ${plural(errors.size - failures.length, 'run')}.`;
    if (failures.length === 0) return { message: summary };
    return {
      message: `${summary} It failed for ${plural(failures.length, 'run')}. ${escapeControls(failures[0]!.join(': '))}`,
      isError: true,
    };
  };
  const label = `${isRetry ? 'Retry' : 'Cancel'} all matching`;
  return (
    <Action
      label={label}
      icon={isRetry ? RotateCcw : Ban}
      isDangerous={!isRetry}
      dialog={`${label} runs?`}
      perform={perform}
    >
      <Count verb={verb} select={select} changed={changed} />
      <p>
        {isRetry
          ? 'Each run is retried immediately as a new run, even if it had a delay. A durable run starts afresh. Runs that were already retried this way are left out.'
          : CANCEL_WARNING}
      </p>
    </Action>
  );
}

type CountProps = { readonly verb: Verb; readonly select: () => Selection; readonly changed: number | undefined };

function Count({ verb, select, changed }: CountProps): VNode {
  const [selection] = useState(select);
  const [count, setCount] = useState(0);
  const [outcome, setOutcome] = useState<'counted' | Error>();
  useEffect(() => {
    changeAll(verb, selection, true, setCount).then(() => setOutcome('counted'), setOutcome);
    return () => void (selection.isClosed = true);
  }, []);
  if (changed !== undefined) {
    const total = Math.max(count, changed);
    return (
      <p>
        <progress value={changed} max={total} /> {formatCount(changed)} of {plural(total, 'run')}. Close this dialog to
        stop.
      </p>
    );
  }
  if (outcome instanceof Error) return <Notice tone="danger">{outcome.message}</Notice>;
  const state = selection.query['state'] ?? (verb === 'retry' ? 'failed' : 'unfinished');
  if (outcome && count === 0)
    return (
      <p>
        No matching {state} run is left to {verb}. Choose another state or filter.
      </p>
    );
  return (
    <p aria-live="polite">
      {outcome ? (
        <>
          This will {verb} <strong>{plural(count, `${state} run`)}</strong>.
        </>
      ) : (
        `Counting… ${formatCount(count)} so far`
      )}
    </p>
  );
}
