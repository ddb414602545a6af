// The table under a cause: one column for each work, and a few statements in the order in which the servers ran them.
import { isBefore, type Access, type AccessLog, type Moment, type Work } from '../access/access.js';
import type { StatementRow, StatementTable } from '../access/cause.js';
import { changesData, endsTransaction } from '../access/conflicts.js';
import { cut } from '../../explanation/format/short-value.js';

const HIDDEN_TABLES_MAX = 3;
const ROWS_MAX = 12;
const COLUMNS_MAX = 4;
const NAME_LENGTH_MAX = 60;

function letterOf(column: number): string {
  return String.fromCharCode('A'.charCodeAt(0) + column);
}

/** The first word, such as `UPDATE`. `WITH` says nothing about what a statement does. */
export function verbOf({ text }: Access): string {
  return cut(/^(?!with\b)\w+/i.exec(text)?.[0].toUpperCase() ?? 'statement', NAME_LENGTH_MAX);
}

export function withoutFolder(place: string): string {
  return place.replace(/.*[\\/]/, '');
}

export function durationText(us: number): string {
  return us < 1e6 ? `${Math.round(us / 1000)} ms` : `${Number((us / 1e6).toFixed(1))} s`;
}

/** How long the statement and its reply were each in flight. Zero stands for one that was never read. */
function delaysUsOf({ sent, started = sent, reply }: Access): readonly [there: number, back: number] {
  return [started.atUs - sent.atUs, reply?.received === undefined ? 0 : reply.received.atUs - reply.sent.atUs];
}

/** A row is placed at its statement's start. A blocking command, such as `BRPOP`, is placed at its reply instead. */
function momentOf({ sent, started = sent, reply, text }: Access): Moment {
  return reply !== undefined && /^(B[LRZ]\w*(POP|MOVE)|XREAD)/i.test(text) ? reply.sent : started;
}

/** Collects the statements that a report shows, and calls their works A, B and so on in the order of first mention. */
export class Table {
  readonly works: Work[] = [];
  /** The statements that a sentence is about (`StatementRow.isKey`). They are shown even if the table is full. */
  readonly marked = new Set<Access>();
  private readonly shown = new Set<Access>();

  /** @param usualUs If given, a statement or reply that was in flight for longer is shown as delayed. */
  constructor(
    private readonly log: AccessLog,
    private readonly usualUs?: number,
  ) {}

  has({ id }: Work): boolean {
    return this.works.some((work) => work.id === id);
  }

  addColumns(works: readonly Work[]): void {
    for (const work of works) if (!this.has(work)) this.works.push(work);
  }

  /** Returns a work's letter, and gives it a column if it has none. */
  nameOf(work: Work): string {
    this.addColumns([work]);
    return letterOf(this.columnOf(work));
  }

  /** Marks an access, and names it for a sentence, as in `A's UPDATE (server.js:12)`. */
  mention(access: Access): string {
    this.mark(access);
    const { work, caller } = access;
    const place = caller === undefined ? '' : ` (${withoutFolder(caller.place)})`;
    return `${this.nameOf(work)}'s ${verbOf(access)}${place}`;
  }

  /** Marks these accesses, and gives each of their works a column. */
  mark(...accesses: readonly Access[]): void {
    this.addColumns(accesses.map(({ work }) => work));
    for (const access of accesses) this.marked.add(access);
    for (const access of accesses) this.shown.add(access);
  }

  /** Marks the first access that was delayed on its way to the server or back. */
  markDelayed(): void {
    const delayed = this.log.accesses.find((access) => delaysUsOf(access).some((us) => this.isDelay(us)));
    if (delayed !== undefined) this.mark(delayed);
  }

  /** Shows these accesses while there is room. */
  add(...accesses: readonly Access[]): void {
    for (const access of accesses) {
      if (this.shown.size >= ROWS_MAX || (this.works.length >= COLUMNS_MAX && !this.has(access.work))) continue;
      this.addColumns([access.work]);
      this.shown.add(access);
    }
  }

  /** Returns the shown statements as rows. Each row counts the hidden statements since the previous one (`folded`). */
  finish(): StatementTable {
    const accesses = this.log.accesses
      .filter(({ work }) => this.has(work))
      .sort((a, b) => momentOf(a).order - momentOf(b).order);
    const rows: StatementRow[] = [];
    let previous: number | undefined;
    for (const [index, access] of accesses.entries()) {
      if (!this.shown.has(access)) continue;
      rows.push({
        column: this.columnOf(access.work),
        atUs: momentOf(access).atUs,
        step: (access.caller ?? access.sent).step,
        isKey: this.marked.has(access),
        folded: previous === undefined ? 0 : index - previous - 1,
        lines: this.linesOf(access),
      });
      previous = index;
    }
    const titles = this.works.map(({ id, node, label, kind }, column) => {
      const isUncertain =
        kind === 'request' && [...this.marked].some(({ work, mayBeQueued }) => mayBeQueued && work.id === id);
      return `${letterOf(column)}: ${node}, ${isUncertain ? 'work started by ' : ''}${cut(label, NAME_LENGTH_MAX)}`;
    });
    return { titles, rows, keySteps: rows.filter(({ isKey }) => isKey).map(({ step }) => step) };
  }

  private isDelay(flightUs: number): boolean {
    return this.usualUs !== undefined && flightUs > this.usualUs;
  }

  private columnOf(work: Work): number {
    return this.works.findIndex(({ id }) => id === work.id);
  }

  private linesOf(access: Access): StatementRow['lines'] {
    const { caller, session, text, reply } = access;
    return [
      { kind: 'origin', text: caller?.place ?? `session ${session}` },
      { kind: 'statement', text },
      ...this.remarksOn(access).map((remark) => ({ kind: 'wait' as const, text: remark })),
      {
        kind: reply?.received && reply.errorCode === undefined ? 'result' : 'error',
        text: `→ ${this.resultOf(access)}`,
      },
    ];
  }

  private resultOf({ reply, started, session, database }: Access): string {
    if (reply !== undefined) return reply.received ? reply.text : `${reply.text} (reply not received)`;
    if (started) return '(no reply)';
    const isOpen = this.log.sessions.some(({ id, ended }) => id === session && ended === undefined);
    return isOpen ? '(still in flight)' : `(never reached ${database})`;
  }

  /** What the text of a statement and its result do not show. */
  private remarksOn(access: Access): readonly string[] {
    const { text, wait, reply, transaction, touches, work } = access;
    const [delayUs, replyDelayUs] = delaysUsOf(access);
    const opener = transaction && this.log.accesses.find(({ id }) => id === transaction.first);
    const isCommit = /^(commit|end)\b/i.test(text);
    const hiddenWrites = touches.filter(
      (touch) => touch.kind === 'table' && changesData(touch) && !text.toLowerCase().includes(touch.name.toLowerCase()),
    );
    const remarks: string[] = [];
    if (this.marked.has(access) && !isCommit && hiddenWrites.length > 0) {
      const tables = [...new Set(hiddenWrites.map(({ name }) => name))].slice(0, HIDDEN_TABLES_MAX);
      remarks.push(`may also write ${tables.join(', ')} through a trigger, function or cascade`);
    }
    const hasNoOpener = opener === undefined || opener === access;
    if (isCommit && reply && hasNoOpener) remarks.push('no transaction was open on this connection');
    if (this.isDelay(delayUs)) remarks.push(`delayed ${durationText(delayUs)}`);
    if (wait !== undefined) remarks.push('waits for a lock');
    if (this.isDelay(replyDelayUs)) remarks.push(`reply delayed ${durationText(replyDelayUs)}`);
    if (opener && opener.work.id !== work.id) {
      const name = this.has(opener.work) ? this.nameOf(opener.work) : 'other work';
      remarks.push(`in a transaction that ${name} opened on this connection`);
    }
    if (!transaction && this.hasOpenTransaction(access)) remarks.push('on another connection, outside the transaction');
    return remarks;
  }

  /** Whether the access's work had a transaction open on that database when it sent the access. */
  private hasOpenTransaction({ work, database, sent }: Access): boolean {
    const last = this.log.accesses.findLast(
      (one) => one.work.id === work.id && one.database === database && one.sent.order < sent.order && one.transaction,
    );
    const ended = this.log.sessions.find(({ id }) => id === last?.session)?.ended;
    return last !== undefined && !endsTransaction(last) && isBefore(sent, ended);
  }
}
