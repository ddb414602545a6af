import { Buffer } from 'node:buffer';
import { statementNames, type StatementNames } from '../../faults/aiming/statement-names.js';
import { withoutIds, type Activity, type ActivityType, type Call } from '../../faults/aiming/activity.js';
import { FileHolds } from '../fs/file-holds.js';
import type { OperatingSystem } from '../process.js';
import { labelOf, Network, type Endpoint } from './network.js';

const HEAD_BYTES = 200;
const HTTP_REQUEST = /^[A-Z]{3,7} \/[!->@-~]*/;
const HTTP_STATUS = /(?<=^HTTP\/1\.\d )[ -~]+/;
/** Simulated HTTP/2 sends its headers uncompressed. */
const HTTP2_PATH = /(?<=:path[^])\/[!->@-~]*/;
/** A Redis command, an SQL statement or a similar keyword, or the first string value of a JSON object. */
const COMMAND = /^\*\d+\r\n\$\d+\r\n([a-zA-Z]+)|^[^]{0,8}?([A-Z]{3,12})\b|^\{"(?:type|op|method|cmd)":"([a-zA-Z.-]+)"/;

/** Reports what a process does with a socket. Each activity is named after the client's latest request. */
export class SocketActivity {
  private readonly resource: string;
  private readonly connection: string;
  private readonly isClient: boolean;
  /** Set if the peer is a database. */
  private readonly statements: StatementNames | undefined;
  private subject: string;
  private isHttp = false;
  private isMidRead = false;
  private lastWriteStep = -1;
  private writtenBytes = 0;

  constructor(
    private readonly system: OperatingSystem,
    private readonly endpoint: Endpoint,
  ) {
    const {
      peer,
      connection: { side, syn },
    } = endpoint;
    const { node } = system.host;
    this.isClient = side === 'client';
    this.resource = `${this.isClient ? `${node} -> ${peer}` : `${peer} -> ${node}`}:${syn.port}`;
    this.connection = labelOf(node, endpoint);
    this.subject = peer;
    const database = system.host.databaseAt(peer);
    this.statements = database && statementNames(database);
    if (this.isClient) this.report('socket:connect');
    else FileHolds.noteConnection(system);
  }

  write(bytes: Uint8Array): void {
    const step = this.system.host.step();
    const statement = this.statements?.read(Buffer.from(bytes).toString('latin1'))[0];
    const offset = this.endpoint.peer === this.system.host.node ? undefined : this.writtenBytes;
    this.writtenBytes += bytes.length;
    if (step === this.lastWriteStep) return;
    this.lastWriteStep = step;
    if (statement !== undefined) this.subject = `${this.endpoint.peer} (${statement})`;
    const isHttpRequest = this.isClient && this.statements === undefined && HTTP_REQUEST.test(this.nameAfter(bytes));
    this.report(this.isClient ? 'socket:request' : 'socket:response', {
      statement,
      offset,
      call: isHttpRequest ? this.takeCall() : undefined,
      ...this.detailsOf(bytes),
    });
  }

  /** Call this before the bytes are read. A message that is read in pieces counts once. */
  read(count: number): void {
    const { connection } = this.endpoint;
    if (!this.isClient && !this.isMidRead) this.nameAfter(connection.peek(HEAD_BYTES));
    this.isMidRead = count < connection.readableBytes;
    if (!this.isMidRead) this.report('socket:read');
  }

  /** Only a caller's close is reported, because it can mean that the caller has given up. It does not count as I/O. */
  close(): void {
    const { subject, connection, endpoint, system } = this;
    if (!this.isClient || this.statements !== undefined) return;
    system.host.report({ type: 'socket:close', subject, connection, peer: endpoint.peer }, system.host.timeAfterUs(0));
  }

  /** What the search for races needs to know about a call to a server that is not a database, or about its reply. */
  private detailsOf(bytes: Uint8Array): Pick<Activity, 'text' | 'sender'> | undefined {
    const origins = this.endpoint.owner?.process?.origins;
    if (origins === undefined || this.statements !== undefined) return undefined;
    if (!this.isClient) return { text: HTTP_STATUS.exec(headOf(bytes))?.[0] };
    return { text: HTTP_REQUEST.exec(headOf(bytes))?.[0], sender: origins.sender() };
  }

  private takeCall(): Call {
    const { call = this.system.device(Network).newCall(this.endpoint.owner!.process!) } = this.endpoint;
    this.endpoint.call = undefined;
    return call;
  }

  /** Returns the start of the bytes. */
  private nameAfter(bytes: Uint8Array): string {
    const head = headOf(bytes);
    const request = (HTTP_REQUEST.exec(head) ?? HTTP2_PATH.exec(head))?.[0];
    if (request === undefined && this.isHttp) return head;
    this.isHttp = request !== undefined;
    const name = request === undefined ? COMMAND.exec(head)?.slice(1).join('') : withoutIds(request);
    this.subject = name === undefined ? this.endpoint.peer : `${this.endpoint.peer} (${name})`;
    return head;
  }

  private report(
    type: ActivityType,
    write?: Pick<Activity, 'statement' | 'offset' | 'call' | 'text' | 'sender'>,
  ): void {
    const { subject, resource, connection, isClient, endpoint } = this;
    this.system.report({
      type,
      subject,
      resource,
      connection,
      ...write,
      peer: endpoint.peer,
      isLast: isClient && type === 'socket:read',
    });
  }
}

function headOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, Math.min(bytes.length, HEAD_BYTES)).toString('latin1');
}
