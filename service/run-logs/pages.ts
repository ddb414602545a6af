import type { LogPage, LogQuery } from './lines.js';

const POLL_MS = 500;

/**
 * Reads a log page by page. With `wait`, keeps polling until the run has finished, and also yields the empty pages.
 * `read` resolves with null if there is no such run. Nothing is yielded then.
 */
export async function* logPages(
  read: (query: LogQuery) => Promise<LogPage | null>,
  { tail, ...query }: LogQuery,
  wait?: (delayMs: number) => Promise<unknown>,
): AsyncGenerator<LogPage, void> {
  let wasOpen = false;
  let page = await read(tail === undefined ? query : { ...query, tail });
  while (page !== null) {
    yield page;
    if (!page.hasMore) {
      // A cancelled attempt may print while it stops, so one more poll follows the end of the run.
      if (wait === undefined || (page.isFinished && !wasOpen)) return;
      wasOpen = !page.isFinished;
      await wait(POLL_MS);
    }
    page = await read({ ...query, after: page.next });
  }
}
