import { Buffer } from 'node:buffer';
import type { ActivityType } from '../faults/aiming/activity.js';
import { ByteQueue } from '../process/net/byte-queue.js';
import { BUFFER_BYTES } from '../process/net/connection.js';
import type { SocketRecord } from '../process/net/narration.js';
import { labelOf, Network, type Endpoint } from '../process/net/network.js';
import type { OperatingSystem } from '../process/process.js';
import type { DatabaseKind } from '../process-nodes.js';
import type { Wire } from './engines/engine.js';
import { ENGINES } from './engines/installation.js';
import type { Input } from './server/server.js';
import { statementNames, type StatementNames } from '../faults/aiming/statement-names.js';

/** The database node's end of one simulated connection. */
export class Session {
  readonly label: string;
  /** The name of the client's latest statement. */
  statement: string | undefined;
  /** Whether the server may send something when one of its timers fires. */
  needsTimers = false;
  waitsForLock = false;
  /** Whether the simulated socket is closed. The server may still be working for the session. */
  private isClosed = false;
  private hasServerClosed = false;
  private hasInputEnded = false;
  private readonly wire: Wire | undefined;
  private sentBytes = 0;
  private input = '';
  private readonly output = new ByteQueue();
  private readonly names: StatementNames;

  constructor(
    readonly id: number,
    private readonly endpoint: Endpoint,
    private readonly system: OperatingSystem,
    kind: DatabaseKind,
  ) {
    this.label = labelOf(system.host.node, endpoint);
    this.names = statementNames(kind);
    this.wire = ENGINES[kind].sql?.wire();
    this.narrate('open');
  }

  get client(): string {
    return this.endpoint.peer;
  }

  get isIdle(): boolean {
    return this.wire?.isIdle === true && !this.hasInputEnded;
  }

  get isOver(): boolean {
    return this.isClosed && this.hasServerClosed;
  }

  get unsentBytes(): number {
    return this.output.length;
  }

  /** Reads from the simulated socket, and returns the names of the statements that have arrived. */
  receive(): readonly string[] {
    const { connection } = this.endpoint;
    if (connection.readableBytes === 0) return [];
    const bytes = Buffer.from(connection.read(connection.readableBytes).buffer).toString('latin1');
    this.touch();
    this.input += bytes;
    const names = this.names.read(bytes);
    this.statement = names[0] ?? this.statement;
    return names;
  }

  /** Returns what has been received for the server. */
  takeInputs(): readonly Input[] {
    const { id, input } = this;
    const { hasPeerEnded, error, readableBytes } = this.endpoint.connection;
    const inputs: Input[] = [];
    if (input !== '') {
      this.input = '';
      this.narrate('read', input);
      this.report('socket:read');
      const { input: bytes, reply } = this.wire?.fromClient(input) ?? { input };
      if (reply !== undefined) this.send(reply);
      if (bytes !== '') inputs.push({ kind: 'input', id, bytes });
    }
    if (this.hasInputEnded || this.isClosed || readableBytes > 0 || !(hasPeerEnded || error)) return inputs;
    this.hasInputEnded = true;
    this.narrate(hasPeerEnded ? 'peer-end' : 'error');
    return [...inputs, { kind: 'end', id }];
  }

  send(output: string): void {
    if (this.endpoint.connection.error !== undefined) return;
    const bytes = this.wire?.toClient(output) ?? output;
    const buffer = Buffer.from(bytes, 'latin1');
    this.system.host.recordOutput(this.label, buffer);
    this.narrate('write', bytes);
    this.report('socket:response', this.sentBytes);
    this.sentBytes += bytes.length;
    this.output.push(buffer);
  }

  serverClosed(): void {
    this.hasServerClosed = true;
    this.waitsForLock = false;
  }

  /** Writes as much output as the simulated socket takes, and closes it after the server's last bytes. */
  flush(): void {
    const { output, endpoint } = this;
    if (endpoint.connection.error !== undefined) output.drop(Infinity);
    if (output.length > 0) {
      output.drop(endpoint.connection.write(output.copy(0, Math.min(output.length, BUFFER_BYTES))));
      this.touch();
    }
    if (!this.hasServerClosed || this.isClosed || output.length > 0) return;
    this.isClosed = true;
    this.narrate('close');
    this.system.device(Network).close(endpoint);
  }

  private touch(): void {
    this.system.device(Network).touch(this.endpoint);
  }

  report(type: ActivityType, offset?: number): void {
    const { client, statement, system, endpoint } = this;
    const subject = statement === undefined ? client : `${client} (${statement})`;
    const resource = `${client} -> ${system.host.node}:${endpoint.connection.syn.port}`;
    system.report({ type, subject, resource, peer: client, connection: this.label, offset });
  }

  private narrate(event: SocketRecord['event'], bytes?: string): void {
    if (!this.system.isNarrated && !this.system.host.narratesAccesses()) return;
    this.system.narrate({
      ...({ type: 'process-socket', event, connection: this.label, side: 'server' } satisfies SocketRecord),
      ...(bytes !== undefined && { bytes: new Uint8Array(Buffer.from(bytes, 'latin1')) }),
      ...(event === 'error' && { code: this.endpoint.connection.error! }),
    });
  }
}
