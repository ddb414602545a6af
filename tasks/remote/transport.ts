import type { HeaderReader } from '../../service/control/member-headers.js';

/** Sends HTTP requests. One implementation uses `fetch`, and a faster one for Node uses `node:http`. */
export interface Transport {
  /** Sends a POST, or a GET if there is no body. Streams the response to `receiver`, but never synchronously. */
  send(
    url: string,
    headers: Readonly<Record<string, string>>,
    body: string | undefined,
    receiver: Receiver,
  ): SentRequest;
}

export interface Receiver {
  /** Returns true to take over `bytes`, the body. The receiver is then not called again. */
  status(status: number, header: HeaderReader, bytes: AsyncIterable<Uint8Array> | null): boolean;
  data(text: string): void;
  /** The last call. `error` is set unless the response is complete. */
  end(error?: NetworkError): void;
}

export interface SentRequest {
  /** False if the server certainly has not received the request. */
  readonly mayHaveArrived: boolean;
  /** Closes the connection. The receiver is not called again. */
  abort(): void;
}

export interface NetworkError {
  readonly message: string;
  /** Node's error code, if the platform provides one. */
  readonly code?: string | undefined;
}

/** Whether the server's certificate was not accepted, or the server does not speak TLS. */
export function isTlsError({ code = '' }: NetworkError): boolean {
  return /CERT|SIGNATURE|^EPROTO$|^ERR_SSL_/.test(code);
}
