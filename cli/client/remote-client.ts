import { clearTimeout, performance, setTimeout, sleep } from '../../runtime/node/real-time.js';
import { failOver, newFailover, skipBusyAddresses, type Failover } from '../../scheduler/remote-client/index.js';
import { rowOf, type RequestKind } from '../../service/client/request-table.js';
import { ControlError, requireSendable, timeoutMsOf } from '../../service/control/control-client.js';
import type { ControlRequestBody, ControlResult } from '../../service/control/control-protocol.js';
import { REMOTE_PATH } from '../../service/control/endpoints.js';
import { MemberRequest, type Failure } from '../../tasks/remote/member-request.js';
import { NodeTransport } from '../../tasks/remote/node-transport.js';
import { isOutcome, Tries, type Outcome } from '../../tasks/remote/retry-rule.js';
import type { RemoteNode } from './remote-node.js';

/** The maximum number of connections. It is below the server's limit on concurrent requests per client. */
const CONNECTIONS = 16;
/** A request waits at most this long in total for `Retry-After`, or during an outage if it is patient. */
const PATIENCE_MS = 60_000;
/** Otherwise it tries each address once. With few addresses, it makes up to `TRIES` tries within `RETRY_MS`. */
const TRIES = 4;
const RETRY_MS = 5_000;

export interface Download {
  readonly bytes: AsyncIterable<Uint8Array>;
  readonly length: number;
}

interface Sending {
  readonly path: string;
  readonly body?: string;
  readonly kind: RequestKind;
  readonly timeoutMs: number;
  readonly expects: 'outcome' | 'document' | 'download';
}

/** Sends commands over HTTP, and fails over between the addresses. All methods reject with a ControlError. */
export class RemoteClient {
  /** Set this for a command that runs for long, so that it outlasts a failover or a restart. */
  isPatient = false;
  readonly #transport: NodeTransport;
  readonly #failover: Failover;
  #isClosed = false;

  constructor(private readonly node: RemoteNode) {
    this.#transport = new NodeTransport(node.ca, { maxSockets: CONNECTIONS });
    this.#failover = newFailover(node.cluster.urls.length, 0);
  }

  async ask(query: ControlRequestBody): Promise<ControlResult> {
    const { verb } = query;
    const { role, kind } = rowOf(verb);
    if (role === null)
      throw new ControlError("this command works only on the node's own machine, with --config", false);
    const body = JSON.stringify({ id: 0, ...query });
    requireSendable(body);
    return this.#send({ path: `${REMOTE_PATH}${verb}`, body, kind, timeoutMs: timeoutMsOf(verb), expects: 'outcome' });
  }

  read(path: string): Promise<unknown> {
    return this.#send({ path, kind: 'read', timeoutMs: timeoutMsOf('status'), expects: 'document' });
  }

  /** Resolves as soon as the backup starts to arrive. */
  backup(): Promise<Download> {
    return this.#send({
      path: '/api/v1/backup',
      body: '',
      kind: 'read',
      timeoutMs: timeoutMsOf('backup'),
      expects: 'download',
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#transport.close();
  }

  async #send<Result>(sending: Sending): Promise<Result> {
    const failover = this.#failover;
    const tries = new Tries(sending.kind, failover.addresses);
    const sinceMs = performance.now();
    while (!this.#isClosed) {
      const address = failover.current;
      const outcome = await this.#sendOnce(sending, address);
      if ('result' in outcome) {
        failover.failures = 0;
        return outcome.result as Result;
      }
      const nowMs = performance.now();
      failover.notBeforeMs[address] = nowMs + (outcome.retryAfterMs ?? 0);
      // Concurrent requests fail for the same reason, which must move the address only once.
      const backoffMs = address === failover.current ? failOver(failover, Math.random()) : 0;
      const delayMs = Math.max(backoffMs, skipBusyAddresses(failover, nowMs));
      tries.count(outcome);
      if (!tries.mayRetry || !this.#isWorthRetrying(outcome, tries, nowMs + delayMs - sinceMs)) {
        const { error, mayHaveHappened } = tries.outcomeOf(outcome);
        throw new ControlError(error, mayHaveHappened);
      }
      await sleep(delayMs);
    }
    throw new ControlError('the connection is closed', false);
  }

  #isWorthRetrying(failure: Failure, { failures }: Tries, elapsedMs: number): boolean {
    if (this.isPatient || failure.retryAfterMs !== undefined) return elapsedMs < PATIENCE_MS;
    const { addresses } = this.#failover;
    // A member has already retried before it reports a failure. A load balancer may choose another member next time.
    return failures < addresses || (!isOutcome(failure) && failures < TRIES && elapsedMs < RETRY_MS);
  }

  #sendOnce(
    { path, body, timeoutMs, expects }: Sending,
    address: number,
  ): Promise<{ readonly result: object } | Failure> {
    const target = {
      transport: this.#transport,
      cluster: this.node.cluster,
      address,
      path,
      contentType: 'application/json',
    };
    return new Promise((resolve) => {
      let outcome: Outcome | undefined;
      const timer = setTimeout(() => {
        if (request.hasProgressed) timer.refresh();
        else request.fail(`did not respond within ${timeoutMs / 1000} s`);
        request.hasProgressed = false;
      }, timeoutMs);
      const settle: typeof resolve = (value) => {
        clearTimeout(timer);
        resolve(value);
      };
      const request: MemberRequest = new MemberRequest(target, body, {
        message(message) {
          if (isOutcome(message)) outcome = message;
          else if (expects === 'document') outcome = { ok: true, result: message };
          return outcome !== undefined;
        },
        ...(expects === 'download' && { download: (bytes, length) => settle({ result: { bytes, length } }) }),
        end: (failure) =>
          settle(outcome ?? failure ?? { error: 'the response is empty; check the address', mayHaveHappened: true }),
      });
    });
  }
}
