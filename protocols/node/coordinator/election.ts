import { COORDINATOR_ACTOR, type CoordinatorAnswer, type CoordinatorRequest } from '../../coordinator/index.js';
import { required } from '../../../runtime/assert.js';
import type { DeadLetterAnswer, LocalClient } from '../../../runtime/node/local-clients.js';
import { RequestError } from '../../../runtime/node/request-error.js';
import type { Claim, Right } from './claim.js';
import { LinkedController, repeat, sleep, unlessAborted } from '../../../runtime/node/requests/signals.js';

/** The campaign is repeated this often, in case the coordinator actor has restarted and forgotten it. */
const CAMPAIGN_EVERY_MS = 1000;
/** How long to wait for the coordinator to confirm a resignation. It completes the resignation by itself. */
const RESIGN_MS = 2000;
const RESIGN_AGAIN_MS = 50;
/** In the coordinator's protocol, a resignation with this token withdraws a candidate that has not won. */
const NOT_ELECTED = 0;

/** Campaigns in one of the coordinator's elections, and resigns when the claim is lost or released. */
export function winElection(claim: Claim, election: string): Promise<Right> {
  claim.signal.throwIfAborted();
  const won = new Promise<Right>((resolve, reject) => new Candidate(claim, election, resolve, reject).start());
  return unlessAborted(won, claim.signal);
}

/**
 * One campaign, from the first `campaign` message to the confirmed resignation. It has a connection of its own, because
 * the coordinator tells candidates apart by their addresses.
 */
class Candidate {
  readonly #connection: LocalClient;
  /** Aborts when the candidate starts to withdraw, or the claim has ended. */
  readonly #campaigning: LinkedController;
  /** The token of each resignation that has no reply yet, by question id. */
  readonly #resignations = new Map<number, number>();
  /** Set once the candidate has won. */
  #token: number | undefined;
  /** Called when every resignation has been confirmed. */
  #resigned = (): void => undefined;
  #leaving: Promise<void> | undefined;

  constructor(
    private readonly claim: Claim,
    private readonly election: string,
    private readonly elected: (right: Right) => void,
    private readonly refused: (error: Error) => void,
  ) {
    this.#campaigning = new LinkedController(claim.ended);
    this.#connection = claim.node.connect((questionId, message) =>
      this.#receive(questionId, message as CoordinatorAnswer | DeadLetterAnswer),
    );
  }

  start(): void {
    const { claim, election } = this;
    claim.onRelease(() => this.#leave());
    const campaign = (): void => {
      // Work that ignores its signal must not keep the next leader waiting.
      if (claim.loss !== undefined) void this.#leave();
      else this.#send({ type: 'campaign', election, candidate: this.#connection.address });
    };
    repeat(CAMPAIGN_EVERY_MS, this.#campaigning.signal, campaign);
    campaign();
  }

  #send(request: CoordinatorRequest): number {
    return this.#connection.ask(COORDINATOR_ACTOR, request);
  }

  #receive(questionId: number, message: CoordinatorAnswer | DeadLetterAnswer): void {
    if (this.#resignations.has(questionId)) return this.#resignationEnded(questionId, message.type === 'dead-letter');
    if (message.type === 'elected') {
      // The candidate has won while its resignation was in flight. Ending that leadership needs the new token.
      if (this.#campaigning.signal.aborted) return this.#resign(message.token);
      // Each repeated campaign is answered too, with the same token for as long as the leadership lasts.
      if (this.#token === undefined) this.elected({ token: message.token, guard: [message.guard] });
      else if (this.#token !== message.token) this.claim.lose('the coordinator has held a new election');
      this.#token = message.token;
    } else if (message.type === 'deposed') {
      this.claim.lose('the coordinator has deposed this leader');
    } else if (message.type === 'failed' && message.error === 'invalid') {
      this.refused(new RequestError('invalid', `${this.claim.what} was refused: ${message.detail}`, false));
      if (this.#token !== undefined) this.claim.lose(message.detail);
    }
  }

  #resign(token: number): void {
    if (this.claim.ended.aborted) return;
    this.#resignations.set(this.#send({ type: 'resign', election: this.election, token }), token);
  }

  /** A resignation is dropped if the coordinator actor is restarting or overloaded. It is then sent again. */
  #resignationEnded(questionId: number, wasDropped: boolean): void {
    const token = required(this.#resignations.get(questionId), 'the token of a resignation');
    const forget = (): void => {
      this.#resignations.delete(questionId);
      if (this.#resignations.size === 0) this.#resigned();
    };
    if (!wasDropped) return forget();
    void sleep(RESIGN_AGAIN_MS, this.claim.ended)
      .then(() => this.#resign(token))
      .then(forget, forget);
  }

  #leave(): Promise<void> {
    this.#leaving ??= this.#withdraw();
    return this.#leaving;
  }

  /** Stops campaigning, resigns, and waits at most `RESIGN_MS` for the confirmations. */
  async #withdraw(): Promise<void> {
    this.#campaigning.abort();
    const waiting = new LinkedController(this.claim.ended);
    this.#resigned = () => waiting.abort();
    if (this.#token !== undefined) this.#resign(this.#token);
    // A leader that was deposed may be a waiting candidate again.
    this.#resign(NOT_ELECTED);
    await sleep(RESIGN_MS, waiting.signal).catch(() => undefined);
    this.#connection.close();
  }
}
