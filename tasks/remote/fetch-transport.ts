import { isTlsError, type NetworkError, type Receiver, type Transport } from './transport.js';

/** With these errors, no connection was established. */
const NOT_CONNECTED: ReadonlySet<unknown> = new Set([
  'ECONNREFUSED',
  'ENOTFOUND',
  'EAI_AGAIN',
  'UND_ERR_CONNECT_TIMEOUT',
]);

/** A transport that needs only the web platform. */
export function fetchTransport(send: typeof fetch): Transport {
  return {
    send(url, headers, body, receiver) {
      const controller = new AbortController();
      const { signal } = controller;
      const sent = { mayHaveArrived: true, abort: () => controller.abort() };
      // A redirect could lead to a server that must not see the token.
      const respond = async (): Promise<Response> =>
        send(url, { ...(body !== undefined && { method: 'POST', body }), headers, signal, redirect: 'manual' });
      respond()
        .then((response) => receive(response, receiver, signal))
        .then(
          (isRead) => {
            if (isRead && !signal.aborted) receiver.end();
          },
          (thrown: unknown) => {
            const error = networkErrorOf(thrown);
            sent.mayHaveArrived = !NOT_CONNECTED.has(error.code) && !isTlsError(error);
            if (!signal.aborted) receiver.end(error);
          },
        );
      return sent;
    },
  };
}

/** Resolves with false if the receiver has taken over the body. */
async function receive({ status, headers, body }: Response, receiver: Receiver, signal: AbortSignal): Promise<boolean> {
  signal.throwIfAborted();
  if (receiver.status(status, (name) => headers.get(name) ?? undefined, body)) return false;
  if (body === null) return true;
  const reader = (body as ReadableStream<Uint8Array>).getReader();
  const decoder = new TextDecoder();
  for (let chunk = await reader.read(); !chunk.done && !signal.aborted; chunk = await reader.read()) {
    receiver.data(decoder.decode(chunk.value, { stream: true }));
  }
  return true;
}

/** Node's `fetch` rejects with "fetch failed", and puts the reason into `cause`. */
function networkErrorOf(thrown: unknown): NetworkError {
  const { cause = thrown } = Object(thrown) as { readonly cause?: unknown };
  const { message = cause, code } = Object(cause) as { readonly message?: unknown; readonly code?: unknown };
  return { message: String(message), code: typeof code === 'string' ? code : undefined };
}
