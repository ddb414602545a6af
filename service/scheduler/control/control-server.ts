import { existsSync, unlinkSync } from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { NodeSetupError, type RunningNode } from '../../../runtime/node/index.js';
import type { SchedulerRequest } from '../../../scheduler/api/messages.js';
import { issueMessage } from '../../files/issue-message.js';
import { changeMembers, handOverLeadership, UnsettledChange } from '../../node/member-changes.js';
import type { NodeStatus } from '../../node/node-status.js';
import type { NodePart } from '../../node/part.js';
import { takeBackup } from '../../backup/take-backup.js';
import { SchedulerClient } from '../scheduler-client.js';
import {
  CONTROL_SOCKET,
  controlRequest,
  LineReader,
  LineWriter,
  MAX_CONNECTIONS,
  MAX_LINE_BYTES,
  MAX_REQUESTS_UNDER_WAY,
  type ControlAnswer,
  type ControlQuestion,
  type ControlRequest,
  type ControlResult,
} from './control-protocol.js';

/** The longest path that a socket can have on all systems. */
const MAX_SOCKET_PATH_BYTES = 103;
const CLOSE_GRACE_MS = 500;

/** Serves the command line. Who can open the socket may do anything: it is readable by the owner of the process alone. */
export class ControlServer implements NodePart {
  readonly path: string;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  /** Throws NodeSetupError where the path of the directory is too long for a socket in it. */
  constructor(
    directory: string,
    private readonly status: () => NodeStatus,
    private readonly findOutage: () => string | undefined = () => undefined,
  ) {
    this.path = controlPath(directory);
    this.#server = createServer();
    this.#server.maxConnections = MAX_CONNECTIONS;
  }

  /** Rejects with a NodeSetupError where the socket cannot be made. */
  async started(node: RunningNode): Promise<void> {
    this.#server.on('connection', (socket) => this.#accept(socket, node));
    try {
      // The directory is locked by this process: what is left here is of a life before.
      if (existsSync(this.path)) unlinkSync(this.path);
      await this.#listen();
    } catch (error) {
      throw new NodeSetupError(
        `cannot serve the command line at ${this.path}: ${(error as Error).message}; remove what is there, or name another "dataDirectory"`,
      );
    }
  }

  async #listen(): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.#server.once('error', reject);
      const before = process.umask(0o177);
      try {
        this.#server.listen(this.path, resolve);
      } finally {
        process.umask(before);
      }
    });
    // A connection that cannot be accepted, for want of descriptors, concerns nobody else.
    this.#server.on('error', () => undefined);
  }

  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const socket of this.#sockets) {
      // Answers of this turn of the event loop leave first.
      setImmediate(() => socket.end());
      setTimeout(() => socket.destroy(), CLOSE_GRACE_MS).unref();
    }
    await closed;
  }

  #accept(socket: Socket, node: RunningNode): void {
    const session = new ControlSession(socket, node, this.status, this.findOutage);
    this.#sockets.add(socket);
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.#sockets.delete(socket);
      session.close();
    });
  }
}

export function controlPath(directory: string): string {
  const path = join(directory, CONTROL_SOCKET);
  if (Buffer.byteLength(path) <= MAX_SOCKET_PATH_BYTES) return path;
  throw new NodeSetupError(
    `${path} is too long for a socket (${MAX_SOCKET_PATH_BYTES} bytes); give a shorter "dataDirectory"`,
  );
}

type Operation = Extract<ControlQuestion, { verb: 'backup' | 'change-members' | 'hand-over' }>;

/** One connection of the command line. */
class ControlSession {
  readonly #scheduler: SchedulerClient;
  readonly #writer: LineWriter;

  constructor(
    private readonly socket: Socket,
    private readonly node: RunningNode,
    private readonly status: () => NodeStatus,
    private readonly findOutage: () => string | undefined,
  ) {
    this.#scheduler = new SchedulerClient(node, findOutage);
    this.#writer = new LineWriter(socket);
    const reader = new LineReader(MAX_LINE_BYTES, (line) => void this.#serve(line));
    socket.on('data', (chunk) => {
      if (reader.push(chunk)) return;
      this.#refuse(null, `a request is longer than ${MAX_LINE_BYTES} bytes`);
      this.#writer.flush();
      socket.destroySoon();
    });
  }

  close(): void {
    this.#scheduler.close();
  }

  async #serve(line: string): Promise<void> {
    const request = parseRequest(line);
    if ('fault' in request) return this.#refuse(request.id, request.fault);
    const { id, verb: type, ...fields } = request;
    if (type === 'status') {
      return this.#write({ id, ok: true, result: { type: 'status', ...this.status() } });
    }
    if (type === 'backup' || type === 'change-members' || type === 'hand-over') return this.#operate(id, request);
    if (this.#scheduler.waitingCount >= MAX_REQUESTS_UNDER_WAY) {
      return this.#refuse(id, `${MAX_REQUESTS_UNDER_WAY} requests wait already; wait for their answers`);
    }
    this.#write({ id, ...(await this.#scheduler.ask({ type, ...fields } as SchedulerRequest)) });
  }

  /** What concerns the cluster as a whole, and takes its time. */
  async #operate(id: number | string, question: Operation): Promise<void> {
    const outage = this.findOutage();
    if (outage !== undefined) return this.#refuse(id, outage);
    try {
      this.#write({ id, ok: true, result: await this.#carryOut(question) });
    } catch (error) {
      this.#refuse(id, (error as Error).message, error instanceof UnsettledChange);
    }
  }

  async #carryOut(question: Operation): Promise<ControlResult> {
    if (question.verb === 'backup') {
      await takeBackup(this.node, question.file);
      return { type: 'backed-up', file: question.file };
    }
    const { members, learners } = this.status();
    if (members === undefined) throw new Error('only a cluster that is coordinated by raft changes its members so');
    if (question.verb === 'hand-over') {
      return { type: 'handed-over', leader: await handOverLeadership(this.node, question.to) };
    }
    return { type: 'members-changed', voters: await changeMembers(this.node, members, question, learners) };
  }

  #refuse(id: number | string | null, error: string, mayHaveHappened = false): void {
    this.#write({ id, ok: false, error, mayHaveHappened });
  }

  #write(answer: ControlAnswer): void {
    if (!this.socket.writable) return;
    this.#writer.write(answer);
    // A client that asks and does not read is let go.
    if (this.#writer.waitingBytes > 16 * MAX_LINE_BYTES) this.socket.destroy();
  }
}

function parseRequest(line: string): ControlRequest | { readonly id: number | string | null; readonly fault: string } {
  let value: unknown;
  try {
    value = JSON.parse(line);
  } catch {
    return { id: null, fault: 'not JSON; send one JSON document on a line' };
  }
  const parsed = controlRequest.safeParse(value);
  if (parsed.success) return parsed.data;
  const given = (value as { id?: unknown } | null)?.id;
  const id = typeof given === 'number' || typeof given === 'string' ? given : null;
  const [issue] = parsed.error.issues;
  if (issue === undefined) throw new TypeError('what was refused has an issue');
  return {
    id,
    fault: `${issue.path.join('.') || 'request'}: ${issueMessage(issue, { found: foundAt(value, issue.path) })}`,
  };
}

function foundAt(value: unknown, path: readonly PropertyKey[]): unknown {
  return path.reduce<unknown>((found, part) => (found as Record<PropertyKey, unknown> | null)?.[part], value);
}
