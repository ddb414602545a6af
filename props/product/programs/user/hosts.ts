// Sends calls to the hosts, and reports what the user is told.
import { randomInt } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { getOrInsert } from '../../../../runtime/collections/lists.js';
import { itemAt, required } from '../../../required.js';
import { NO_FAILURE, report, type Failure } from '../../application/observations.js';
import { application, CALL_PORT } from '../environment.js';
import type { HostCalls } from '../host/main.js';
import { FAULT_MS } from '../../application/application.js';

export type CallName = keyof HostCalls;
export type ValueOf<Name extends CallName> = Awaited<ReturnType<HostCalls[Name]>>;
type Reply<Value = unknown> = { failure: typeof NO_FAILURE; value: Value } | { failure: Failure; value: string };

const RETRY_MS = 400;
/** These calls take several steps. The user reports a random moment during each, so that a fault can hit it. */
const IN_FLIGHT: Partial<Record<CallName, `${'submission' | 'change' | 'procedure'}-in-flight`>> = {
  submit: 'submission-in-flight',
  addToCart: 'change-in-flight',
  signal: 'change-in-flight',
  cancel: 'change-in-flight',
  retry: 'change-in-flight',
  repeat: 'change-in-flight',
  schedule: 'change-in-flight',
  pause: 'change-in-flight',
  resume: 'change-in-flight',
  configure: 'procedure-in-flight',
  http: 'procedure-in-flight',
};
const IN_FLIGHT_MS = 40;
const connections = new Map<string, Connection>();
/** The calls that the user is waiting for, to explain a run that does not finish. */
export const unfinished = new Set<{ text: string }>();

/** Carries calls as lines of JSON. If it breaks, they fail as `unknown`, or as `unavailable` if it never opened. */
class Connection {
  readonly #socket: Socket;
  readonly #waiting = new Map<number, (reply: Reply) => void>();
  #lastId = 0;

  constructor(host: string) {
    let failure: Failure = 'unavailable';
    this.#socket = connect(CALL_PORT, host, () => (failure = 'unknown')).on('error', () => undefined);
    this.#socket.on('close', () => {
      connections.delete(host);
      for (const resolve of this.#waiting.values()) resolve({ failure, value: 'disconnected' });
    });
    // Only a write reveals that the host has lost its power.
    this.#socket.setTimeout(1_500).on('timeout', () => {
      if (this.#waiting.size > 0) this.#socket.write('\n');
    });
    createInterface({ input: this.#socket })
      .on('error', () => undefined)
      .on('line', (line) => {
        // A host that died may have left half a line.
        if (this.#socket.readableEnded) return;
        const { id, ...reply } = JSON.parse(decodeURIComponent(line)) as Reply & { id: number };
        required(this.#waiting.get(id), `call ${id}`)(reply);
        this.#waiting.delete(id);
      });
  }

  send(call: string, args: unknown): Promise<Reply> {
    const id = ++this.#lastId;
    this.#socket.write(`${encodeURIComponent(JSON.stringify({ id, call, args }))}\n`);
    return new Promise((resolve) => this.#waiting.set(id, resolve));
  }
}

/** Makes calls on behalf of one run or operation. Without `host`, each goes to a random node of the application. */
export class Caller {
  constructor(
    readonly path: string,
    private readonly host?: string,
  ) {}

  /** Makes a call, and reports its reply as `called`. A failure is part of the reply, and is not thrown. */
  async once<Name extends CallName>(call: Name, ...args: Parameters<HostCalls[Name]>): Promise<Reply<ValueOf<Name>>> {
    const startMs = performance.now();
    const type = IN_FLIGHT[call];
    if (type !== undefined && startMs < FAULT_MS) setTimeout(() => report({ type }), randomInt(IN_FLIGHT_MS));
    const reply = await this.send(call, args);
    report({ type: 'called', call, path: this.path, tookMs: performance.now() - startMs, ...reply });
    return reply as Reply<ValueOf<Name>>;
  }

  /** Repeats a call after the listed failures. Resolves with undefined after any other. */
  async retrying<Name extends CallName>(
    failures: readonly Failure[],
    call: Name,
    ...args: Parameters<HostCalls[Name]>
  ): Promise<ValueOf<Name> | undefined> {
    const entry = { text: `${call} of ${this.path}` };
    unfinished.add(entry);
    for (;;) {
      const reply = await this.once(call, ...args);
      if (reply.failure === NO_FAILURE || !failures.includes(reply.failure)) {
        unfinished.delete(entry);
        return reply.failure === NO_FAILURE ? reply.value : undefined;
      }
      entry.text = `${call} of ${this.path} (${reply.value})`;
      await sleep(RETRY_MS);
    }
  }

  /** Repeats an idempotent call until it succeeds. */
  async insist<Name extends CallName>(call: Name, ...args: Parameters<HostCalls[Name]>): Promise<ValueOf<Name>> {
    const value = await this.retrying(['unavailable', 'unknown', 'rejected', 'unexpected'], call, ...args);
    return required(value, `the result of ${call}`);
  }

  /** Waits until the scheduler responds to a read. */
  untilServing(): Promise<unknown> {
    return this.insist('inspect', 'days=unknown');
  }

  protected send(call: CallName, args: unknown): Promise<Reply> {
    const { host = itemAt(application.apps, randomInt(application.apps.length)) } = this;
    return getOrInsert(connections, host, () => new Connection(host)).send(call, args);
  }
}

/** The customers' calls in flight that may change something. */
const writes = new Set<Promise<unknown>>();
/** The latest backup and restore. */
let maintenance: Promise<void> | undefined;

/**
 * A user whose calls wait between a backup and its restore. So the restore loses nothing that was confirmed to this
 * user.
 */
export class Customer extends Caller {
  protected override async send(call: CallName, args: unknown): Promise<Reply> {
    const maintenanceBefore = maintenance;
    if (maintenanceBefore !== undefined) await maintenanceBefore;
    const sent = super.send(call, args);
    // A read may wait for a long time, so it does not hold up a backup. It is repeated if one has started since.
    if (call === 'result' || call === 'logs')
      return sent.then((reply) => (maintenanceBefore === maintenance ? reply : this.send(call, args)));
    writes.add(sent);
    return sent.finally(() => writes.delete(sent));
  }
}

/** Runs `work` once the customers' writes have ended, and holds their new calls back until it is done. */
export function withoutCustomers(work: () => Promise<void>): Promise<void> {
  maintenance = Promise.all(writes).then(work);
  return maintenance;
}

/** Polls until `findMissing` returns undefined. A string says what is still missing. */
export async function waitUntil(findMissing: () => Promise<string | undefined>): Promise<void> {
  const entry = { text: '' };
  unfinished.add(entry);
  for (let missing = await findMissing(); missing !== undefined; missing = await findMissing()) {
    entry.text = missing;
    await sleep(2 * RETRY_MS);
  }
  unfinished.delete(entry);
}
