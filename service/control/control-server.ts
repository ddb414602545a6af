import { existsSync, unlinkSync } from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import { NodeSetupError, type RunningNode } from '../../runtime/node/index.js';
import { nextTick, setImmediate, setTimeout } from '../../runtime/node/real-time.js';
import type { NodeStatus } from '../status/node-status.js';
import type { FindOutage, NodePart } from '../lifecycle/node-part.js';
import { parseRequest, type ControlResponse, type ControlReply } from './control-protocol.js';
import { MAX_CONNECTIONS, MAX_LINE_BYTES, MAX_REQUESTS_IN_FLIGHT } from './endpoints.js';
import { controlPath } from './control-path.js';
import { ControlVerbs } from './control-verbs.js';
import { LineReader, LineWriter } from './lines.js';
import { IS_WINDOWS } from '../../runtime/node/platform.js';

const CLOSE_GRACE_MS = 500;
/** All requests in flight can be answered in one turn, and each response can hold a large input and a large result. */
const MAX_UNREAD_BYTES = MAX_REQUESTS_IN_FLIGHT * 2 * 1024 * 1024;
/** A connection is closed after this many malformed lines, because megabytes of them would block the node. */
const MAX_MALFORMED_LINES = 100;

/** Serves the control socket for the CLI. The socket gives full access, so only the node's own user can open it. */
export class ControlServer implements NodePart {
  readonly path: string;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #closePipe: (() => void) | undefined;

  /** Throws NodeSetupError if the directory's path is too long for a socket. */
  constructor(
    private readonly directory: string,
    private readonly status: () => NodeStatus,
    private readonly findOutage: FindOutage = () => undefined,
  ) {
    this.path = controlPath(directory);
    this.#server = createServer();
    this.#server.maxConnections = MAX_CONNECTIONS;
  }

  /** Rejects with a NodeSetupError if the socket cannot be created. */
  async started(node: RunningNode): Promise<void> {
    this.#server.on('connection', (socket) => this.#accept(socket, node));
    try {
      await (IS_WINDOWS ? this.#listenOnPipe(node) : this.#listen());
    } catch (error) {
      throw new NodeSetupError(
        `cannot create the control socket at ${this.path}: ${(error as Error).message}; remove that path, or set another "dataDirectory"`,
      );
    }
  }

  async #listenOnPipe(node: RunningNode): Promise<void> {
    const { servePipe } = await import('./control-pipe.js');
    this.#closePipe = await servePipe(this.path, (socket) =>
      this.#sockets.size < MAX_CONNECTIONS ? this.#accept(socket, node) : socket.destroy(),
    );
  }

  async #listen(): Promise<void> {
    // This process holds the directory's lock, so an existing socket file is left over from an earlier process.
    if (existsSync(this.path)) unlinkSync(this.path);
    await new Promise<void>((resolve, reject) => {
      this.#server.once('error', reject);
      const before = process.umask(0o177);
      try {
        this.#server.listen(this.path, resolve);
      } finally {
        process.umask(before);
      }
    });
    // A failed accept, such as when file descriptors run out, affects only that connection.
    this.#server.on('error', () => undefined);
  }

  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const socket of this.#sockets) {
      // Send the responses from this event loop iteration before closing.
      setImmediate(() => socket.end());
      setTimeout(() => socket.destroy(), CLOSE_GRACE_MS).unref();
    }
    this.#closePipe?.();
    await closed;
  }

  #accept(socket: Socket, node: RunningNode): void {
    const session = new ControlSession(socket, new ControlVerbs(node, this.status, this.findOutage, this.directory));
    this.#sockets.add(socket);
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.#sockets.delete(socket);
      session.close();
    });
  }
}

function responseTo(id: ControlResponse['id'], reply: ControlReply): ControlResponse {
  return reply.ok ? { id, ok: true, result: reply.result } : { id, ...reply };
}

class ControlSession {
  readonly #writer: LineWriter;
  #malformedLines = 0;

  constructor(
    private readonly socket: Socket,
    private readonly verbs: ControlVerbs,
  ) {
    // Flush with `nextTick`, so that the client can process these responses while the node prepares the next ones.
    this.#writer = new LineWriter(socket, (flush) => nextTick(flush));
    const reader = new LineReader(MAX_LINE_BYTES, (line) => this.#serve(line));
    socket.on('data', (chunk: Buffer) => {
      if (!reader.push(chunk)) this.#hangUp(`a request is longer than ${MAX_LINE_BYTES} bytes`);
    });
  }

  close(): void {
    this.verbs.close();
  }

  #serve(line: string): void {
    if (this.#malformedLines >= MAX_MALFORMED_LINES) return;
    const request = parseRequest(line);
    if ('fault' in request) {
      this.#refuse(request.id, request.fault);
      if (++this.#malformedLines === MAX_MALFORMED_LINES)
        this.#hangUp(`${MAX_MALFORMED_LINES} lines were not valid requests`);
      return;
    }
    const { id } = request;
    if (request.verb !== 'status' && this.verbs.scheduler.waitingCount >= MAX_REQUESTS_IN_FLIGHT) {
      return this.#refuse(id, `${MAX_REQUESTS_IN_FLIGHT} requests are already in flight; wait for their responses`);
    }
    void this.verbs.ask(request).then((reply) => this.#write(responseTo(id, reply)));
  }

  #hangUp(reason: string): void {
    this.#refuse(null, reason);
    this.#writer.flush();
    this.socket.pause().destroySoon();
  }

  #refuse(id: number | string | null, error: string): void {
    this.#write({ id, ok: false, error, mayHaveHappened: false });
  }

  #write(response: ControlResponse): void {
    if (!this.socket.writable) return;
    this.#writer.write(response);
    // Disconnect a client that does not read its responses.
    if (this.#writer.waitingBytes > MAX_UNREAD_BYTES) this.socket.destroy();
  }
}
