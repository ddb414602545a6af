import { setTimeout as sleep } from 'node:timers/promises';

/** Sends an HTTP request and returns the JSON response. Throws after an error status or half a second. */
export async function call<T = number>(method: string, url: string, headers: Record<string, string> = {}): Promise<T> {
  const response = await fetch(url, { method, headers, signal: AbortSignal.timeout(500) });
  const body = await response.text();
  if (!response.ok) throw new Error(`${method} ${url} returned ${response.status}`);
  return JSON.parse(body) as T;
}

/** Calls a function until it succeeds. */
export async function retry<T>(attempt: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await attempt();
    } catch {
      await sleep(100);
    }
  }
}
