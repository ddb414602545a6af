/** Sends HTTP requests. One implementation uses `fetch`, and a faster one for Node uses `node:http`. */
export interface Transport {
  /** Sends a POST, and streams the response to `receiver`. The receiver is never called synchronously. */
  post(url: string, headers: Readonly<Record<string, string>>, body: string, receiver: Receiver): SentRequest;
}

export interface Receiver {
  status(status: number, hasRetryAfter: boolean): void;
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
