import type { Plain } from '../../../runtime/schema/data.js';

/** Returns the reason why a result was dropped, or undefined if it was kept. */
export function whyNotKept(result: Plain): string | undefined {
  const reason = (result as { readonly notKept?: Plain } | null)?.notKept;
  return typeof reason === 'string' ? reason : undefined;
}

/** Like `whyNotKept`, but also searches the results of elements and nested steps. */
export function findNotKept(result: Plain): string | undefined {
  if (typeof result !== 'object' || result === null || result instanceof Uint8Array) return undefined;
  const parts: readonly Plain[] = Object.values(result);
  const own = parts.length === 1 ? whyNotKept(result) : undefined;
  return own ?? parts.map(findNotKept).find((reason) => reason !== undefined);
}
