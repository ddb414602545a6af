// Decodes a PostgreSQL connection into exchanges. One exchange is a simple Query, or the messages of the extended protocol up
// to an Execute (Parse, Bind, Describe, Execute, Sync), together with the server's replies. The letters are the protocol's
// message types.
//
// The decoder splits the client's bytes into requests. The server answers in order, so for each client message it then
// consumes the server's messages up to the one that ends the reply (`REPLY_ENDS`). For example, the client's `Q` gets
// `T D D C Z`: the columns, two rows, the *tag* `SELECT 2`, and ReadyForQuery. A *frame* is one message. Its methods,
// such as `string()`, each consume the next field, so the order of the calls matters.
import { hashText } from '../../../fate.js';
import { firstOf, lastOf } from '../../../../runtime/collections/lists.js';
import type { Decoder, Exchange, Span, SqlCommand, SqlValue } from './exchange.js';
import { displayed } from './exchange.js';
import { displayedValue, exactValue, frameAt, withTypes, type Frame } from './postgres-frames.js';
import { POSTGRES_TEXT, resultText } from './sql-text.js';

const CANCEL_REQUEST = 80_877_102;
const SSL_REQUEST = 80_877_103;
const GSS_REQUEST = 80_877_104;
/** How a connection starts: 4 bytes of length below 65,536, then protocol version 3 or one of the three codes above. */
const FIRST_MESSAGE = /^\0\0[^]{2}(\0\x03\0|\x04\xd2\x16)/;
/** The StartupMessage is the only message without a type byte. */
const STARTUP = '';
/** For each type of message from the client, the types that can end the server's reply. The others get no reply. */
const REPLY_ENDS: Readonly<Record<string, string>> = Object.freeze({
  [STARTUP]: 'Z', // ReadyForQuery
  Q: 'Z', // Query
  F: 'Z', // FunctionCall
  S: 'Z', // Sync
  P: '1E', // Parse: ParseComplete or ErrorResponse
  B: '2E', // Bind
  C: '3E', // Close
  D: 'TnE', // Describe: RowDescription or NoData
  E: 'CIsE', // Execute: CommandComplete, EmptyQueryResponse or PortalSuspended
});
/** Sync, Flush, passwords and the data of a COPY belong to the request before them. */
const TRAILING = 'SHpdcf';
/** Parse, Bind, Describe and Close only prepare a request. */
const PREPARING = /[PBDC]/;
/** DataRow, CopyData and CommandComplete make up a result. */
const RESULT_TYPES = 'DdC';
const RETURNED_ROWS_MAX = 100;

interface Prepared {
  readonly sql: string;
  parameterTypes: readonly number[];
  columns: readonly { readonly name: string; readonly type: number; readonly number: number }[];
}

/** A prepared statement with its parameters, both formatted for display (`parameters`) and exact (`values`). */
interface Portal {
  readonly prepared: Prepared;
  readonly parameters: readonly string[];
  readonly values: readonly SqlValue[];
  readonly resultFormats: readonly number[];
}

/** An exchange that is being decoded. */
interface Draft {
  text: string;
  portal: Portal;
  isExecuted?: true;
  /** The reply's offsets in the server's bytes. */
  replySpan?: Span;
  /** Set if the server's bytes end before the reply does. */
  isCutOff?: true;
  error?: ReturnType<typeof errorOf>;
  /** The tag of the last CommandComplete, such as `UPDATE 3`. Its last number counts the rows. */
  tag?: string;
  checksum?: number;
  returned?: SqlCommand['returned'];
  /** The rows of the current result. A Query with several statements has several results. */
  rows: Frame[];
  /** Each finished result, formatted for display. */
  readonly results: string[];
}

export class PostgresDecoder implements Decoder {
  private client = '';
  private server = '';
  private exchanges: Exchange[] = [];
  private login: SqlCommand['login'] = new Map();
  private readonly statements = new Map<string, Prepared>();
  private readonly portals = new Map<string, Portal>();
  /** The offset of the first server byte that has not been decoded. */
  private serverAt = 0;
  private isInTransaction = false;
  /** After an error, the server ignores messages up to the next Sync. */
  private isSkipping = false;

  static isStart(client: string): boolean {
    return FIRST_MESSAGE.test(client);
  }

  /** The bytes start at the beginning of the connection, or at a point where it was idle (`idleAt`). */
  decode(client: string, server: string): readonly Exchange[] {
    this.client = client;
    this.server = server;
    this.exchanges = [];
    this.serverAt = 0;
    this.isInTransaction = false;
    this.isSkipping = false;
    const first = PostgresDecoder.isStart(client) ? this.negotiate() : frameAt(client, 0);
    let request: Frame[] = [];
    // A request is complete once it has a message that does more than prepare. The next request starts at the first
    // message after that which is not `TRAILING`. So `P B D E S Q` splits into `P B D E S` and `Q`.
    let isComplete = false;
    for (let frame = first; frame !== undefined; frame = frameAt(this.client, frame.end)) {
      if (isComplete && !TRAILING.includes(frame.type)) {
        this.addExchange(request);
        request = [];
        isComplete = false;
      }
      request.push(frame);
      isComplete ||= !PREPARING.test(frame.type);
    }
    if (request.length > 0) this.addExchange(request);
    // An error that answers no request, such as the notice that the server is shutting down.
    for (let frame = this.nextReply(); frame !== undefined; frame = this.nextReply())
      if (frame.type === 'E') this.addUnrequested(frame, errorOf(frame));
    return this.exchanges;
  }

  /** Decodes the requests that can precede the StartupMessage, and returns that message. */
  private negotiate(): Frame | undefined {
    let frame = frameAt(this.client, 0, false);
    for (; frame !== undefined; frame = frameAt(this.client, frame.end, false)) {
      const code = frame.integer(4);
      if (code !== CANCEL_REQUEST && code !== SSL_REQUEST && code !== GSS_REQUEST) break;
      const text = code === CANCEL_REQUEST ? '(cancel a statement)' : '(request encryption)';
      // The reply is a single byte.
      const start = this.serverAt++;
      const reply = { start, end: start + 1, lastEnd: start + 1, text: this.server[start] === 'N' ? 'refused' : 'OK' };
      this.exchanges.push({
        request: { start: frame.start, end: frame.end, text },
        ...(start < this.server.length && { reply }),
        isRoutine: true,
        isInTransaction: false,
      });
    }
    return frame;
  }

  private addExchange(frames: readonly Frame[]): void {
    const draft: Draft = { text: '(sync)', portal: portalOf(unprepared('')), rows: [], results: [] };
    if (this.isSkipping) draft.results.push('skipped after the error');
    for (const frame of frames) {
      this.readRequest(frame, draft);
      if (frame.type === 'S') this.isSkipping = false;
      const ends = REPLY_ENDS[frame.type];
      if (ends !== undefined && !this.isSkipping) this.readReplies(ends, draft);
    }
    this.exchanges.push(this.exchangeOf(frames, draft));
  }

  private exchangeOf(frames: readonly Frame[], draft: Draft): Exchange {
    const { portal, replySpan, error, isCutOff, isExecuted, tag = '', returned } = draft;
    const { sql } = portal.prepared;
    const { login, isInTransaction } = this;
    const last = lastOf(frames);
    const text = isExecuted ? POSTGRES_TEXT.statement(sql, portal.parameters) : displayed(draft.text);
    const result = {
      text: displayed(error?.text ?? (draft.results.join('; ') || 'OK')),
      errorCode: error?.errorCode,
      isEmpty: !error && tag.endsWith(' 0'),
      checksum: hashText(`${error?.errorCode} ${draft.checksum}`),
      lastEnd: this.serverAt,
      confirmsWrite: /^(INSERT|UPDATE|DELETE|MERGE|CALL)/.test(tag),
      isAborted: tag === 'ROLLBACK',
    };
    const shape = `${isExecuted ? '' : '(prepare) '}${POSTGRES_TEXT.shape(sql)}`;
    const isIdle = !isCutOff && !isInTransaction && REPLY_ENDS[last.type] === 'Z';
    const hasStatement = isExecuted || sql !== '';
    // Drivers report an error without waiting for the rest of the reply.
    const isAnswered = error !== undefined || !isCutOff;
    // Preparing a statement is the driver's routine, unless it failed or got no reply. It can already wait for a lock.
    const isUneventful = !hasStatement || (error === undefined && !isCutOff);
    return {
      request: { start: firstOf(frames).start, end: last.end, text },
      ...(replySpan && isAnswered && { reply: { ...replySpan, ...result } }),
      ...(hasStatement && { command: { shape, sql, parameters: portal.values, login, returned } }),
      isRoutine: !isExecuted && isUneventful,
      isInTransaction,
      ...(isIdle && { idleAt: this.serverAt }),
    };
  }

  private readRequest(frame: Frame, draft: Draft): void {
    switch (frame.type) {
      case STARTUP:
        this.login = frame.fields(() => frame.string());
        draft.text = `(log in as ${this.login.get('user')})`;
        draft.results.push('logged in');
        break;
      case 'Q': // Query
      case 'E': // Execute
        draft.portal = frame.type === 'Q' ? portalOf(unprepared(frame.string())) : this.portalNamed(frame.string());
        draft.isExecuted = true;
        break;
      case 'P': {
        // Parse
        const name = frame.string();
        const prepared = unprepared(frame.string());
        prepared.parameterTypes = frame.list(() => frame.integer(4));
        this.statements.set(name, prepared);
        draft.portal = portalOf(prepared);
        draft.text = `(prepare) ${POSTGRES_TEXT.statement(prepared.sql, [])}`;
        break;
      }
      case 'B': {
        // Bind
        const name = frame.string();
        const prepared = this.statementNamed(frame.string());
        const formats = frame.list(() => frame.integer(2));
        const encoded = withTypes(frame.values(), prepared.parameterTypes, formats);
        const parameters = encoded.map(displayedValue);
        const values = encoded.map(exactValue);
        this.portals.set(name, { prepared, parameters, values, resultFormats: frame.list(() => frame.integer(2)) });
        break;
      }
      case 'D': // Describe a statement (S) or a portal
        draft.portal =
          frame.bytes(1) === 'S' ? portalOf(this.statementNamed(frame.string())) : this.portalNamed(frame.string());
        break;
      case 'X': // Terminate
        draft.text = '(log out)';
    }
  }

  private statementNamed(name: string): Prepared {
    return this.statements.get(name) ?? unprepared(`EXECUTE ${name}`);
  }

  private portalNamed(name: string): Portal {
    return this.portals.get(name) ?? portalOf(unprepared(`FETCH ${name}`));
  }

  /** Consumes the server's messages up to and including the first whose type is in `ends`. */
  private readReplies(ends: string, draft: Draft): void {
    for (let frame = this.nextReply(); frame !== undefined; frame = this.nextReply()) {
      // For a driver, the reply ends with its error.
      if (draft.error === undefined) draft.replySpan = { start: draft.replySpan?.start ?? frame.start, end: frame.end };
      // ReadyForQuery has the status I if no transaction is open.
      if (frame.type === 'Z') this.isInTransaction = frame.bytes(1) !== 'I';
      else readResult(frame, draft);
      if (RESULT_TYPES.includes(frame.type))
        draft.checksum = hashText(`${draft.checksum}${this.server.slice(frame.start, frame.end)}`);
      this.isSkipping = frame.type === 'E';
      if (ends.includes(frame.type)) return;
    }
    draft.isCutOff = true;
  }

  /** Passes over notifications, which can arrive at any time. */
  private nextReply(): Frame | undefined {
    for (;;) {
      const frame = frameAt(this.server, this.serverAt);
      this.serverAt = frame?.end ?? this.serverAt;
      if (frame?.type !== 'A') return frame;
      frame.integer(4); // The sender's process id
      this.addUnrequested(frame, { text: `notification on ${frame.string()}: '${frame.string()}'` });
    }
  }

  private addUnrequested({ start, end }: Frame, { text, errorCode }: { text: string; errorCode?: string }): void {
    const reply = { start, end, text: displayed(text), errorCode };
    this.exchanges.push({ reply, isInTransaction: this.isInTransaction });
  }
}

function readResult(frame: Frame, draft: Draft): void {
  const { prepared } = draft.portal;
  switch (frame.type) {
    case 't': // ParameterDescription
      prepared.parameterTypes = frame.list(() => frame.integer(4));
      break;
    case 'T': // RowDescription
      prepared.columns = frame.list(() => {
        const name = frame.string();
        frame.bytes(4); // The table's id
        const number = frame.integer(2);
        const type = frame.integer(4);
        frame.bytes(8); // The type's size and modifier, and the format
        return { name, type, number };
      });
      break;
    case 'D': // DataRow
      draft.rows.push(frame);
      break;
    case 'C': // CommandComplete
    case 's': // PortalSuspended, whose tag is empty
      completeResult(frame.string(), draft);
      break;
    case 'E': // ErrorResponse
      draft.error = errorOf(frame);
  }
}

function completeResult(tag: string, draft: Draft): void {
  const { prepared, resultFormats } = draft.portal;
  const { columns } = prepared;
  const types = columns.map(({ type }) => type);
  const rows = draft.rows.slice(0, RETURNED_ROWS_MAX).map((row) => withTypes(row.values(), types, resultFormats));
  const count = Number(/\d+$/.exec(tag)?.[0] ?? draft.rows.length);
  const isQuery = tag === '' || tag.startsWith('SELECT');
  const cellsOf = (row: (typeof rows)[number]): readonly string[] =>
    row.map((value, index) => `${columns[index]?.name ?? index + 1} = ${displayedValue(value)}`);
  draft.results.push(resultText(isQuery ? count : tag.replace(/^INSERT 0/, 'INSERT'), rows, cellsOf));
  const values = rows.map((row) => row.map(exactValue));
  // Keep the values only if they are the whole result, because the SQL analysis narrows a footprint to these rows.
  if (tag !== '' && count === rows.length)
    draft.returned = new Map(columns.map(({ number }, index) => [number, values.map((row) => row[index])]));
  draft.tag = tag;
  draft.rows = [];
}

/** The fields of an ErrorResponse are its severity (S), code (C), message (M) and detail (D). */
function errorOf(frame: Frame): { readonly text: string; readonly errorCode: string } {
  const fields = frame.fields(() => frame.bytes(1));
  const detail = fields.get('D')?.replaceAll('\n', ' ');
  const errorCode = fields.get('C') ?? '';
  const head = `${fields.get('S')} ${errorCode}: ${fields.get('M')}`;
  return { text: detail === undefined ? head : `${head}. ${detail}`, errorCode };
}

function unprepared(sql: string): Prepared {
  return { sql, parameterTypes: [], columns: [] };
}

function portalOf(prepared: Prepared): Portal {
  return { prepared, parameters: [], values: [], resultFormats: [] };
}
