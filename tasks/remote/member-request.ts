import { assert } from '../../runtime/assert.js';
import { getOrInsert } from '../../runtime/collections/lists.js';
import { isFromMember, UNREADY_HEADER, type HeaderReader } from '../../service/control/member-headers.js';
import { decodeOpaqueLine, type Refusal } from '../../service/control/wire.js';
import type { Cluster } from './settings.js';
import { isTlsError, type NetworkError, type Receiver, type SentRequest, type Transport } from './transport.js';

/** Why a request to a member has failed. */
export interface Failure {
  readonly error: string;
  readonly mayHaveHappened: boolean;
  /** Set if a member refused the request, so that no member would accept it. */
  readonly refusal?: Refusal | undefined;
  /** Set if the address or the certificate is wrong, so that waiting would not help. */
  readonly isMisconfigured?: boolean;
  /** Set if another server responded, and not with a temporary error. It is a proxy, or the address is wrong. */
  readonly isForeign?: boolean;
  /** Set if a proxy refused the request for its size. */
  readonly isTooLarge?: boolean;
  /** Set if a proxy asked for the request to be sent again later, as a rate limiter does. */
  readonly isDeclined?: boolean;
  /** The delay from a `Retry-After` header. Nothing should be sent to the address for this long. */
  readonly retryAfterMs?: number | undefined;
}

export interface MessageListener {
  /** Returns false if this is not a message that a member would send. */
  message(message: object): boolean;
  /** If present, it gets the raw body of a member's successful response. `message` and `end` are then not called. */
  download?(bytes: AsyncIterable<Uint8Array>, length: number): void;
  /** The last call. `failure` is set unless the response is complete. */
  end(failure?: Failure): void;
}

/** Where and how to send one request. */
export interface Target {
  readonly transport: Transport;
  readonly cluster: Cluster;
  /** An index into the cluster's URLs. */
  readonly address: number;
  readonly path: string;
  readonly contentType: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Set if the request is safe to repeat. It is then also resent if a proxy could not reach its member. */
  readonly isRepeatable?: boolean;
}

/** The longest message is a page of runs with their inputs and results. */
const MESSAGE_LENGTH_MAX = 256 * 1024 * 1024;
const QUOTED_LENGTH = 500;
const ERROR_BODY_LENGTH_MAX = 16 * 1024;
const RETRY_AFTER_MS_MAX = 300_000;
/** No proxy has a limit this low, so status 413 for a smaller request says nothing about its size. */
const SMALL_BYTES = 2_048;
const REFUSALS: Readonly<Record<number, Refusal>> = Object.freeze({
  400: 'invalid',
  401: 'unauthorized',
  403: 'forbidden',
  413: 'invalid',
});

/** If a load balancer picks at random and one of three members is down, all 6 tries fail for one request in 729. */
const RESENDS_MAX = 5;
/**
 * The addresses at which a request has used up its resends. No request is resent to such an address until it has
 * responded with 200 again.
 */
const exhaustedAddresses = new WeakMap<Cluster, Set<number>>();

/**
 * One HTTP request to a member of the cluster. The transport calls `status`, `data` and `end`, and this class parses
 * the response, which has one JSON message per line. Only a member's own response says whether the request had an
 * effect. After a proxy's error page, the request may or may not have reached a member.
 *
 * The address may be a load balancer. So if a member refuses the request because it is not ready, the request is resent
 * immediately, in the hope of reaching another member.
 */
export class MemberRequest implements Receiver {
  /** Set whenever bytes arrive. The owner clears it at intervals, and so notices when the response has gone silent. */
  hasProgressed = false;
  readonly #url: string;
  #sent: SentRequest;
  #resends = 0;
  /** Set while a refusal is being read to its end, which keeps the connection usable for the resend. */
  #willResend = false;
  #status: number | undefined;
  #isFromMember = false;
  /** Whether the member has refused the request, without effect, because it is not ready to serve. */
  #isUnready = false;
  /** False if the body is an error page. */
  #hasMessages = true;
  #retryAfterMs: number | undefined;
  #unparsed = '';
  #isOver = false;

  constructor(
    private readonly target: Target,
    private readonly body: string | undefined,
    private readonly listener: MessageListener,
  ) {
    const url = target.cluster.urls[target.address];
    assert(url !== undefined, "the address is one of the cluster's");
    this.#url = url;
    this.#sent = this.#send();
  }

  #send(): SentRequest {
    const { transport, cluster, path, contentType, headers: more } = this.target;
    const { token } = cluster;
    const headers = {
      ...more,
      'content-type': contentType,
      ...(token !== undefined && { authorization: `Bearer ${token}` }),
    };
    return transport.send(this.#url + path, headers, this.body, this);
  }

  get mayHaveArrived(): boolean {
    return this.#sent.mayHaveArrived;
  }

  get hasStatus(): boolean {
    return this.#status !== undefined;
  }

  /** Stops the request. The listener is not called again. */
  abort(): void {
    this.#isOver = true;
    this.#sent.abort();
  }

  /** Stops the request, and reports `problem` to the listener. */
  fail(problem: string, { isForeign = false } = {}): void {
    const mayHaveHappened = this.mayHaveArrived;
    this.abort();
    this.listener.end({ error: `${this.#url} ${problem}`, mayHaveHappened, isForeign });
  }

  /** Returns true if the listener takes the body as a download. */
  status(status: number, header: HeaderReader, bytes: AsyncIterable<Uint8Array> | null): boolean {
    this.#planResend(status, header);
    if (this.#willResend) return false;
    this.#status = status;
    this.#isFromMember = isFromMember(header);
    this.#isUnready = header(UNREADY_HEADER) !== undefined;
    this.#hasMessages = status === 200 || (this.#isFromMember && header('content-type') === 'application/json');
    this.#retryAfterMs = retryAfterMsIn(header);
    const isSuccess = status === 200 && this.#isFromMember;
    if (!isSuccess || bytes === null || this.listener.download === undefined) return false;
    this.listener.download(bytes, Number(header('content-length') ?? 0));
    return true;
  }

  data(text: string): void {
    if (this.#willResend) return;
    this.hasProgressed = true;
    if (!this.#hasMessages) {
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
    if (this.#willResend) {
      this.#willResend = false;
      this.#resends++;
      this.#sent = this.#send();
      return;
    }
    if (!this.#hasMessages) return this.listener.end(this.#statusFailure());
    if (error !== undefined) return this.listener.end(this.#networkFailure(error));
    this.#parse(this.#unparsed);
    if (!this.#isOver) this.listener.end();
  }

  /** Sets `#willResend` if another member behind the same address might accept the request. */
  #planResend(status: number, header: HeaderReader): void {
    const { cluster, address, isRepeatable = false } = this.target;
    const exhausted = getOrInsert(exhaustedAddresses, cluster, () => new Set<number>());
    const isUnready = header(UNREADY_HEADER) !== undefined;
    const isUnreachable = (status === 502 || status === 503) && header('retry-after') === undefined;
    if (isUnready || (isRepeatable && isUnreachable)) {
      if (this.#resends === RESENDS_MAX) exhausted.add(address);
      this.#willResend = !exhausted.has(address);
    } else if (status === 200) exhausted.delete(address);
  }

  #parse(line: string): void {
    this.#unparsed = '';
    // A blank line only keeps the connection alive.
    if (line === '') return;
    let message: unknown;
    try {
      message = decodeOpaqueLine(line);
    } catch {
      // This is reported below, like any other value that is not a message.
    }
    if (typeof message === 'object' && message !== null && this.listener.message(message)) return;
    if (this.#isFromMember) this.fail('sent an incomplete response');
    else this.fail('does not respond like an Orrery member; check the address', { isForeign: true });
  }

  /** The failure for a response with an error page, which is in `#unparsed`. */
  #statusFailure(): Failure {
    const status = this.#status;
    assert(status !== undefined, 'an error page has a status');
    const retryAfterMs = this.#retryAfterMs;
    // A status below 500 will not change on a retry, except for a timeout (408) and a rate limit (429).
    const isLasting = status < 500 && status !== 408 && status !== 429;
    const prefix = `${this.#url} responded with ${status}`;
    if (!this.#isFromMember) {
      const isDeclined = status === 429 || (status === 503 && retryAfterMs !== undefined);
      const isForeign = isLasting && retryAfterMs === undefined;
      return { ...this.#proxyFailure(prefix, isForeign), isDeclined, retryAfterMs };
    }
    const refusal = REFUSALS[status];
    const isMisconfigured = isLasting && refusal === undefined;
    const { token, remedies } = this.target.cluster;
    let reason = this.#quoted(this.#unparsed);
    if (status === 401 && token === undefined) reason = `a token is needed; ${remedies.token}`;
    else if (isMisconfigured)
      reason = 'check that this is the "http" address of a member, and that the member has been upgraded';
    // A member sends Retry-After only if the request had no effect.
    const mayHaveHappened = status >= 500 && retryAfterMs === undefined && !this.#isUnready;
    return { error: `${prefix}: ${reason}`, mayHaveHappened, refusal, isMisconfigured, retryAfterMs };
  }

  /**
   * The failure for an error page that is not from a member. Only a refusal for size proves that nothing has happened.
   */
  #proxyFailure(prefix: string, isForeign: boolean): Failure {
    const bytes = this.#status === 413 ? utf8Bytes(this.body ?? '') : 0;
    if (bytes > SMALL_BYTES) {
      const remedy = "raise the proxy's limit (in nginx: client_max_body_size 8m), or pass a reference to the data";
      return {
        error: `${prefix}: a proxy does not accept a request of ${bytes} bytes; ${remedy}`,
        mayHaveHappened: false,
        isTooLarge: true,
      };
    }
    const page = this.#quoted(this.#unparsed.replace(/<[^<>]*>/g, ' '));
    return {
      error: `${prefix}: ${page}; this is not a member's response, so check the address and any proxy`,
      mayHaveHappened: true,
      isForeign,
    };
  }

  #networkFailure(error: NetworkError): Failure {
    const isMisconfigured = isTlsError(error);
    const remedy = remedyFor(error, this.target.cluster);
    return {
      error: `${this.#url} cannot be reached: ${this.#quoted(error.message) || (error.code ?? '')}; ${remedy}`,
      mayHaveHappened: this.mayHaveArrived,
      isMisconfigured,
    };
  }

  /** Shortens another server's text to one line. It hides the token, because an error page may repeat the headers. */
  #quoted(text: string): string {
    const { token } = this.target.cluster;
    const safe = token === undefined ? text : text.replaceAll(token, '(the token)');
    return safe
      .replace(/[\p{Cc} ]+/gu, ' ')
      .trim()
      .slice(0, QUOTED_LENGTH);
  }
}

function remedyFor(error: NetworkError, { remedies }: Cluster): string {
  const { code = '' } = error;
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return "use a host name or address that is in the member's certificate";
  if (code.endsWith('CERTIFICATE_REQUIRED')) return 'this may be the peer port; use the port configured under "http"';
  if (/CERT|SIGNATURE/.test(code)) return remedies.authority;
  return isTlsError(error) ? 'check that the member has "http.tls"' : 'check that a member is running at this address';
}

/** The header holds seconds or a date. A date is compared with the server's own clock. */
function retryAfterMsIn(header: HeaderReader): number | undefined {
  const text = header('retry-after');
  if (text === undefined) return undefined;
  const delayMs = /^[\d.]+$/.test(text)
    ? 1000 * Number(text)
    : Date.parse(text) - (Date.parse(header('date') ?? '') || Date.now());
  return Number.isNaN(delayMs) ? undefined : Math.min(Math.max(0, delayMs), RETRY_AFTER_MS_MAX);
}

/** Uses `Buffer`, which is faster, on the platforms that have it. */
export function utf8Bytes(text: string): number {
  return (globalThis as Partial<typeof globalThis>).Buffer?.byteLength(text) ?? new TextEncoder().encode(text).length;
}
