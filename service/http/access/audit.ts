import type { RunOutcome } from '../../client/replies.js';
import type { ControlReply, StreamRequestBody } from '../../control/control-protocol.js';
import type { Caller } from '../../client/roles.js';
import type { Log } from '../../log/log.js';

const LOGGED_LENGTH = 300;
/** The flags that change what a request does to a run. */
const FLAGS: ReadonlySet<unknown> = new Set(['dryRun', 'force', 'fromFailedStep']);

type Details = Readonly<Record<string, string>>;

/** Writes an entry to the audit log. `from` is the client's address, and `about` must not contain secrets. */
export function audit(
  log: Log,
  caller: Caller,
  request: { readonly from: string; readonly path: string; readonly status: number },
  about: Details,
): void {
  const shortened = Object.entries(about).map(([name, text]) => [name, text.slice(0, LOGGED_LENGTH)]);
  log('info', 'audit', { by: caller.name, ...request, about: Object.fromEntries(shortened) });
}

/**
 * The request's fields for the audit log. A task's definition and input may contain secrets, so only the task id is
 * logged.
 */
export function namesIn({ verb, ...fields }: StreamRequestBody, reply?: ControlReply): Details {
  const named = Object.entries(fields)
    .filter(([name]) => name !== 'input' && name !== 'sha256')
    .map(([name, value]) => [name, name === 'task' ? ((value as { readonly id?: string }).id ?? value) : value])
    .map(([name, value]) => [name, verb === 'change-matching' || FLAGS.has(name) ? asInQuery(value) : value]);
  return {
    ...Object.fromEntries(named.filter(([, value]) => typeof value === 'string')),
    ...(reply?.ok === true && reply.result.type === 'matching-changed' && runsIn(reply.result.results)),
  };
}

/** Formats a filter or a flag as the HTTP API takes it, so that one search of the log finds both kinds of request. */
function asInQuery(value: unknown): string | undefined {
  if (typeof value !== 'object' || value === null) return value?.toString();
  return Object.entries(value)
    .map((pair) => pair.join('=').replaceAll(',', ',,'))
    .join();
}

/** The runs that a bulk request has reached, for the audit log. */
export function runsIn(results: readonly RunOutcome[]): Details {
  const ids = results.map(({ executionId }) => executionId);
  return { count: String(ids.length), runs: ids.join() };
}
