import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import { countsAsDone, type AttemptResult, type HttpRequest, type WorkInput } from '../../../scheduler/model/index.js';
import { jsonOf } from '../../values/json.js';
import { readBodyTail } from './response-body.js';
import { attemptHeaders, formatFailure, rejectWork, type Executor, type RunningWork } from '../executor.js';
import { isAllowed } from './http-settings.js';
import { createRequest } from './http-connection.js';
import type { ProxyFinder } from './http-proxy.js';
import { adviceOfResponse, adviceOfError } from '../retry-advice.js';

export interface HttpOptions {
  /** The origins that requests are allowed to go to. `*` allows all. */
  readonly allow: readonly string[];
  /** How many bytes to keep from the end of the response body. */
  readonly maxOutputBytes: number;
  /** Chooses the proxy for a URL. If omitted, all requests connect directly. */
  readonly findProxy?: ProxyFinder;
}

/**
 * Parse responses as leniently as curl and browsers do, because a parse error would retry a request that the server has
 * already handled. Strict parsing protects against request smuggling, which requires a shared connection. These
 * connections are never shared.
 */
const PARSER = Object.freeze({ maxHeaderSize: 1024 * 1024, insecureHTTPParser: true });

/** One in-flight request. Nothing is sent until the socket has connected and finished its TLS handshake. */
interface Exchange {
  readonly signal: AbortSignal;
  readonly proxy: URL | undefined;
  isConnected: boolean;
}

/**
 * Sends a task's HTTP request. If a workflow step defines no body and its method allows one, the body contains the
 * results of the earlier steps. The `idempotency-key` header is the same for all attempts and `orrery-fencing-token`
 * increases with each, so the server can deduplicate retries. `orrery-task`, `orrery-execution` and `orrery-attempt`
 * identify the attempt. Redirects are not followed, because they could bypass the allow list.
 */
export class HttpExecutor implements Executor {
  constructor(private readonly options: HttpOptions) {}

  run(input: WorkInput, done: (result: AttemptResult) => void): RunningWork {
    const { executor } = input;
    if (executor.kind !== 'http') throw new TypeError(`expected an http task, got ${executor.kind}`);
    const url = new URL(executor.url);
    if (!isAllowed(this.options.allow, url)) {
      const error = `requests to ${url.origin} are not allowed on this node; see executors.http.allow in its configuration`;
      return rejectWork(error, done);
    }
    const ending = new AbortController();
    const exchange: Exchange = { signal: ending.signal, proxy: this.options.findProxy?.(url), isConnected: false };
    void perform(url, executor, input, this.options.maxOutputBytes, exchange).then((result) => {
      if (!ending.signal.aborted) done(result);
    });
    const cancel = (): void => ending.abort();
    const expire = (reason: string): void => {
      ending.abort();
      done({
        ok: false,
        error: formatFailure(reason, ''),
        mayHaveHappened: exchange.isConnected,
        outcome: 'timed-out',
      });
    };
    return { cancel, kill: cancel, expire };
  }
}

async function perform(
  url: URL,
  asked: HttpRequest,
  input: WorkInput,
  maxOutputBytes: number,
  exchange: Exchange,
): Promise<AttemptResult> {
  try {
    const response = await send(url, asked, input, exchange);
    const status = response.statusCode ?? 0;
    const reading = readBodyTail(response, maxOutputBytes);
    if (countsAsDone(asked, status)) {
      // The server has handled the request, so a body that cannot be decompressed does not cause a retry.
      const read = await reading;
      return { ok: true, value: 'output' in read ? { status, ...read } : read };
    }
    // For an error response the status code is enough, so a truncated body is tolerated.
    const output = await reading.then(
      (read) => ('output' in read ? read.output : ''),
      () => '',
    );
    // Strip the query string: failure reasons are logged, and the query may contain a signature.
    const location = response.headers.location?.replace(/[?#].*/s, '');
    const remark = status < 300 ? `(expected ${asked.done.join(', ')})` : location;
    const summary = [`answered ${status}`, response.statusMessage, remark].filter(Boolean).join(' ');
    return {
      ok: false,
      error: formatFailure(summary, output),
      mayHaveHappened: true,
      ...adviceOfResponse(response),
    };
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException;
    const mayHaveHappened = exchange.isConnected;
    const reason = `${mayHaveHappened ? 'no answer: ' : 'not sent: '}${message || code}`;
    return { ok: false, error: formatFailure(reason, ''), mayHaveHappened, ...adviceOfError(error) };
  }
}

/**
 * The request body of a step: its `forEach` element, or else the results of the earlier steps. Type information is
 * omitted, because only functions can use it.
 */
function bodyOfStep({ element, stepsBefore = {} }: WorkInput): string {
  if (element !== undefined) return jsonOf(element);
  const ends = Object.entries(stepsBefore).map(([id, { resultTypes: _resultTypes, ...end }]) => [id, end]);
  return jsonOf(Object.fromEntries(ends));
}

async function send(
  url: URL,
  { method, headers: asked, body: given }: HttpRequest,
  input: WorkInput,
  exchange: Exchange,
): Promise<IncomingMessage> {
  const sendsStepResults = given === '' && method !== 'GET' && method !== 'HEAD' && input.stepsBefore !== undefined;
  const body = sendsStepResults ? bodyOfStep(input) : given;
  const headers = sendsStepResults ? { 'content-type': 'application/json', ...asked } : asked;
  const own = {
    ...attemptHeaders(input),
    ...(body === '' ? {} : { 'content-length': String(Buffer.byteLength(body)) }),
  };
  const { signal, proxy } = exchange;
  const options = {
    method,
    headers: { 'user-agent': 'orrery', ...input.trace, ...headers, ...own },
    signal,
    ...PARSER,
  };
  const request = await createRequest(url, options, proxy);
  return new Promise((resolve, reject) => {
    request
      .on('socket', (socket) =>
        socket.once(socket instanceof TLSSocket ? 'secureConnect' : 'connect', () => (exchange.isConnected = true)),
      )
      .on('response', resolve)
      .on('error', reject)
      .end(body);
  });
}
