/** Sends a GET request, or a POST if there is a body, and returns the JSON response. Throws unless the status is 2xx. */
export async function call(url, body, { method = body === undefined ? 'GET' : 'POST', headers } = {}) {
  const request = { method, headers: { 'content-type': 'application/json', ...headers }, body: JSON.stringify(body) };
  const response = await fetch(url, request);
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${url} returned ${response.status}: ${text}`);
  return text === '' ? undefined : JSON.parse(text);
}
