import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { decodeLine, encodeLine, LINES_TYPE, REQUESTS_PATH } from '../../control/wire.js';
import { definitionOf } from '../../tasks/task-options.js';

export type Line = { readonly id: number | null; readonly ok: boolean; readonly [field: string]: unknown };

/** A task that calls a function once. */
export function taskOf(id: string, name = 'count', more: object = {}): object {
  return { ...definitionOf(id, name, { value: null }, { kind: 'now' }, { retry: { maxAttempts: 1 } }), ...more };
}

export function upgradeRequest(token: string): string {
  const headers = `host: 127.0.0.1\r\nauthorization: Bearer ${token}\r\nconnection: upgrade\r\nupgrade: orrery`;
  return `GET ${REQUESTS_PATH} HTTP/1.1\r\n${headers}\r\n\r\n`;
}

/** Sends the requests in one POST. Resolves with the responses in the order of the requests. */
export async function postLines(url: URL, token: string, requests: readonly object[]): Promise<readonly Line[]> {
  const response = await fetch(new URL(REQUESTS_PATH, url), {
    method: 'POST',
    headers: { authorization: `Bearer ${token}`, 'content-type': LINES_TYPE },
    body: requests.map((request, id) => encodeLine({ id, ...request })).join('\n'),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${response.status} ${text}`);
  const lines = text.split('\n').filter(Boolean).map(decodeLine) as Line[];
  return lines.sort((left, right) => left.id! - right.id!);
}

/** A producer's upgraded connection. */
export class LineClient {
  readonly socket: Socket;
  /** The status line and headers of the response, and its body if the upgrade was refused. */
  readonly head: string[] = [];
  readonly closed: Promise<unknown>;
  /** The member's last line before it closed the connection. */
  farewell: Line | undefined;
  readonly #waiting = new Map<number, (line: Line) => void>();

  constructor(url: URL, token: string) {
    this.socket = connect(Number(url.port), url.hostname);
    this.socket.write(upgradeRequest(token));
    this.closed = once(this.socket, 'close').catch(() => undefined);
    createInterface(this.socket)
      .on('error', () => undefined)
      .on('line', (text) => {
        if (!text.startsWith('{')) return void this.head.push(text);
        const line = decodeLine(text) as Line;
        if (line.id === null) this.farewell = line;
        else this.#waiting.get(line.id)!(line);
      });
  }

  ask(request: object): Promise<Line> {
    const id = this.#waiting.size;
    this.socket.write(`${encodeLine({ id, ...request })}\n`);
    return new Promise((resolve) => this.#waiting.set(id, resolve));
  }
}
