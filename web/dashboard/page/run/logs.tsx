import { useQuery } from '@tanstack/preact-query';
import { Fragment, type VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { RunRecord } from '../../../../scheduler/model/index.js';
import type { LogLine, LogPage } from '../../../../service/run-logs/lines.js';
import { get, path, queryClient, useDeadline, type ApiError, type ApiQuery } from '../api/client.js';
import { TextFilter } from '../components/filters.js';
import { Card, Code, Empty, Loaded, Notice } from '../components/layout.js';
import { formatClock, formatCount, formatFullTime, plural, splitDetail, withoutColours } from '../format.js';
import { useLocation } from '../location.js';

const PAGE_LINES = 10_000;
const PAGES_PER_RENDER = 10;
/** The page keeps the newest lines, and renders them a part at a time. */
const KEPT_LINES = 100_000;
const RENDERED_LINES = 1_000;

/** Reads a run's log, and follows it until the run has ended. */
function useLog(runId: string): ApiQuery<LogPage> {
  const queryKey = ['logs', runId];
  const query = useQuery<LogPage, ApiError>({
    queryKey,
    async queryFn() {
      const known = queryClient.getQueryData<LogPage>(queryKey);
      // If a member was unreachable, its lines may come before the cursor.
      const base = known?.unreachable.length === 0 || known?.hasMore ? known : undefined;
      let log = await withNextPage(runId, base);
      // Rendering after every page would make a long log slow to open.
      for (let pages = 1; log.hasMore && pages < PAGES_PER_RENDER; pages++) log = await withNextPage(runId, log);
      return log;
    },
    refetchInterval({ state: { data } }) {
      if (data === undefined || (data.unreachable.length > 0 && !data.hasMore)) return 5_000;
      return data.hasMore ? 20 : !data.isFinished && 1_000;
    },
    structuralSharing: false,
  });
  return useDeadline(query);
}

async function withNextPage(runId: string, log: LogPage | undefined): Promise<LogPage> {
  const page = await get<LogPage>(path`tasks/${runId}/logs`, { after: log?.next, limit: PAGE_LINES });
  return { ...page, lines: appended(log?.lines ?? [], page.lines) };
}

/** Appends lines. A line that had no newline yet is joined with its continuation. */
function appended(known: readonly LogLine[], added: readonly LogLine[]): LogLine[] {
  const lines = [...known];
  for (const line of added) {
    const last = lines.at(-1);
    const continues =
      last?.isPartial && last.stream === line.stream && sourceOf(last) === sourceOf(line) && !line.omittedBefore;
    if (continues) lines[lines.length - 1] = joined(last, line);
    else lines.push(line);
  }
  return lines.length > KEPT_LINES ? cutToKept(lines) : lines;
}

function joined({ isPartial: _isPartial, ...start }: LogLine, { text, isPartial }: LogLine): LogLine {
  return { ...start, text: start.text + text, ...(isPartial && { isPartial }) };
}

function cutToKept(lines: readonly LogLine[]): LogLine[] {
  const dropped = lines.slice(0, 1 - KEPT_LINES);
  const omittedBefore = dropped.reduce((sum, line) => sum + (line.omittedBefore ?? 0), dropped.length - 1);
  return [{ ...dropped.at(-1)!, omittedBefore }, ...lines.slice(1 - KEPT_LINES)];
}

function sourceOf({ executionId, attempt }: LogLine): string {
  const [, ...steps] = executionId.split('+');
  return `${steps.length === 0 ? 'Attempt' : `${steps.join(' › ')}, attempt`} ${attempt}`;
}

export function Logs({ run }: { readonly run: RunRecord }): VNode {
  const log = useLog(run.executionId);
  const { lines = [], isFinished = true, unreachable = [] } = log.data ?? {};
  // A run from before the node stored logs has only the end of its output, in its last attempt.
  const { output } = splitDetail(run.history.at(-1)?.detail);
  const aside = (
    <div class="buttons">
      {!isFinished && log.error === null && <span class="live">Live</span>}
      {lines.length > 0 && <TextFilter field="find" label="Find" hint="text in the logs" />}
    </div>
  );
  return (
    <Card title="Logs" aside={aside}>
      {unreachable.length > 0 && (
        <Notice tone="warning">Lines may be missing, because {unreachable.join(', ')} did not respond.</Notice>
      )}
      <Loaded query={log}>
        {() =>
          lines.length > 0 ? (
            <Lines lines={lines} />
          ) : (
            output === '' && <Empty>{isFinished ? 'This run has no logs.' : 'No output yet.'}</Empty>
          )
        }
      </Loaded>
      {lines.length === 0 && output !== '' && (log.data ?? log.error) !== null && <Code text={output} />}
    </Card>
  );
}

function Lines({ lines }: { readonly lines: readonly LogLine[] }): VNode {
  const find = useLocation().query['find']?.toLowerCase();
  const [count, setCount] = useState(RENDERED_LINES);
  const box = useRef<HTMLDivElement>(null);
  const isAtEnd = useRef(true);
  const found = find === undefined ? lines : lines.filter(({ text }) => text.toLowerCase().includes(find));
  const first = Math.max(0, found.length - count);
  const shown = found.slice(first);
  useLayoutEffect(() => {
    if (isAtEnd.current) box.current?.scrollTo(0, box.current.scrollHeight);
  }, [lines.length, find]);
  const scrolled = ({
    currentTarget: { scrollTop, clientHeight, scrollHeight },
  }: {
    currentTarget: HTMLElement;
  }): void => {
    isAtEnd.current = scrollTop + clientHeight >= scrollHeight - 8;
  };
  return (
    <div ref={box} class="log" role="log" aria-live="off" tabIndex={0} onScroll={scrolled}>
      {first > 0 && (
        <button type="button" onClick={() => setCount(count + RENDERED_LINES)}>
          Show earlier lines ({formatCount(first)})
        </button>
      )}
      {found.length === 0 && <Empty>No line contains this text.</Empty>}
      {shown.map((line, index) => (
        <Fragment key={first + index}>
          {(index === 0 || sourceOf(shown[index - 1]!) !== sourceOf(line)) && <h3>{sourceOf(line)}</h3>}
          {line.omittedBefore !== undefined && <p class="omitted">{plural(line.omittedBefore, 'line')} omitted</p>}
          <p class={line.stream}>
            <time title={formatFullTime(line.atMs)}>{formatClock(line.atMs)}</time>
            <small>{line.stream}</small>
            <span>{withoutColours(line.text)}</span>
          </p>
        </Fragment>
      ))}
    </div>
  );
}
