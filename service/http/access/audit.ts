import type { StreamRequestBody } from '../../control/control-protocol.js';
import type { Caller } from '../../client/roles.js';
import type { Log } from '../../log/log.js';

const LOGGED_LENGTH = 300;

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
export function namesIn({ verb: _verb, ...fields }: StreamRequestBody): Details {
  const named = Object.entries(fields)
    .filter(([name]) => name !== 'input' && name !== 'sha256')
    .map(([name, value]) => [name, name === 'task' ? ((value as { readonly id?: string }).id ?? value) : value]);
  return Object.fromEntries(named.filter(([, value]) => typeof value === 'string'));
}
