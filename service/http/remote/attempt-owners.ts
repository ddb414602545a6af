import type { Peers } from '../../archive/peers.js';
import { isSessionOf } from '../../../scheduler/remote/index.js';
import type { RequestFailure, SchedulerClient } from '../../client/scheduler-client.js';
import { settledWithin } from '../../client/settled-within.js';
import type { LogChunk } from '../../run-logs/lines.js';

type AttemptId = Pick<LogChunk, 'executionId' | 'attempt' | 'fencingToken'>;
/** The name of a token, or a worker's session. */
type Holder = string | { readonly session: string };
type Given = { readonly attempt: number; readonly holder: Holder };

/** The holder of a fencing token that a request has paired with the wrong attempt. No token has this name. */
const NOBODY = '';
/** Between one and two times this many attempts are remembered. Each takes at most 1 kB. */
const REMEMBERED = 10_000;
const OWNER_REQUEST = 'attempt-owner';
const PEER_TIMEOUT_MS = 2_000;

/** Knows which token was given an attempt. Only that token may add to the attempt's log. */
export class AttemptOwners {
  #recent = new Map<string, Given>();
  #earlier = new Map<string, Given>();
  #peers: Peers | undefined;

  shareWith(peers: Peers): void {
    this.#peers = peers;
    peers.serve(OWNER_REQUEST, async (key) => this.#holderOf(key as string) ?? null);
  }

  /** Call when an attempt is sent to a worker, so that `wasGiven` need not read the run. */
  remember(id: AttemptId, holder: Holder): void {
    if (this.#recent.size >= REMEMBERED) [this.#earlier, this.#recent] = [this.#recent, new Map<string, Given>()];
    this.#recent.set(`${id.fencingToken} ${id.executionId}`, { attempt: id.attempt, holder });
  }

  /** Call when a snooze is stored, which leaves no record of its worker. The member that sent the attempt may be gone. */
  rememberSnooze(id: AttemptId, session: string): void {
    this.remember(id, this.#holderOf(keyOf(id)) ?? { session });
  }

  async wasGiven(client: SchedulerClient, id: AttemptId, owner: string): Promise<boolean | RequestFailure> {
    if (belongsTo(this.#holderOf(keyOf(id)), owner)) return true;
    const reply = await client.ask({ type: 'show', executionId: id.executionId });
    if (!reply.ok) return reply;
    const run = reply.result.type === 'shown' ? reply.result.execution : null;
    const recorded =
      run?.history.find(({ attempt }) => attempt === id.attempt) ?? (run?.attempt === id.attempt ? run.claim : null);
    if (run === null) return false;
    const isRecorded = recorded !== null && isSessionOf(recorded.worker, owner);
    // The record has no fencing token, so it cannot tell this start from another start of the run.
    const holders = isRecorded && run.attempt === 1 && run.snooze === undefined ? [] : await this.#holdersOf(id);
    if (holders.length === 0 ? !isRecorded : !holders.some((holder) => belongsTo(holder, owner))) return false;
    this.remember(id, owner);
    return true;
  }

  #holderOf(key: string): Holder | undefined {
    const [fencingToken, attempt, ...runId] = key.split(' ');
    const start = `${fencingToken} ${runId.join(' ')}`;
    const given = this.#recent.get(start) ?? this.#earlier.get(start);
    return given && (given.attempt === Number(attempt) ? given.holder : NOBODY);
  }

  /** A snooze or a wait leaves no record. Only the members that sent the attempt or stored its end know its worker. */
  async #holdersOf(id: AttemptId): Promise<readonly Holder[]> {
    const peers = this.#peers;
    const asked = peers
      ?.connected()
      .map((peer) => settledWithin(peers.ask(peer, OWNER_REQUEST, keyOf(id)), PEER_TIMEOUT_MS));
    const answers = (await Promise.all(asked ?? [])) as (Holder | null | undefined)[];
    // This member may have stored the snooze in the meantime.
    return [...answers, this.#holderOf(keyOf(id))].filter((holder) => holder !== null && holder !== undefined);
  }
}

function belongsTo(holder: Holder | null | undefined, owner: string): boolean {
  return typeof holder === 'string' ? holder === owner : isSessionOf(holder?.session ?? '', owner);
}

function keyOf({ executionId, attempt, fencingToken }: AttemptId): string {
  return `${fencingToken} ${attempt} ${executionId}`;
}
