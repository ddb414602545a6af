import { decodeLine, type Refusal } from '../../control/wire.js';
import type { Cluster } from './settings.js';
import { isTlsError, type NetworkError, type Receiver, type SentRequest, type Transport } from './transport.js';

/** Why a request to one address failed. */
export interface Failure {
  readonly error: string;
  readonly mayHaveHappened: boolean;
  /** Set if the cluster refused the request, so that no member would accept it. */
  readonly refusal?: Refusal | undefined;
  /** Set if the address or the certificate is wrong, so that waiting would not help. */
  readonly isMisconfigured?: boolean;
}

export interface MessageListener {
  message(message: object): void;
  /** The last call. `failure` is set unless the response is complete. */
  end(failure?: Failure): void;
}

export interface Target {
  readonly transport: Transport;
  readonly cluster: Cluster;
  /** An index into the cluster's URLs. */
  readonly address: number;
  readonly path: string;
  readonly contentType: string;
}

/** The longest message is a page of runs with their inputs and results. */
const MESSAGE_LENGTH_MAX = 256 * 1024 * 1024;
const QUOTED_LENGTH = 500;
const ERROR_BODY_LENGTH_MAX = 16 * 1024;
const REFUSALS: Readonly<Record<number, Refusal>> = Object.freeze({
  400: 'invalid',
  401: 'unauthorized',
  403: 'forbidden',
  413: 'invalid',
});

/** One POST to a member. It parses the response, which has one JSON message per line. */
export class MemberRequest implements Receiver {
  /** Set whenever bytes arrive. The owner resets it to detect silence. */
  hasProgressed = false;
  readonly #url: string;
  readonly #token: string | undefined;
  readonly #sent: SentRequest;
  #status = 0;
  #hasRetryAfter = false;
  #unparsed = '';
  #isOver = false;

  constructor(
    { transport, cluster: { urls, token }, address, path, contentType }: Target,
    body: string,
    private readonly listener: MessageListener,
  ) {
    this.#url = urls[address]!;
    this.#token = token;
    const headers = { 'content-type': contentType, ...(token !== undefined && { authorization: `Bearer ${token}` }) };
    this.#sent = transport.post(this.#url + path, headers, body, this);
  }

  get mayHaveArrived(): boolean {
    return this.#sent.mayHaveArrived;
  }

  /** Stops the request. The listener is not called again. */
  abort(): void {
    this.#isOver = true;
    this.#sent.abort();
  }

  /** Stops the request, and reports `problem` to the listener. */
  fail(problem: string, isMisconfigured = false): void {
    const mayHaveHappened = this.mayHaveArrived;
    this.abort();
    this.listener.end({ error: `${this.#url} ${problem}`, mayHaveHappened, isMisconfigured });
  }

  status(status: number, hasRetryAfter: boolean): void {
    this.#status = status;
    this.#hasRetryAfter = hasRetryAfter;
  }

  data(text: string): void {
    this.hasProgressed = true;
    if (this.#status !== 200) {
      if (this.#unparsed.length < ERROR_BODY_LENGTH_MAX) this.#unparsed += text;
      return;
    }
    let start = 0;
    for (let end = text.indexOf('\n'); end >= 0 && !this.#isOver; end = text.indexOf('\n', start)) {
      this.#parse(this.#unparsed + text.slice(start, end));
      start = end + 1;
    }
    this.#unparsed += text.slice(start);
    if (this.#unparsed.length > MESSAGE_LENGTH_MAX)
      this.fail(`sent a message of more than ${MESSAGE_LENGTH_MAX} characters`);
  }

  end(error?: NetworkError): void {
    if (this.#status !== 200 && this.#status !== 0) return this.listener.end(this.#statusFailure());
    if (error !== undefined) return this.listener.end(this.#networkFailure(error));
    this.#parse(this.#unparsed);
    if (!this.#isOver) this.listener.end();
  }

  #parse(line: string): void {
    this.#unparsed = '';
    // A blank line only keeps the connection alive.
    if (line === '') return;
    let message: unknown;
    try {
      message = decodeLine(line);
    } catch {
      // This is reported below, like any other value that is not a message.
    }
    if (typeof message === 'object' && message !== null) this.listener.message(message);
    else this.fail('does not respond like an Orrery member; check the address', true);
  }

  #statusFailure(): Failure {
    const status = this.#status;
    const refusal = REFUSALS[status];
    const isMisconfigured = status < 500 && refusal === undefined && status !== 408 && status !== 429;
    const reason =
      status === 401 && this.#token === undefined
        ? 'a token is needed; create one with "orrery token create"'
        : isMisconfigured
          ? 'check that this is the "http" address of a member, and that the member has been upgraded'
          : this.#quoted(this.#unparsed);
    // A proxy may respond with 502 or 504 after it has forwarded the request.
    const mayHaveHappened = status >= 500 && !this.#hasRetryAfter;
    return { error: `${this.#url} responded with ${status}: ${reason}`, mayHaveHappened, refusal, isMisconfigured };
  }

  #networkFailure(error: NetworkError): Failure {
    const isMisconfigured = isTlsError(error);
    const remedy = isMisconfigured
      ? 'check that the member has "http.tls", and that this process trusts its certificate authority'
      : 'check that a member is running at this address';
    return {
      error: `${this.#url} cannot be reached: ${this.#quoted(error.message) || (error.code ?? '')}; ${remedy}`,
      mayHaveHappened: this.mayHaveArrived,
      isMisconfigured,
    };
  }

  /** An error page may repeat the request's headers. */
  #quoted(text: string): string {
    const safe = this.#token === undefined ? text : text.replaceAll(this.#token, '(the token)');
    return safe
      .replace(/\p{Cc}+/gu, ' ')
      .trim()
      .slice(0, QUOTED_LENGTH);
  }
}
