/** Longer than the node's own request timeout. */
const TIMEOUT_MS = 25_000;

/**
 * Calls the API and returns the JSON response. Rejects with the node's message on an error status.
 *
 * @param {string} path below `/api/v1/`
 * @param {RequestInit} options
 * @returns {Promise<any>}
 */
async function ask(path, options = {}) {
  // Resolve against the origin, because fetch rejects URLs that contain credentials.
  const address = new URL(`/api/v1/${path}`, location.origin);
  const response = await fetch(address, { ...options, signal: AbortSignal.timeout(TIMEOUT_MS) });
  if (response.ok) return response.json();
  throw new Error((await response.text()).trim() || `the node responded with status ${response.status}`);
}

/**
 * @param {string} path
 * @param {Readonly<Record<string, string>>} query empty fields are omitted
 */
export function read(path, query = {}) {
  const fields = Object.entries(query).filter(([, value]) => value !== '');
  return ask(fields.length === 0 ? path : `${path}?${new URLSearchParams(fields)}`);
}

/** @param {readonly string[]} parts of the path */
export function change(...parts) {
  const headers = { 'content-type': 'application/json' };
  return ask(parts.map(encodeURIComponent).join('/'), { method: 'POST', headers });
}
