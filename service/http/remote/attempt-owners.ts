import type { Peers } from '../../archive/peers.js';
import { isSessionOf } from '../../../scheduler/remote/index.js';
import type { RequestFailure, SchedulerClient } from '../../client/scheduler-client.js';
import { settledWithin } from '../../client/settled-within.js';
import type { LogChunk } from '../../run-logs/lines.js';

type AttemptId = Pick<LogChunk, 'executionId' | 'attempt' | 'fencingToken'>;

/** Between one and two times this many attempts are remembered. Each takes at most 1 kB. */
const REMEMBERED = 10_000;
const OWNER_REQUEST = 'attempt-owner';
const PEER_TIMEOUT_MS = 2_000;

/** Knows which token was given an attempt. Only that token may add to the attempt's log. */
export class AttemptOwners {
  #recent = new Map<string, string>();
  #earlier = new Map<string, string>();
  #peers: Peers | undefined;

  shareWith(peers: Peers): void {
    this.#peers = peers;
    peers.serve(OWNER_REQUEST, async (key) => this.#ownerOf(key as string) ?? null);
  }

  /** Call when an attempt is sent to a worker, and when its snooze is stored. */
  remember(id: AttemptId, owner: string): void {
    if (this.#recent.size >= REMEMBERED) [this.#earlier, this.#recent] = [this.#recent, new Map<string, string>()];
    this.#recent.set(keyOf(id), owner);
  }

  async wasGiven(client: SchedulerClient, id: AttemptId, owner: string): Promise<boolean | RequestFailure> {
    if (this.#ownerOf(keyOf(id)) === owner) return true;
    const reply = await client.ask({ type: 'show', executionId: id.executionId });
    if (!reply.ok) return reply;
    const run = reply.result.type === 'shown' ? reply.result.execution : null;
    const holder =
      run?.history.find(({ attempt }) => attempt === id.attempt) ?? (run?.attempt === id.attempt ? run.claim : null);
    const isRecorded = holder !== null && isSessionOf(holder.worker, owner);
    // A snooze or a durable run's wait leaves no record of its worker. Only the members that sent the attempt or stored
    // its result know it. This member may have stored the result during the read.
    const isKnown = isRecorded || this.#ownerOf(keyOf(id)) === owner;
    if (!isKnown && (run === null || !(await this.#isKnownToPeer(id, owner)))) return false;
    this.remember(id, owner);
    return true;
  }

  #ownerOf(key: string): string | undefined {
    return this.#recent.get(key) ?? this.#earlier.get(key);
  }

  async #isKnownToPeer(id: AttemptId, owner: string): Promise<boolean> {
    const peers = this.#peers;
    const asked = peers
      ?.connected()
      .map((peer) => settledWithin(peers.ask(peer, OWNER_REQUEST, keyOf(id)), PEER_TIMEOUT_MS));
    return (await Promise.all(asked ?? [])).includes(owner);
  }
}

function keyOf({ executionId, attempt, fencingToken }: AttemptId): string {
  return `${fencingToken} ${attempt} ${executionId}`;
}
