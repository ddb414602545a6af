/* Configuration errors are logged, so they must not reveal a secret in the invalid value. */

const QUOTED_LENGTH_MAX = 60;

/** Quotes a value for an error message: truncated, and with a URL's credentials and query masked. */
export function quoted(value: unknown): string {
  const text = JSON.stringify(typeof value === 'string' ? withoutCredentials(value) : value);
  return text.length > QUOTED_LENGTH_MAX ? `${text.slice(0, QUOTED_LENGTH_MAX - 3)}...` : text;
}

/** Masks credentials in a URL that cannot be parsed. A password may contain any character, including "@" and "?". */
function withoutCredentials(text: string): string {
  const scheme = /^[a-z][a-z\d+.-]*:\/\//i.exec(text)?.[0] ?? '';
  const rest = text.slice(scheme.length);
  const hostAt = rest.lastIndexOf('@') + 1;
  const queryAt = rest.search(/[?#]./s) + 1;
  if (queryAt > 0 && queryAt < hostAt) return `${scheme}***`;
  const place = queryAt > 0 ? `${rest.slice(hostAt, queryAt)}***` : rest.slice(hostAt);
  return `${scheme}${hostAt > 0 ? '***@' : ''}${place}`;
}

/** Whether a field is an environment variable, such as `executors.shell.environment.PIN`, which may be a password. */
export function mayHoldSecret(field: string): boolean {
  return /(^|\.)env(ironment)?(\.|$)/.test(field);
}
