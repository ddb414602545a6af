import { randomUUID } from 'node:crypto';
import type { LocalClient, RunningNode } from '../../runtime/node/index.js';
import { clearTimeout, setTimeout } from '../../runtime/node/real-time.js';
import type { Message, Plain } from '../../runtime/schema/data.js';
import { t, type Infer } from '../../runtime/schema/schema.js';
import { PEERS_CLIENT, RELAY_ACTOR } from './relay.js';
import { tunableMs } from '../../runtime/node/requests/tunable.js';

/** The names of the requests that one member's archive sends to another's. */
export const GAPS_REQUEST = 'archive-gaps';
export const RUNS_REQUEST = 'archive-runs';
export const LOGS_REQUEST = 'archive-logs';
export const JOURNAL_REQUEST = 'archive-journal';

const TIMEOUT_MS = tunableMs(10_000);

const payloadType = t.variants({
  request: { id: t.string, name: t.string, body: t.plain },
  response: { id: t.string, body: t.plain },
  failure: { id: t.string, error: t.string },
});
type Payload = Infer<typeof payloadType>;

/** Handles a request. It must validate the body, which may come from another build. */
type Handler = (body: Plain) => Promise<Plain>;

/** Requests between members, over the cluster's own connections. They bypass the replicated store. */
export class Peers {
  readonly #handlers = new Map<string, Handler>();
  readonly #waiting = new Map<string, (answer: Exclude<Payload, { kind: 'request' }>) => void>();
  #node: RunningNode | undefined;
  #client: LocalClient | undefined;

  /** `storeOnly` lists the nodes that do not run the scheduler. */
  constructor(private readonly storeOnly: readonly string[]) {}

  start(node: RunningNode): void {
    this.#node = node;
    this.#client = node.connect((_, message) => this.#receive(message), PEERS_CLIENT);
  }

  /** The other members. */
  all(): readonly string[] {
    return Object.keys(this.#node?.peers ?? {}).filter((peer) => !this.storeOnly.includes(peer));
  }

  /** The other members that are connected. */
  connected(): readonly string[] {
    return this.all().filter((peer) => this.#node?.isConnectedTo(peer));
  }

  serve(name: string, handler: Handler): void {
    this.#handlers.set(name, handler);
  }

  /** Calls the handler `name` on a member, which may be this node. Rejects if the handler fails, or after 10 s. */
  ask(member: string, name: string, body: Plain): Promise<Plain> {
    if (this.#node === undefined) return Promise.reject(new Error('the node is not running'));
    if (member === this.#node.node) return this.#handle(name, body);
    const id = randomUUID();
    return new Promise<Plain>((resolve, reject) => {
      const timer = setTimeout(
        () => reject(new Error(`${member} did not respond within ${TIMEOUT_MS} ms`)),
        TIMEOUT_MS,
      );
      this.#waiting.set(id, (answer) => {
        clearTimeout(timer);
        if (answer.kind === 'response') resolve(answer.body);
        else reject(new Error(`${member}: ${answer.error}`));
      });
      this.#send(member, { kind: 'request', id, name, body });
    }).finally(() => this.#waiting.delete(id));
  }

  close(): void {
    this.#client?.close();
    this.#node = this.#client = undefined;
    for (const [id, settle] of this.#waiting)
      settle({ kind: 'failure', id, error: 'no response before this node stopped' });
  }

  async #handle(name: string, body: Plain): Promise<Plain> {
    const handler = this.#handlers.get(name);
    if (handler === undefined) throw new Error(`this member does not support the request ${name}`);
    return handler(body);
  }

  #send(to: string, payload: Payload): void {
    this.#client?.ask(RELAY_ACTOR, { type: 'peer-message', from: '', to, payload });
  }

  #receive(message: Message): void {
    const { type, from, payload } = message as Message & { readonly from: string; readonly payload: Payload };
    if (type !== 'peer-message' || payloadType.check(payload, 'payload') !== undefined) return;
    const { id } = payload;
    if (payload.kind !== 'request') return this.#waiting.get(id)?.(payload);
    this.#handle(payload.name, payload.body).then(
      (body) => this.#send(from, { kind: 'response', id, body }),
      ({ message: error }: Error) => this.#send(from, { kind: 'failure', id, error }),
    );
  }
}
