// Chooses the statements that explain a finding, and prints them side by side, in one column for each operation.
//
// `sideBySide`, at the end, is the entry point. It drops the pollers that took no part, splits the statements between the
// columns (`columns.ts`), selects about ten, and formats them.
import { isBefore, startOf, type Access } from '../../access/access.js';
import type { StatementTable } from '../../access/cause.js';
import { endsTransaction, isWrite } from '../../access/conflicts.js';
import { cut } from '../../../explanation/format/short-value.js';
import type { Write } from '../../ordering/messages.js';
import { ConflictIndex } from '../trials/conflict-index.js';
import { hasWritten } from '../trials/periodic-jobs.js';
import { isRace, type Polls, type Trial, type TrialRun } from '../trials/trial.js';
import { uniqueBy } from '../../../../runtime/collections/lists.js';
import { required } from '../../../../runtime/assert.js';
import { changesAny, isBackground, layoutOf, nestedNameOf, usesAny, type Layout } from './columns.js';
import { storedTable } from './stored-table.js';

/** A trial, and the tables in which it left wrong rows. */
type Case = { readonly run: TrialRun; readonly tables: ReadonlySet<string>; readonly polls: Polls };

/** The statements in `TrialRun.interrupted` and in `TrialRun.secondHeld`. */
type Faulted = readonly [Access | undefined, Access | undefined];

/** Consecutive lines (`cells`) in the column of a statement. `order` is their moment's position in the run, by which they are sorted. */
interface Entry {
  readonly access: Access;
  readonly order: number;
  readonly cells: readonly string[];
}

const COLUMN_WIDTH = 62;
const STATEMENTS_MAX = 10;
/** It takes this many statements to show a race: a read and a write of each operation. */
const RACE_STATEMENTS = 4;
/** Statements with lower ranks are shown first. */
const RANK = Object.freeze({ interrupted: 0, waiting: 1, onWrongTable: 2, other: 3 });
const NOTES = { hold: 'was delayed', reset: 'was lost', crash: 'was sent, and the server crashed' };

/** The application's line, without most of its folders. */
export function lineOf(access: Access | undefined): string | undefined {
  return access?.caller?.place.split('/').slice(-2).join('/');
}

function interruptionNote({ interruption }: Trial, subject: string): string {
  const { place, kind } = required(interruption, 'the interruption of an interrupted trial');
  return `${place.isReply ? 'the reply to ' : ''}${subject} ${NOTES[kind]}`;
}

/** Names a message that has no statement. */
function subjectOf(message: Write, subject = message.subject): string {
  return `the ${message.type === 'file:call' ? 'call on' : 'request to'} ${subject}`;
}

function secondNote({ secondHeld }: TrialRun, subject: string): string {
  return `${secondHeld?.type === 'socket:response' ? 'the reply to ' : ''}${subject} was delayed too`;
}

function wrapped(text: string, width: number, lines: number): readonly string[] {
  if (lines === 1 || text.length <= width) return [text];
  const end = text.lastIndexOf(' ', width) + 1 || width;
  return [text.slice(0, end).trimEnd(), ...wrapped(text.slice(end), width, lines - 1)];
}

/** The first statement in the interrupted message, or the one whose reply it was. */
export function interruptedAccess({ interrupted }: TrialRun, accesses: readonly Access[]): Access | undefined {
  return interrupted && accessIn(interrupted, accesses);
}

function accessIn(message: Write, accesses: readonly Access[]): Access | undefined {
  return accesses.find((access) => {
    const offset = message.type === 'socket:request' ? access.offset : access.reply?.offset;
    return access.connection === message.connection && offset !== undefined && offset >= message.offset;
  });
}

/** Keeps a poller only if it was interrupted, or went on to write the wrong rows. */
function withoutPollers({ run, tables, polls }: Case, accesses: readonly Access[]): readonly Access[] {
  const faultedAccess = interruptedAccess(run, accesses);
  // Once a poller finds the operations' rows, it sends statements that `polls` does not list. If the interrupted statement was
  // a request's, the poller had no part in the race, so drop those that it sent after the operations had ended.
  const isBetweenRequests = faultedAccess !== undefined && !isBackground(faultedAccess, run);
  const endUs = Math.max(...run.spans.map(({ endMs }) => endMs * 1000));
  const isInvolved = (access: Access): boolean =>
    access.shape === faultedAccess?.shape || (!polls.has(access.shape) && changesAny(access, tables));
  const involved = new Set(accesses.filter(isInvolved).map(({ work }) => work.id));
  return accesses.filter((access) => {
    if (access === faultedAccess || !isBackground(access, run)) return true;
    const { shape, work, sent, reply } = access;
    if (!polls.has(shape)) return involved.has(work.id) || !isBetweenRequests || sent.atUs < endUs;
    return involved.has(work.id) && (reply?.isEmpty !== true || endsTransaction(access));
  });
}

/**
 * Picks the statements that explain the wrong rows, and the ends of their transactions. The interrupted statement and those that
 * waited for a lock are always candidates. In a race, so are those that conflict or change a wrong table. After a fault, all
 * writes are. The candidates with the lowest `RANK` are picked. Any write may be the decisive one, so the first
 * of each shape in each column is picked too, and so is the last conflicting read before each held statement.
 */
function select({ run, tables }: Case, columns: readonly (readonly Access[])[], faulted: Faulted): Access[] {
  const rankOf = (access: Access): number => {
    if (faulted.includes(access)) return RANK.interrupted;
    if (access.wait) return RANK.waiting;
    return usesAny(access, tables) ? RANK.onWrongTable : RANK.other;
  };
  // A nested request can race with the operation in whose column it is.
  const isNestedOnWrongTable = (access: Access): boolean =>
    nestedNameOf(access.work) !== undefined && rankOf(access) === RANK.onWrongTable;
  const candidates = columns.flatMap((own, column) => {
    const rivals = new ConflictIndex(columns.toSpliced(column, 1).flat());
    // The inserts of duplicate rows need not conflict with anything.
    const races = (access: Access): boolean =>
      changesAny(access, tables) || rivals.conflictsWith(access) || isNestedOnWrongTable(access);
    return own.filter(
      (access) => rankOf(access) <= RANK.waiting || (isRace(run.trial) ? races(access) : isWrite(access)),
    );
  });
  const essential = candidates.filter((access) => rankOf(access) < RANK.other).length;
  // If the candidates do not all fit, and enough essential ones exist to show a race, show only the essential ones.
  const onlyEssential = candidates.length > STATEMENTS_MAX && essential >= RACE_STATEMENTS;
  const count = onlyEssential ? Math.min(essential, STATEMENTS_MAX) : STATEMENTS_MAX;
  const ranked = candidates.toSorted((a, b) => rankOf(a) - rankOf(b) || orderOf(a) - orderOf(b));
  const writes = columns.flatMap((own) =>
    uniqueBy(
      own.filter((access) => hasWritten(access) && candidates.includes(access)),
      ({ shape }) => shape,
    ),
  );
  const isReadBefore = (held: Access | undefined, access: Access): boolean =>
    access.work === held?.work && !isWrite(access) && orderOf(access) < orderOf(held);
  const staleReads = faulted.flatMap((held) => candidates.findLast((access) => isReadBefore(held, access)) ?? []);
  const chosen = [...ranked.slice(0, count), ...writes, ...staleReads];
  const ids = new Set(chosen.flatMap(({ id, transaction }) => [id, transaction?.last]));
  return [...new Set([...chosen, ...columns.flat().filter(({ id }) => ids.has(id))])];
}

function orderOf(access: Access): number {
  return startOf(access).order;
}

/**
 * Shortens an ORM's SQL: `"User"."id"` becomes `id` outside of strings, and a long list of columns becomes `…`. A Redis command
 * keeps its quotes, which belong to a value.
 */
function shortened(text: string): string {
  if (!/^\W*(select|insert|update|delete|merge|with)\b/i.test(text)) return text;
  return text.replace(/('[^']*')|(?:"\w+"\.)?"(\w+)"(?!:)/g, '$1$2').replace(/^(select) .{40,}? (from) /i, '$1 … $2 ');
}

/** A statement's lines. Its result comes separately if it waited for a lock, or another statement started before it had finished. */
function entriesOf(access: Access, shown: readonly Access[], notes: readonly string[], width: number): Entry[] {
  const { wait, reply, transaction, session } = access;
  const comment = [lineOf(access), ...notes].filter(Boolean).join(', ');
  const text = shortened(access.text);
  // The fewer statements there are, the more lines each may take.
  const linesMax = Math.max(2, Math.floor((2 * STATEMENTS_MAX) / shown.length));
  const cells = [...(comment ? [`-- ${comment}`] : []), ...wrapped(text, width - 1, linesMax)];
  const order = orderOf(access);
  const result = reply?.text ?? 'no reply';
  const hasChangedRows = reply !== undefined && !reply.errorCode && !reply.isEmpty && isWrite(access);
  const commits = hasChangedRows && transaction === undefined;
  const isOverlapped = shown.some(
    (other) => other.session !== session && orderOf(other) > order && isBefore(startOf(other), reply?.sent),
  );
  const commitsLate = isOverlapped && reply !== undefined && (commits || endsTransaction(access));
  if (!wait && !commitsLate) return [{ access, order, cells: [...cells, `→ ${result}`] }];
  const suffix = commits ? ', committed' : '';
  return [
    { access, order, cells: [...cells, wait ? '… waits for a lock' : '… not committed yet'] },
    // A result that never came is shown last.
    { access, order: reply?.sent.order ?? Infinity, cells: [cut(`→ ${result}`, width - 2 - suffix.length) + suffix] },
  ];
}

/** The remarks above a statement: who sent it, unless its column's title says so, and whether it was interrupted. */
function notesOf(
  access: Access,
  run: TrialRun,
  layout: Layout,
  [faultedAccess, secondAccess]: Faulted,
): readonly string[] {
  const { kind, node } = access.work;
  const notes: string[] = [];
  const isInTitle = layout.columns.some(({ work }) => work === access.work);
  const nestedName = isInTitle ? undefined : nestedNameOf(access.work);
  if (isBackground(access, run)) notes.push(`${kind === 'job' ? 'a job' : 'background work'} on ${node}`);
  else if (nestedName !== undefined) notes.push(nestedName);
  if (access === faultedAccess) notes.push(interruptionNote(run.trial, 'this'));
  if (access === secondAccess) notes.push(secondNote(run, 'this'));
  return notes;
}

interface SideBySide {
  readonly shown: readonly Access[];
  readonly lines: readonly string[];
  /** The same statements in the form that the artifact stores, with the sentences that are printed above them. */
  readonly stored: StatementTable & { readonly notes: readonly string[] };
}

/** Shows a trial's statements in one column for each operation. */
export function sideBySide(wrong: Case, all: readonly Access[]): SideBySide {
  const { run, tables } = wrong;
  const { spans, trial } = run;
  const ofTrial = all.filter(({ sent }) => sent.atUs >= run.startMs * 1000);
  const accesses = withoutPollers(wrong, ofTrial);
  const faultedAccess = interruptedAccess(run, accesses);
  const faulted = [faultedAccess, run.secondHeld && accessIn(run.secondHeld, accesses)] as const;
  const layout = layoutOf(run, tables, accesses);
  const columns = layout.columns.map((column) => column.accesses);
  const columnOf = (access: Access): number => columns.findIndex((own) => own.includes(access));
  const shown = select(wrong, columns, faulted);
  if (shown.length === 0) return { shown, lines: [], stored: { ...storedTable([], []), notes: [] } };

  const width = (COLUMN_WIDTH * 2) / spans.length;
  const row = (cells: readonly string[]): string =>
    cells
      .map((cell) => cut(cell, width - 1).padEnd(width))
      .join(' | ')
      .trimEnd();
  const titles = layout.columns.map(({ title }) => title);
  const placed = shown
    .toSorted((a, b) => orderOf(a) - orderOf(b) || a.offset - b.offset)
    .map((access) => ({ access, column: columnOf(access), notes: notesOf(access, run, layout, faulted) }));
  const lines = placed
    .flatMap(({ access, notes }) => entriesOf(access, shown, notes, width))
    .sort((a, b) => a.order - b.order)
    .flatMap(({ access, cells }) =>
      cells.map((cell) => row(spans.map((_, column) => (column === columnOf(access) ? cell : '')))),
    );
  const hiddenCount = accesses.length - shown.length;
  // An interrupted request to another server has no statement, so a sentence above the table names it.
  const elsewhere =
    run.interrupted && !faultedAccess
      ? [interruptionNote(trial, subjectOf(run.interrupted, trial.interruption?.place.subject))]
      : [];
  const secondElsewhere = run.secondHeld && !faulted[1] ? [`then ${secondNote(run, subjectOf(run.secondHeld))}`] : [];
  const sentences = [...layout.notes, ...elsewhere, ...secondElsewhere];
  return {
    shown,
    lines: [
      ...sentences,
      row(titles),
      ...lines,
      ...(hiddenCount > 0 ? [`(${hiddenCount} more not shown: reads, repeats and writes without a conflict)`] : []),
    ],
    stored: { ...storedTable(titles, placed), notes: sentences },
  };
}
