import { isTerminal, type RunRecord } from '../../scheduler/model/index.js';
import type { ClusterLogs } from './cluster-logs.js';
import { FIRST_CURSOR, formatCursor, parseCursor } from './cursor.js';
import { LOG_LIMITS, type LogLine, type LogPage, type LogQuery } from './lines.js';

const DEFAULT_LIMIT = 1_000;
/** To find the tail, at most this many pages are read. The page then has `hasMore`. */
const TAIL_PAGES = 40;
/** The cursor after the output in a run's record. Every fencing token is at least 1. */
const AFTER_RECORD = '1';

const NOTHING = Object.freeze({ lines: [], hasMore: false, unreachable: [] });

/** Reads a page of a run's log. Read `run` first, so that the log of a finished run is complete. */
export async function readLogPage(logs: ClusterLogs | undefined, run: RunRecord, query: LogQuery): Promise<LogPage> {
  const { after = FIRST_CURSOR, attempt, tail, limit = DEFAULT_LIMIT } = query;
  const isFinished = isTerminal(run.state);
  let page = await readOnePage(logs, { ...query, limit: tail === undefined ? limit : LOG_LIMITS.pageLines });
  if (page.lines.length === 0 && after === FIRST_CURSOR && isFinished) {
    const lines = outputInRecord(run).filter((line) => line.attempt === (attempt ?? line.attempt));
    if (lines.length > 0) return { ...page, lines: lastLines(lines, tail ?? limit), next: AFTER_RECORD, isFinished };
  }
  if (tail === undefined) return { ...page, isFinished };
  for (let pages = 1; page.hasMore && pages < TAIL_PAGES; pages++) {
    const next = await readOnePage(logs, { ...query, after: page.next, limit: LOG_LIMITS.pageLines });
    page = { ...next, lines: lastLines([...page.lines, ...next.lines], tail) };
  }
  return { ...page, lines: lastLines(page.lines, tail), isFinished };
}

async function readOnePage(
  logs: ClusterLogs | undefined,
  { executionId, after = FIRST_CURSOR, attempt = 0, limit }: LogQuery & { readonly limit: number },
): Promise<Omit<LogPage, 'isFinished'>> {
  const {
    lines: numbered,
    hasMore,
    unreachable,
  } = (await logs?.read({ executionId, after, attempt, limit })) ?? NOTHING;
  const cursor = parseCursor(after);
  const positions = new Map(cursor.positions);
  const lines = numbered.map(({ token, number, ...line }): LogLine => {
    const omittedBefore = number - (positions.get(token) ?? 0);
    positions.set(token, number + 1);
    return omittedBefore > 0 ? { ...line, omittedBefore } : line;
  });
  return { lines, next: formatCursor({ ...cursor, positions }), hasMore, unreachable };
}

/** Keeps the last `count` lines. The first of them says how many lines were skipped. */
function lastLines(lines: readonly LogLine[], count: number): readonly LogLine[] {
  if (lines.length <= count) return lines;
  const [first, ...rest] = lines.slice(-count);
  const skipped = lines.slice(0, -count).reduce((sum, { omittedBefore = 0 }) => sum + 1 + omittedBefore, 0);
  return [{ ...first!, omittedBefore: skipped + (first!.omittedBefore ?? 0) }, ...rest];
}

/**
 * The end of the output, as the run's record holds it. It stands in for the log of an HTTP or gRPC call, and for a log
 * that was lost or that the worker never sent.
 */
function outputInRecord({ executionId, task, history, result }: RunRecord): readonly LogLine[] {
  if (task.executor.kind === 'function' || task.executor.kind === 'workflow') return [];
  return history.flatMap(({ attempt, endedMs: atMs, outcome, detail }) => {
    const output = outcome === 'succeeded' ? (result as { output?: unknown } | null)?.output : undefined;
    const text = typeof output === 'string' ? output.replace(/\n$/, '') : detail.replace(/^.*\n?/, '');
    const lines = text === '' ? [] : text.split(/\r?\n/);
    return lines.map((line): LogLine => ({ executionId, attempt, atMs, stream: 'stdout', text: line }));
  });
}
