import { TOO_LARGE_TRIES } from '../../scheduler/remote-client/index.js';
import { isWrite, type RequestKind } from '../../service/client/request-table.js';
import type { RequestFailure } from '../../service/client/replies.js';
import type { Failure } from './member-request.js';

/**
 * The failed tries of one request. The library and the command line share this rule: a request is sent again, unless
 * - a member has refused it, or proxies keep finding it too large;
 * - it must take effect only once, and may already have done so;
 * - every address in turn has been misconfigured. A watch continues even then.
 */
export class Tries {
  failures = 0;
  /** Whether it is safe, and could help, to send the request again after the last failure. */
  mayRetry = true;
  #mayHaveHappened = false;
  // These two count consecutive failures.
  #misconfigurations = 0;
  #tooLargeCount = 0;

  constructor(
    private readonly kind: RequestKind,
    private readonly addresses: number,
  ) {}

  count(failure: Failure): void {
    const { mayHaveHappened, isMisconfigured, isTooLarge } = failure;
    this.failures++;
    this.#mayHaveHappened ||= mayHaveHappened;
    this.#misconfigurations = isMisconfigured === true ? this.#misconfigurations + 1 : 0;
    this.#tooLargeCount = isTooLarge === true ? this.#tooLargeCount + 1 : 0;
    this.mayRetry = this.#allowsRetry(failure);
  }

  #allowsRetry({ refusal, mayHaveHappened, isDeclined }: Failure): boolean {
    if (refusal !== undefined || this.#tooLargeCount >= TOO_LARGE_TRIES) return false;
    if (this.kind === 'once' && mayHaveHappened && isDeclined !== true) return false;
    return this.kind === 'watch' || this.#misconfigurations < this.addresses;
  }

  /** The outcome for the caller, if this failure is the last one. */
  outcomeOf(failure: Failure): RequestFailure {
    const { error } = failure;
    const refusal = failure.refusal ?? (failure.isTooLarge === true ? 'invalid' : undefined);
    const mayHaveHappened = isWrite(this.kind) && (this.#mayHaveHappened || failure.mayHaveHappened);
    // A refusal promises that nothing has happened, but an earlier try may have succeeded.
    return { ok: false, error, mayHaveHappened, ...(refusal !== undefined && !mayHaveHappened && { refusal }) };
  }
}

export type Outcome = { readonly ok: true; readonly result: object } | RequestFailure;

/** Whether a JSON document is a member's response to a request. A gateway's error document is not. */
export function isOutcome(message: object): message is Outcome {
  const { ok, result, mayHaveHappened } = message as {
    ok?: unknown;
    result?: { type?: unknown } | null;
    mayHaveHappened?: unknown;
  };
  return ok === true ? typeof result?.type === 'string' : ok === false && typeof mayHaveHappened === 'boolean';
}
