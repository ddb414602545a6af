import { displayed, type Exchange, type Span } from './exchange.js';
import { frameAt, valueTexts, type Frame } from './postgres-frames.js';
import { accessOf, statementText } from './sql-text.js';

const [CANCEL_REQUEST, SSL_REQUEST, GSS_REQUEST] = [80_877_102, 80_877_103, 80_877_104] as const;
const FIRST_MESSAGE = /^\0\0[^]{2}(\0\x03\0|\x04\xd2\x16)/;
/** For each type of message from the client, the types that can end the server's reply. The others get no reply. */
const REPLY_ENDS: Readonly<Record<string, string>> = Object.freeze({
  '': 'Z', // StartupMessage: ReadyForQuery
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
const ROWS_MAX = 3;

interface Prepared {
  readonly sql: string;
  parameterTypes: readonly number[];
  columns: readonly { readonly name: string; readonly type: number }[];
}

interface Portal {
  readonly prepared: Prepared;
  readonly parameters: readonly string[];
  readonly resultFormats: readonly number[];
}

/** An exchange that is being decoded. */
interface Draft {
  text: string;
  portal: Portal;
  isExecuted?: true;
  replySpan?: Span;
  isCutOff?: true;
  error?: string;
  rows: Frame[];
  readonly results: string[];
}

/** Decodes both directions of a connection. Returns undefined if the client does not speak PostgreSQL's protocol. */
export function decodePostgres(client: string, server: string): readonly Exchange[] | undefined {
  return FIRST_MESSAGE.test(client) ? new Decoder(client, server).decode() : undefined;
}

class Decoder {
  private readonly exchanges: Exchange[] = [];
  private readonly statements = new Map<string, Prepared>();
  private readonly portals = new Map<string, Portal>();
  private serverAt = 0;
  private isInTransaction = false;
  /** After an error, the server ignores messages up to the next Sync. */
  private isSkipping = false;

  constructor(
    private readonly client: string,
    private readonly server: string,
  ) {}

  decode(): readonly Exchange[] {
    let request: Frame[] = [];
    let isComplete = false;
    for (let frame = this.negotiate(); frame !== undefined; frame = frameAt(this.client, frame.end)) {
      if (isComplete && !TRAILING.includes(frame.type)) {
        this.addExchange(request);
        [request, isComplete] = [[], false];
      }
      request.push(frame);
      isComplete ||= !/[PBDC]/.test(frame.type);
    }
    if (request.length > 0) this.addExchange(request);
    for (let frame = this.nextReply(); frame !== undefined; frame = this.nextReply())
      if (frame.type === 'E') this.addUnrequested(frame, errorText(frame));
    return this.exchanges;
  }

  /** Decodes the requests that can precede the StartupMessage, and returns that message. */
  private negotiate(): Frame | undefined {
    let frame = frameAt(this.client, 0, false);
    for (; frame !== undefined; frame = frameAt(this.client, frame.end, false)) {
      const code = frame.integer(4);
      if (code !== CANCEL_REQUEST && code !== SSL_REQUEST && code !== GSS_REQUEST) break;
      const text = code === CANCEL_REQUEST ? '(cancel a statement)' : '(request encryption)';
      const start = this.serverAt++;
      const reply = { start, end: start + 1, text: this.server[start] === 'N' ? 'refused' : 'OK', isError: false };
      this.exchanges.push({
        request: { start: frame.start, end: frame.end, text },
        ...(start < this.server.length && { reply }),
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
    const { portal, replySpan, error, isCutOff, isExecuted } = draft;
    const [{ sql }, isError] = [portal.prepared, error !== undefined];
    const text = isExecuted ? statementText(sql, portal.parameters) : displayed(draft.text);
    const result = displayed(error ?? (draft.results.join('; ') || 'OK'));
    this.exchanges.push({
      request: { start: frames[0]!.start, end: frames.at(-1)!.end, text },
      ...(replySpan && (isError || !isCutOff) && { reply: { ...replySpan, text: result, isError } }),
      // A statement can already fail or wait for a lock while it is prepared.
      ...((isExecuted || (sql !== '' && (isError || isCutOff))) && { access: accessOf(sql, portal.parameters) }),
      isInTransaction: this.isInTransaction,
    });
  }

  private readRequest(frame: Frame, draft: Draft): void {
    switch (frame.type) {
      case '':
        draft.text = `(log in as ${frame.fields(() => frame.string()).get('user')})`;
        draft.results.push('logged in');
        break;
      case 'Q':
      case 'E':
        draft.portal = frame.type === 'Q' ? portalOf(unprepared(frame.string())) : this.portalNamed(frame.string());
        draft.isExecuted = true;
        break;
      case 'P': {
        const [name, prepared] = [frame.string(), unprepared(frame.string())];
        prepared.parameterTypes = frame.list(() => frame.integer(4));
        this.statements.set(name, prepared);
        draft.portal = portalOf(prepared);
        draft.text = `(prepare) ${statementText(prepared.sql, [])}`;
        break;
      }
      case 'B': {
        const [name, prepared] = [frame.string(), this.statementNamed(frame.string())];
        const formats = frame.list(() => frame.integer(2));
        const parameters = valueTexts(frame.values(), prepared.parameterTypes, formats);
        this.portals.set(name, { prepared, parameters, resultFormats: frame.list(() => frame.integer(2)) });
        break;
      }
      case 'D':
        draft.portal =
          frame.bytes(1) === 'S' ? portalOf(this.statementNamed(frame.string())) : this.portalNamed(frame.string());
        break;
      case 'X':
        draft.text = '(log out)';
    }
  }

  private statementNamed(name: string): Prepared {
    return this.statements.get(name) ?? unprepared(`EXECUTE ${name}`);
  }

  private portalNamed(name: string): Portal {
    return this.portals.get(name) ?? portalOf(unprepared(`FETCH ${name}`));
  }

  private readReplies(ends: string, draft: Draft): void {
    for (let frame = this.nextReply(); frame !== undefined; frame = this.nextReply()) {
      // Drivers report an error without waiting for the rest of the reply.
      if (draft.error === undefined) draft.replySpan = { start: draft.replySpan?.start ?? frame.start, end: frame.end };
      if (frame.type === 'Z') this.isInTransaction = frame.bytes(1) !== 'I';
      else readResult(frame, draft);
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
      frame.integer(4);
      this.addUnrequested(frame, `notification on ${frame.string()}: '${frame.string()}'`);
    }
  }

  private addUnrequested({ type, start, end }: Frame, text: string): void {
    const reply = { start, end, text: displayed(text), isError: type === 'E' };
    this.exchanges.push({ reply, isInTransaction: this.isInTransaction });
  }
}

function readResult(frame: Frame, draft: Draft): void {
  const { prepared } = draft.portal;
  switch (frame.type) {
    case 't':
      prepared.parameterTypes = frame.list(() => frame.integer(4));
      break;
    case 'T':
      prepared.columns = frame.list(() => {
        const [name, , type] = [frame.string(), frame.bytes(6), frame.integer(4), frame.bytes(8)];
        return { name, type };
      });
      break;
    case 'D':
      draft.rows.push(frame);
      break;
    case 'C':
    case 's':
      draft.results.push(resultText(frame.string(), draft));
      draft.rows = [];
      break;
    case 'E':
      draft.error = errorText(frame);
  }
}

function resultText(tag: string, { rows, portal: { prepared, resultFormats } }: Draft): string {
  const { columns } = prepared;
  const types = columns.map(({ type }) => type);
  const shown = rows.slice(0, ROWS_MAX).map((row) => {
    const values = valueTexts(row.values(), types, resultFormats);
    return `(${values.map((value, index) => `${columns[index]?.name ?? index + 1} = ${value}`).join(', ')})`;
  });
  const count = Number(/\d+$/.exec(tag)?.[0] ?? rows.length);
  const isQuery = tag === '' || tag.startsWith('SELECT');
  const summary = isQuery ? `${count} ${count === 1 ? 'row' : 'rows'}` : tag.replace(/^INSERT 0/, 'INSERT');
  return shown.length === 0 ? summary : `${summary}: ${shown.join(', ')}${rows.length > ROWS_MAX ? ', …' : ''}`;
}

function errorText(frame: Frame): string {
  const fields = frame.fields(() => frame.bytes(1));
  const detail = fields.has('D') ? `. ${fields.get('D')!.replaceAll('\n', ' ')}` : '';
  return `${fields.get('S')} ${fields.get('C')}: ${fields.get('M')}${detail}`;
}

function unprepared(sql: string): Prepared {
  return { sql, parameterTypes: [], columns: [] };
}

function portalOf(prepared: Prepared): Portal {
  return { prepared, parameters: [], resultFormats: [] };
}
