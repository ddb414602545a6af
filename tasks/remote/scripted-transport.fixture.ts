import { MEMBER_HEADER } from '../../service/control/member-headers.js';
import type { Receiver, Transport } from './transport.js';

/** A request that has arrived, and that the test responds to. */
export class Exchange {
  mayHaveArrived = true;
  isAborted = false;

  constructor(
    readonly url: string,
    readonly headers: Readonly<Record<string, string>>,
    readonly body: string,
    readonly receiver: Receiver,
  ) {}

  /** Starts a member's response. */
  start(status = 200, headers: Readonly<Record<string, string>> = { [MEMBER_HEADER]: 'n1' }): this {
    this.receiver.status(status, (name) => headers[name], null);
    return this;
  }

  write(...lines: readonly (object | string)[]): this {
    this.receiver.data(lines.map((line) => `${typeof line === 'string' ? line : JSON.stringify(line)}\n`).join(''));
    return this;
  }

  end(): void {
    if (!this.isAborted) this.receiver.end();
  }

  abort(): void {
    this.isAborted = true;
  }
}

/** A transport without sockets. It keeps every request, and passes it to `respond` in a microtask. */
export class ScriptedTransport implements Transport {
  readonly sent: Exchange[] = [];

  constructor(private readonly respond: (exchange: Exchange) => void = () => undefined) {}

  send(url: string, headers: Readonly<Record<string, string>>, body: string | undefined, receiver: Receiver): Exchange {
    const exchange = new Exchange(url, headers, body ?? '', receiver);
    this.sent.push(exchange);
    queueMicrotask(() => this.respond(exchange));
    return exchange;
  }
}
