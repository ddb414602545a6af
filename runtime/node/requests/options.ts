import { RequestError } from '../request-error.js';

export const REQUEST_OPTIONS = ['timeoutMs', 'signal'] as const;

/** Throws for an unknown option. Ignoring a misspelt `requestId` or `guard` would silently remove a safeguard. */
export function checkOptions(what: string, options: object, known: readonly string[]): void {
  const isObject = typeof options === 'object' && options !== null && !Array.isArray(options);
  const unknown = isObject ? Object.keys(options).find((name) => !known.includes(name)) : undefined;
  if (isObject && unknown === undefined) return;
  const problem = isObject ? `has no option ${unknown}` : 'takes its options as an object';
  throw new RequestError('invalid', `${what} ${problem}; use { ${known.join(', ')} }`, false);
}
