import { Send } from 'lucide-preact';
import type { VNode } from 'preact';
import type { RunRecord } from '../../../../scheduler/model/index.js';
import type { OmittedValue } from '../../../../service/http/api/brief-reply.js';
import type { Signalled, StepList } from '../../../../service/http/api/durable-routes.js';
import { path, postOnce, useApi, useRefetchAfterChange, type ApiQuery } from '../api/client.js';
import { getBrief } from '../api/large-values.js';
import { isOpen } from '../api/queries.js';
import { Action, type Outcome } from '../components/action.js';
import { Card, Collapsed, Json, Loaded } from '../components/layout.js';
import { jsonIn } from '../components/run-actions.js';
import { Pager, Table } from '../components/table.js';
import { Relative } from '../components/time.js';
import { formatTime, labelOf, plural } from '../format.js';
import { runHref, useLocation } from '../location.js';
import { Timeline, type Span } from './timeline.js';

const PAGE_STEPS = 100;
const LARGE_JOURNAL_LENGTH = 1_000_000;
const KINDS = { step: '', sleep: 'Sleep', signal: 'Signal', call: 'Child run', undo: 'Compensation' };

type Step = StepList['steps'][number];
type Props = { readonly run: RunRecord };

/** A page of a durable run's steps and its buffered signals. */
function useDurableSteps({ executionId, state, task }: RunRecord): ApiQuery<StepList> {
  const query = { after: useLocation().query['after'], limit: PAGE_STEPS };
  // The node reads the run's whole journal for each request.
  const everyMs = (list: StepList | undefined): number | false =>
    isOpen(state) && (list !== undefined && isLarge(list) ? 10_000 : 1_000);
  return useApi(path`tasks/${executionId}/steps`, query, {
    everyMs,
    enabled: task.durable === true,
    load: getBrief<StepList>,
  });
}

function isLarge({ total, omitted = [] }: StepList): boolean {
  return total > PAGE_STEPS || omitted.reduce((sum, { length }) => sum + length, 0) > LARGE_JOURNAL_LENGTH;
}

export function DurableSteps({ run }: Props): VNode {
  const query = useDurableSteps(run);
  const { after } = useLocation().query;
  // Polling stops when the run ends, and the last response may be older than the run's last steps.
  useRefetchAfterChange(query, run.state);
  const omittedAt = (list: 'steps' | 'signals', index: number): OmittedValue | undefined =>
    query.data?.omitted?.find(({ path: [name, at] }) => name === list && Number(at) === index);
  const resultOf = ({ result = null }: Step, index: number): VNode | false => {
    const large = omittedAt('steps', index);
    if (large === undefined) return result !== null && <Json value={result} />;
    return <LargeResult key={large.digest} run={run} after={Number(after ?? 0) + index} />;
  };
  return (
    <Loaded query={query}>
      {({ steps, next, total, signals, hasMoreSignals }) => (
        <>
          <Timeline
            run={run}
            spans={steps.map((step, index) => spanOf(step, resultOf(step, index)))}
            title={`Timeline of ${plural(total, 'step')}`}
          >
            <Pager field="after" current={after} next={next} />
          </Timeline>
          {signals.length > 0 && (
            <Card
              title="Buffered signals"
              aside={<span class="muted">{hasMoreSignals && 'Only the oldest are shown'}</span>}
            >
              <Table
                rows={[...signals.entries()]}
                keyOf={([index]) => String(index)}
                empty=""
                columns={[
                  { title: 'Name', kind: 'main', cell: ([, { name }]) => name },
                  {
                    title: 'Payload',
                    kind: 'text',
                    cell: ([index, { payload }]) => (
                      <code>{omittedAt('signals', index)?.start.concat('…') ?? JSON.stringify(payload)}</code>
                    ),
                  },
                  { title: 'Sent', cell: ([, { sentMs }]) => <Relative atMs={sentMs} /> },
                ]}
              />
            </Card>
          )}
        </>
      )}
    </Loaded>
  );
}

function LargeResult({ run, after }: Props & { readonly after: number }): VNode {
  const query = useApi<StepList>(path`tasks/${run.executionId}/steps`, { after, limit: 1 }, { everyMs: () => false });
  return <Loaded query={query}>{({ steps }) => <Json value={steps[0]?.result} />}</Loaded>;
}

function spanOf(step: Step, result: VNode | false): Span {
  const { name, kind, state, startedMs, endedMs, untilMs, attempts = 1, error, childRunId } = step;
  const notes = [
    KINDS[kind],
    state !== 'SUCCEEDED' && labelOf(state),
    attempts > 1 && `${attempts} attempts`,
    endedMs === undefined && untilMs !== undefined && `until ${formatTime(untilMs)}`,
    error,
  ];
  return {
    label: name,
    state,
    startedMs,
    endedMs: endedMs ?? 0,
    note: notes.filter(Boolean).join(' · '),
    href: childRunId && runHref(childRunId),
    details: result && <Collapsed label="Result">{result}</Collapsed>,
  };
}

export function SignalAction({ run }: Props): VNode {
  const { executionId } = run;
  const steps = useDurableSteps(run).data?.steps ?? [];
  // `review#2` is the second wait for the signal `review`.
  const awaited = steps.find(({ kind, state }) => kind === 'signal' && state === 'WAITING')?.name.replace(/#\d+$/, '');
  const perform = async (form: FormData): Promise<Outcome> => {
    const name = String(form.get('name'));
    const json = { name, payload: jsonIn(form, 'payload') };
    const { isDuplicate } = await postOnce<Signalled>(path`tasks/${executionId}/signal`, {}, json);
    if (!isDuplicate) return { message: `Sent the signal ${name}.` };
    return { message: `Your earlier signal ${name} had already arrived, so it was not sent a second time.` };
  };
  return (
    <Action label="Send signal" icon={Send} dialog={`Send a signal to ${executionId}`} perform={perform}>
      <label class="field">
        Name <input name="name" required autocomplete="off" spellcheck={false} defaultValue={awaited ?? ''} />
      </label>
      <label class="field">
        Payload (JSON) <textarea name="payload" rows={6} spellcheck={false} placeholder="null" />
      </label>
    </Action>
  );
}
