import { Ban, RotateCcw } from 'lucide-preact';
import type { ComponentChildren, VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { BulkResponse, MatchingResponse } from '../../../../service/http/dashboard/bulk-routes.js';
import { post, send } from '../api/client.js';
import { findRange } from '../api/ranges.js';
import { formatCount, formatFullTime, labelOf, plural } from '../format.js';
import { runHref, type Location, type Query } from '../location.js';
import { Action, useRefusal, type Outcome } from './action.js';
import { Facts, Notice } from './layout.js';
import { CANCEL_WARNING } from './run-actions.js';
import { Reason, RunId } from './run-id.js';

/** The most runs that one bulk request accepts. */
const BATCH_RUNS = 200;
const LISTED_RUNS = 200;

const VERBS = {
  retry: {
    past: 'Retried',
    icon: RotateCcw,
    warning: 'Each run continues as a new run, immediately. Finished steps are kept, and a run is retried only once.',
    skipped: 'Retried runs are left out. Steps and children are retried only with their parent.',
  },
  cancel: {
    past: 'Cancelled',
    icon: Ban,
    warning: CANCEL_WARNING,
    skipped: 'The steps of a workflow are cancelled only with their workflow.',
  },
};
type Verb = keyof typeof VERBS;
type Results = BulkResponse['results'];

/** Changes the runs in batches, until a request fails or `closed` aborts. The outcome accounts for every run. */
async function changeRuns(
  verb: Verb,
  runIds: readonly string[],
  closed: AbortSignal,
  progress: (results: Results) => void,
): Promise<Outcome> {
  const results: Results = [];
  let failure: Error | undefined;
  try {
    for (let start = 0; start < runIds.length && !closed.aborted; start += BATCH_RUNS) {
      const json = { executionIds: runIds.slice(start, start + BATCH_RUNS) };
      const batch = await post<BulkResponse>(`bulk/${verb}`, {}, json);
      results.push(...batch.results);
      progress(results);
    }
  } catch (error) {
    failure = error as Error;
  }
  return outcomeOf(verb, results, runIds.length - results.length, failure);
}

function outcomeOf(verb: Verb, results: Results, left: number, failure: Error | undefined): Outcome {
  const refused = results.filter(({ error }) => error !== null);
  const countOf = (reason: Results[number]['skipped']): number =>
    results.filter(({ error, skipped }) => error === null && skipped === reason).length;
  const [retried, children] = [countOf('already-retried'), countOf('with-parent')];
  const sentences = [
    `${VERBS[verb].past} ${plural(countOf(undefined), 'run')}.`,
    retried > 0 && `Skipped ${plural(retried, 'run')} that had already been retried.`,
    children > 0 &&
      `Skipped ${plural(children, 'run')} that ${children === 1 ? 'is retried only with its' : 'are retried only with their'} parent.`,
    left > 0 &&
      (failure === undefined
        ? `${formatCount(left)} ${left === 1 ? 'was' : 'were'} left, because the dialog was closed.`
        : `${formatCount(left)} may be left. ${failure.message}`),
    refused.length > 0 && `It failed for ${plural(refused.length, 'run')}.`,
    verb === 'retry' &&
      refused.length > 0 &&
      'To choose an option that a refusal names, open a run and retry it there.',
  ];
  const message = (
    <>
      {sentences.filter(Boolean).join(' ')}
      {refused.length > 0 && <Refusals refused={refused} />}
    </>
  );
  return { message, isError: left + refused.length > 0 };
}

function Refusals({ refused }: { readonly refused: Results }): VNode {
  return (
    <ul class="refusals">
      {refused.slice(0, LISTED_RUNS).map(({ executionId, error }) => (
        <li>
          <RunId id={executionId} />: <Reason text={error ?? ''} />
        </li>
      ))}
      {refused.length > LISTED_RUNS && <li>and {formatCount(refused.length - LISTED_RUNS)} more</li>}
    </ul>
  );
}

type ChangeProps = {
  readonly verb: Verb;
  readonly label: string;
  readonly dialog: string;
  /** Returns the runs that the dialog shows. */
  readonly runIds: () => readonly string[];
  readonly onDone?: (runIds: readonly string[]) => void;
  readonly children: ComponentChildren;
};

function ChangeRuns({ verb, label, dialog, runIds, onDone, children }: ChangeProps): VNode {
  const [progress, setProgress] = useState<{ readonly count: number; readonly total: number }>();
  const perform = async (_form: FormData, closed: AbortSignal): Promise<Outcome> => {
    const all = runIds();
    let latest: Results = [];
    setProgress({ count: 0, total: all.length });
    const outcome = await changeRuns(verb, all, closed, (results) => {
      latest = results;
      setProgress({ count: results.length, total: all.length });
    });
    setProgress(undefined);
    onDone?.(latest.filter(({ error }) => error === null).map(({ executionId }) => executionId));
    return outcome;
  };
  return (
    <Action {...{ label, dialog, perform }} icon={VERBS[verb].icon} isDangerous={verb === 'cancel'}>
      {children}
      <p>{VERBS[verb].warning}</p>
      {progress && (
        <p>
          <progress value={progress.count} max={progress.total} /> {formatCount(progress.count)} of{' '}
          {plural(progress.total, 'run')}. Close this dialog to stop.
        </p>
      )}
    </Action>
  );
}

/** The links open a new tab, because leaving the view would drop the selection and stop the change. */
function RunIds({ runIds }: { readonly runIds: readonly string[] }): VNode {
  const more = runIds.length - LISTED_RUNS;
  return (
    <ul class="code run-ids" tabIndex={0}>
      {runIds.slice(0, LISTED_RUNS).map((runId) => (
        <li>
          <a href={runHref(runId)} target="_blank">
            {runId}
          </a>
        </li>
      ))}
      {more > 0 && <li class="muted">and {formatCount(more)} more</li>}
    </ul>
  );
}

type SelectionProps = {
  readonly verb: Verb;
  readonly runIds: readonly string[];
  /** Called with the runs for which the action succeeded. */
  readonly onDone: (runIds: readonly string[]) => void;
};

export function SelectionAction({ verb, runIds, onDone }: SelectionProps): VNode | null {
  if (runIds.length === 0) return null;
  const label = `${labelOf(verb)} ${plural(runIds.length, 'run')}`;
  return (
    <ChangeRuns {...{ verb, label, onDone }} dialog={`${label}?`} runIds={() => runIds}>
      <RunIds runIds={runIds} />
    </ChangeRuns>
  );
}

type MatchingProps = { readonly verb: Verb; readonly filters: Location['query'] };

/** Cancels or retries the runs on all pages of a search. It changes only the runs that its dialog has counted. */
export function MatchingAction({ verb, filters }: MatchingProps): VNode {
  const counted = useRef<readonly string[]>([]);
  const label = `${labelOf(verb)} all matching`;
  return (
    <ChangeRuns {...{ verb, label }} dialog={`${label} runs?`} runIds={() => counted.current}>
      <Matches key={JSON.stringify(filters)} {...{ verb, filters }} onCounted={(ids) => (counted.current = ids)} />
    </ChangeRuns>
  );
}

async function findMatches(
  verb: Verb,
  { range, ...filters }: Location['query'],
  closed: AbortSignal,
  progress: (count: number) => void,
): Promise<readonly string[]> {
  const lastMs = findRange(range)?.lastMs;
  const query: Query = { ...filters, ...(lastMs && { fromMs: Date.now() - lastMs }), dryRun: 'true' };
  const runIds = new Set<string>();
  for (let cursor: string | null | undefined; cursor !== null && !closed.aborted;) {
    const page: MatchingResponse = await send(`bulk/${verb}-matching`, { ...query, cursor });
    for (const { executionId } of page.results) runIds.add(executionId);
    progress(runIds.size);
    cursor = page.next;
  }
  return [...runIds];
}

function Matches(props: MatchingProps & { readonly onCounted: (runIds: readonly string[]) => void }): VNode {
  const { verb, filters, onCounted } = props;
  const [count, setCount] = useState(0);
  const [runIds, setRunIds] = useState<readonly string[]>();
  const [error, setError] = useState<Error>();
  useRefusal(runIds === undefined || runIds.length === 0);
  useEffect(() => {
    const open = new AbortController();
    findMatches(verb, filters, open.signal, setCount).then((found) => {
      if (open.signal.aborted) return;
      onCounted(found);
      setRunIds(found);
    }, setError);
    return () => open.abort();
  }, []);
  const state = filters['state'] ?? (verb === 'retry' ? 'failed' : 'unfinished');
  const describe = (): ComponentChildren => {
    if (runIds === undefined) return `Counting… ${formatCount(count)} so far`;
    if (runIds.length === 0) return `No matching ${state} run is left to ${verb}. Choose another state or filter.`;
    return (
      <>
        This will {verb} <strong>{plural(runIds.length, `${state} run`)}</strong>.
      </>
    );
  };
  return (
    <>
      <Facts facts={filterFacts(verb, filters)} />
      {error ? <Notice tone="danger">{error.message}</Notice> : <p aria-live="polite">{describe()}</p>}
      {runIds !== undefined && runIds.length > 0 && <RunIds runIds={runIds} />}
      <p class="muted">{VERBS[verb].skipped}</p>
    </>
  );
}

function filterFacts(verb: Verb, filters: Location['query']): Record<string, string | undefined> {
  const { state, name, error, task, key, attributes, namespace, range, fromMs, toMs } = filters;
  const bounds = [
    fromMs && `from ${formatFullTime(Number(fromMs))}`,
    toMs && `until ${formatFullTime(Number(toMs))}`,
  ].filter(Boolean);
  const last = findRange(range);
  return {
    State: state,
    'Task name contains': name,
    'Error contains': error,
    'Exact task': task,
    Key: key,
    Attributes: attributes,
    Namespace: namespace,
    [verb === 'retry' ? 'Ended' : 'Created']: last ? `in the last ${last.label}` : bounds.join(' '),
  };
}
