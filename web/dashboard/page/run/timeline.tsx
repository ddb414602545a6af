import type { ComponentChildren, VNode } from 'preact';
import type { RunRecord } from '../../../../scheduler/model/index.js';
import { isOpen } from '../api/queries.js';
import { Card, Code, Collapsed } from '../components/layout.js';
import { StateIcon, toneOf } from '../components/state.js';
import { useNow } from '../components/time.js';
import { formatDuration, formatFullTime, formatTime, labelOf, splitDetail } from '../format.js';
import { hrefWith, runHref } from '../location.js';
import type { StepNode } from './step-tree.js';

/** A fan-out can have thousands of elements. The timeline lists this many of the failed and running ones. */
const MAX_ELEMENTS = 10;

/** A row of the timeline. It has no bar if `startedMs` is 0, and lasts until now if `endedMs` is 0. */
export type Span = {
  readonly label: string;
  readonly state: string;
  readonly startedMs: number;
  readonly endedMs: number;
  readonly note?: string | undefined;
  readonly href?: string | undefined;
  readonly depth?: number;
  /** Shown below the row. */
  readonly details?: ComponentChildren;
};

export function attemptSpans(run: RunRecord): readonly Span[] {
  const { history, claim, state, attempt, createdMs, versions } = run;
  const spans: Span[] = [];
  const add = (number: number, worker: string, span: Omit<Span, 'label' | 'note'>, reason = ''): void => {
    const version = versions?.[number - 1];
    const note = `${labelOf(span.state)}${worker && ` on ${worker}`}${reason && `: ${reason}`}`;
    spans.push({ ...span, label: `Attempt ${number}${version ? ` (${version})` : ''}`, note });
  };
  for (const { attempt: number, worker, outcome, startedMs, endedMs, detail } of history) {
    const { reason, output } = splitDetail(detail);
    const details = output !== '' && (
      <Collapsed label="Details">
        <Code text={output} />
      </Collapsed>
    );
    add(number, worker, { state: outcome, startedMs, endedMs, details }, reason);
  }
  if (state === 'RUNNING' && claim !== null)
    add(attempt, claim.worker, { state, startedMs: claim.claimedMs, endedMs: 0 });
  const first = spans[0];
  if (state === 'PENDING' && first !== undefined) {
    spans.push({ label: 'Waiting', state, startedMs: history.at(-1)?.endedMs ?? createdMs, endedMs: 0 });
  }
  return [
    { label: 'Queued', state: 'PENDING', startedMs: createdMs, endedMs: first?.startedMs ?? run.finishedMs },
    ...spans,
  ];
}

export function stepSpans(nodes: readonly StepNode[], depth = 0): readonly Span[] {
  return nodes.flatMap(({ path, label, branch, steps, elements }) => {
    const { state, reason, startedMs = 0, endedMs = 0, undo } = branch;
    const notable = elements.filter((element) => ['FAILED', 'RUNNING'].includes(element.branch.state));
    const compensation = undo && {
      ...{ label: 'Compensation', state: undo.state, startedMs: 0, endedMs: 0, depth: depth + 1, note: undo.reason },
      href: undo.executionId === '' ? undefined : runHref(undo.executionId),
    };
    return [
      {
        label,
        state,
        startedMs,
        endedMs,
        depth,
        note: state === 'UNREACHED' ? '' : reason,
        href: hrefWith({ step: path }),
      },
      ...stepSpans([...steps, ...notable.slice(0, MAX_ELEMENTS)], depth + 1),
      ...(compensation ? [compensation] : []),
    ];
  });
}

type Props = {
  readonly run: RunRecord;
  readonly spans: readonly Span[];
  readonly title?: string;
  readonly children?: ComponentChildren;
};

export function Timeline({ run, spans, title = 'Timeline', children }: Props): VNode {
  const nowMs = useNow(isOpen(run.state) && 1_000);
  const lastMs = isOpen(run.state) ? nowMs : run.finishedMs;
  const timed = spans.filter(({ startedMs }) => startedMs > 0);
  // A retried workflow keeps the steps of the earlier run, which started before this run was created.
  const fromMs = timed.reduce((least, { startedMs }) => Math.min(least, startedMs), run.createdMs);
  const toMs = timed.reduce((most, { startedMs, endedMs }) => Math.max(most, startedMs, endedMs), lastMs);
  const percent = (ms: number): string => `${(100 * Math.max(0, ms)) / Math.max(1, toMs - fromMs)}%`;
  return (
    <Card
      title={title}
      aside={<span class="muted">{`${formatDuration(toMs - fromMs)} from ${formatTime(fromMs)}`}</span>}
    >
      <ol class="timeline">
        {spans.map(({ label, state, startedMs, endedMs, note, href, details, depth = 0 }) => {
          const durationMs = (endedMs || toMs) - startedMs;
          return (
            <li>
              <span class="label" style={{ paddingLeft: `${depth}em` }} title={`${label}: ${labelOf(state)}`}>
                <StateIcon state={state} />
                {href === undefined ? <span>{label}</span> : <a href={href}>{label}</a>}
              </span>
              <span class="track">
                {startedMs > 0 && (
                  <span
                    class={toneOf(state)}
                    style={{ left: percent(startedMs - fromMs), width: percent(durationMs) }}
                    title={`Started ${formatFullTime(startedMs)}`}
                  />
                )}
              </span>
              <span class="took">{startedMs > 0 ? formatDuration(durationMs) : labelOf(state)}</span>
              {note && <span class="note muted">{note}</span>}
              {details && <div class="note">{details}</div>}
            </li>
          );
        })}
      </ol>
      {children}
    </Card>
  );
}
