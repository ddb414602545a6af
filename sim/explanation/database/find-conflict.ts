import type { StepAddress } from '../../../runtime/actor/envelope.js';
import type { Violation } from '../../properties/property.js';
import type { ProcessSteps } from '../process/process-steps.js';
import { sequencesOf, statementsOf, type Sequence } from './sequences.js';
import { describeOutcome, describeWait, isIdempotent, type Statement } from './statement.js';

/** Two transactions, or other sequences of statements, that got in each other's way. */
export interface Conflict {
  readonly summary: string;
  /** The headings of the two columns. */
  readonly titles: readonly string[];
  /** In the order in which the servers saw them. */
  readonly rows: readonly ConflictRow[];
  /** The steps in which the application issued the statements that conflict. */
  readonly keySteps: readonly StepAddress[];
}

export interface ConflictRow {
  readonly column: number;
  readonly atUs: number;
  /** The application's step, if it took part. */
  readonly step: StepAddress;
  readonly lines: { readonly kind: 'origin' | 'statement' | 'wait' | 'result' | 'error'; readonly text: string }[];
}

/** Only the last statements before the violation are compared, because the search is quadratic. */
const STATEMENTS_MAX = 1500;
/** How many later statements of a sequence can depend on a read. */
const REACH = 6;
const SHOWN_BEFORE = 2;
const SHOWN_AFTER = 3;

interface Timed extends Statement {
  readonly sequence: Sequence;
  readonly index: number;
  readonly startUs: number;
  readonly endUs: number;
  /** The statement that ended its transaction. Outside a transaction, that is the statement itself. */
  readonly ending: Statement | undefined;
  readonly mayHaveCommitted: boolean;
  /** When its transaction ended, or else when it arrived. */
  readonly commitUs: number;
}

/** `other` got in the way of the statements from `first` to `last`. */
interface Candidate {
  readonly first: Timed;
  readonly last: Timed;
  readonly other: Timed;
  readonly score: number;
  readonly summary: (own: string, other: string) => string;
}

type Clock = (step: StepAddress | undefined) => number;

/** Finds the conflict that is most likely to have caused a violation. */
export function findConflict(
  steps: ProcessSteps,
  { kind, atMs, message, propertyError }: Violation,
): Conflict | undefined {
  if (propertyError !== undefined) return undefined;
  const untilUs = Math.round(atMs * 1000);
  const timeOf: Clock = (step) => steps.get(step ?? '')?.atUs ?? Infinity;
  const past = [...steps.values()].filter(({ atUs }) => atUs <= untilUs).flatMap(statementsOf);
  const sequences = sequencesOf(steps, past.slice(-STATEMENTS_MAX)).map((sequence) => timed(sequence, timeOf));
  const all = sequences
    .flat()
    .filter(({ startUs }) => startUs <= untilUs)
    .sort((a, b) => a.startUs - b.startUs);
  const words = new Set(message.match(/[\w@-]+(?:[.:][\w@-]+)*/g));
  const mentions = ({ values }: Timed): number => Number(values.some((value) => words.has(value)));
  let best: Candidate | undefined;
  for (const sequence of sequences) {
    for (const first of sequence) {
      const later = sequence
        .slice(first.index + 1, first.index + 1 + REACH)
        .filter(({ startUs }) => startUs <= untilUs);
      const repeated = repetition(first, all);
      for (const [rank, other] of all.entries()) {
        if (other.sequence === first.sequence) continue;
        const found =
          repeated?.other === other
            ? repeated
            : (lockWait(first, other, kind === 'eventually') ?? interleaving(first, later, other));
        if (found === undefined) continue;
        const isSameRow = first.values.some((value) => other.values.includes(value));
        // Time breaks ties in favour of the conflict that is nearest to the violation.
        const score = found.score + 2 * Number(isSameRow) + mentions(other) + rank / all.length;
        if (score > (best?.score ?? 0)) best = { ...found, score };
      }
    }
  }
  return best && conflictOf(best, timeOf);
}

function timed(sequence: Sequence, timeOf: Clock): readonly Timed[] {
  const { statements } = sequence;
  return statements.map((statement, index) => {
    const ending = statements.find(
      (next, at) => at >= index && next.session === statement.session && !leavesOpen(next),
    );
    const { arrivedAt, reply } = ending ?? {};
    return {
      ...statement,
      sequence,
      index,
      ending,
      mayHaveCommitted: arrivedAt !== undefined && reply?.isError !== true && reply?.text !== 'ROLLBACK',
      startUs: timeOf(statement.arrivedAt),
      endUs: timeOf(statement.reply?.sentAt),
      commitUs: timeOf(reply?.sentAt ?? arrivedAt ?? statement.arrivedAt),
    };
  });
}

/** The server reports the end of a transaction in its reply, which a COMMIT may never get. */
function leavesOpen({ isInTransaction, text }: Statement): boolean {
  return isInTransaction && !/^commit/i.test(text);
}

function sharedResource(a: Statement, b: Statement): string | undefined {
  return a.server === b.server ? a.resources.find((resource) => b.resources.includes(resource)) : undefined;
}

/** A write is repeated by a client that did not learn its outcome, or by a retry of work that had succeeded. */
function repetition(first: Timed, all: readonly Timed[]): Candidate | undefined {
  const { isWrite, mayHaveCommitted, ending, text, server, startUs } = first;
  if (!isWrite || isIdempotent(first) || !mayHaveCommitted) return undefined;
  const twins = all.filter(
    (one) => one !== first && one.text === text && one.server === server && one.mayHaveCommitted,
  );
  if (ending?.reply?.receivedAt !== undefined) {
    const summary = (): string => 'Possible duplicate: A and B made the same write.';
    return twins[0] && { first, last: first, other: twins[0], score: 1 / twins.length, summary };
  }
  // A delayed write can arrive after its retry.
  const other = twins.find((twin) => twin.startUs > startUs) ?? twins.at(-1);
  const summary = (a: string, b: string): string =>
    `Possible duplicate: ${a} did not learn whether its write was committed, and ${b} made the same write.`;
  return other && { first, last: first, other, score: 2 + 1 / twins.length, summary };
}

/** Waiting is normal. It counts only if it ends in an error, or never ends in a run that is stuck. */
function lockWait(first: Timed, other: Timed, isStuck: boolean): Candidate | undefined {
  if (!(first.reply?.isError ?? isStuck)) return undefined;
  if (first.wait === undefined || first.server !== other.server) return undefined;
  if (other.startUs > first.endUs || (other.ending?.reply !== undefined && other.commitUs < first.startUs))
    return undefined;
  const { holder } = first.wait;
  const isRelated = sharedResource(first, other) !== undefined || first.text === other.text;
  const isMutual = other.wait?.holder === first.session && first.reply?.isError === true;
  if (!isMutual && !(holder === undefined ? isRelated && other.endUs <= first.startUs : holder === other.session))
    return undefined;
  const summary = (a: string, b: string): string =>
    isMutual
      ? `Deadlock: ${a} failed while it waited for a lock, and ${b} was waiting for ${a}.`
      : `${a} waited for a lock${holder === undefined ? ` while ${b} was open` : ` that ${b} held`}.`;
  const score = isMutual ? 10 : 4;
  return { first, last: first, other, score, summary };
}

/** Another sequence changes something that `first` has used, before the work that relies on it is committed. */
function interleaving(first: Timed, later: readonly Timed[], other: Timed): Candidate | undefined {
  if (!other.isWrite || !other.mayHaveCommitted || !first.mayHaveCommitted || other.commitUs < first.startUs)
    return undefined;
  const resource = sharedResource(first, other);
  if (resource === undefined) return undefined;
  const exposed = later.filter(({ commitUs, resources }) => resources.length > 0 && other.startUs <= commitUs);
  const isConcurrent = first.isWrite && other.startUs <= first.commitUs;
  const last = exposed.find(({ isWrite }) => isWrite) ?? exposed[0] ?? (isConcurrent ? first : undefined);
  if (last === undefined) return undefined;
  const isSame = ({ text, reply }: Statement): boolean => text === first.text && reply?.text === first.reply?.text;
  const isRead = !first.isWrite;
  const isSameRead =
    isRead && other.sequence.statements.slice(Math.max(0, other.index - REACH), other.index).some(isSame);
  const isFirstWrite = last === later.find(({ isWrite }) => isWrite);
  const summary = (a: string, b: string): string =>
    isSameRead && last.isWrite
      ? `Possible race: A and B read the same result from ${resource}, and then both wrote.`
      : `Possible race: ${a} ${isRead ? 'read' : 'wrote to'} ${resource}, and ${b} wrote to it before ${a} had finished.`;
  return { first, last, other, score: 1 + Number(isRead) + Number(isFirstWrite) + 4 * Number(isSameRead), summary };
}

function conflictOf({ first, last, other, summary }: Candidate, timeOf: Clock): Conflict {
  const [own, others] = [columnOf(first, last), columnOf(other, other)];
  const isOwnFirst = timeOf(own.shown[0]!.arrivedAt) <= timeOf(others.shown[0]!.arrivedAt);
  const columns = isOwnFirst ? [own, others] : [others, own];
  const events = columns.flatMap(({ shown }, column) =>
    shown.flatMap((one) => rowsOf(one, column, columns[1 - column]!.shown, timeOf)),
  );
  const rows: ConflictRow[] = [];
  // The failure of a deadlock's victim lets the other transaction continue in the same step.
  const isResult = ({ lines }: ConflictRow): number => Number(lines[0]!.kind === 'result');
  for (const row of events.sort((a, b) => a.atUs - b.atUs || isResult(a) - isResult(b))) {
    const previous = rows.at(-1);
    const isItsResult = row.lines[0]!.kind !== 'origin' && previous?.lines.at(-1)!.kind === 'statement';
    if (isItsResult && previous.column === row.column) previous.lines.push(...row.lines);
    else rows.push(row);
  }
  return {
    summary: isOwnFirst ? summary('A', 'B') : summary('B', 'A'),
    titles: columns.map(({ title }, column) => `${'AB'[column]}: ${title}`),
    rows,
    keySteps: [first, last, other, ...others.shown.filter(({ text }) => text === first.text)].map(
      ({ caller, sentAt }) => caller?.step ?? sentAt,
    ),
  };
}

function columnOf(first: Timed, last: Timed): { title: string; shown: readonly Statement[] } {
  const { node, request, statements } = first.sequence;
  // A single statement is probably a write, and the read that led to it can be further back.
  const before = Math.max(SHOWN_BEFORE, REACH - (last.index - first.index));
  const commits = statements.flatMap((one, at) =>
    statements[at - 1]?.session === one.session && statements[at - 1]!.isInTransaction && !leavesOpen(one) ? at : [],
  );
  const start = Math.max(first.index - before, (commits.findLast((at) => at < first.index) ?? -1) + 1);
  const end = Math.min(last.index + SHOWN_AFTER, commits.find((at) => at >= last.index) ?? Infinity);
  const shown = statements.slice(start, end + 1);
  const part = ` (statements ${start + 1} to ${start + shown.length} of ${statements.length})`;
  const title = `${node}${request === undefined ? '' : `, ${request}`}${shown.length < statements.length ? part : ''}`;
  return { title, shown };
}

function rowsOf(
  statement: Statement,
  column: number,
  opposite: readonly Statement[],
  timeOf: Clock,
): readonly ConflictRow[] {
  const { caller, session, text, sentAt, arrivedAt = sentAt, wait, reply } = statement;
  const lines: ConflictRow['lines'] = [
    {
      kind: 'origin',
      text: `${caller === undefined ? '' : `${caller.place}, `}session ${session}${opposite.some(({ server }) => server !== statement.server) ? ` on ${statement.server}` : ''}`,
    },
    { kind: 'statement', text },
  ];
  if (wait !== undefined) lines.push({ kind: 'wait', text: describeWait(wait) });
  const ttlMs = expiredAfterMs(statement, opposite, timeOf);
  if (ttlMs !== undefined)
    lines.push({ kind: 'wait', text: `${'BA'[column]}'s ${statement.resources[0]} had expired after ${ttlMs} ms` });
  const kind = reply?.isError === false ? 'result' : 'error';
  const repliedAt = reply?.sentAt ?? arrivedAt;
  return [
    { column, atUs: timeOf(arrivedAt), step: caller?.step ?? sentAt, lines },
    {
      column,
      atUs: timeOf(repliedAt),
      step: reply?.receivedAt ?? repliedAt,
      lines: [{ kind, text: describeOutcome(statement) }],
    },
  ];
}

/** If a command takes a Redis lock whose lifetime had run out for the other side, returns that lifetime. */
function expiredAfterMs(statement: Statement, opposite: readonly Statement[], timeOf: Clock): number | undefined {
  if (!statement.isWrite || !/^SET .* NX\b/i.test(statement.text) || statement.reply === undefined) return undefined;
  const nowUs = timeOf(statement.arrivedAt);
  const last = opposite.findLast(
    (one) => one.isWrite && sharedResource(one, statement) !== undefined && timeOf(one.arrivedAt) < nowUs,
  );
  const [, unit, count] = /^SET .* ([EP])X (\d+)/.exec(last?.text.toUpperCase() ?? '') ?? [];
  const ttlMs = Number(count) * (unit === 'E' ? 1000 : 1);
  return timeOf(last?.arrivedAt) + ttlMs * 1000 <= nowUs ? ttlMs : undefined;
}
