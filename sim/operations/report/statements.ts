import type { Access } from '../../access/access.js';
import { conflicts, isWrite } from '../../access/conflicts.js';
import { cut } from '../../explanation/format/short-value.js';
import type { Trial, TrialRun } from '../trials/trial.js';

const COLUMN_WIDTH = 62;
const STATEMENTS_MAX = 10;
const NOTES = { hold: 'was delayed', reset: 'was lost', crash: 'was sent, and the server crashed' };

/** The application's line, without most of its folders. */
export function lineOf(access: Access | undefined): string | undefined {
  return access?.caller?.place.split('/').slice(-2).join('/');
}

function noteOf({ interruption }: Trial, subject: string): string {
  if ('meeting' in interruption!) return `both writes began before a commit`;
  return `${interruption!.place.isReply ? 'the reply to ' : ''}${subject} ${NOTES[interruption!.kind]}`;
}

function isIdlePoll({ work, reply }: Access): boolean {
  return work.kind === 'background' && reply?.isEmpty === true;
}

function wrapped(text: string, width: number, lines: number): readonly string[] {
  if (lines === 1 || text.length <= width) return [text];
  const end = text.lastIndexOf(' ', width) + 1 || width;
  return [text.slice(0, end).trimEnd(), ...wrapped(text.slice(end), width, lines - 1)];
}

export function interruptedAccess({ interrupted, trial }: TrialRun, accesses: readonly Access[]): Access | undefined {
  const offsetOf = (access: Access): number | undefined =>
    (trial.interruption?.place.isReply ? access.reply : access)?.offset;
  return accesses.find(
    (access) => access.connection === interrupted?.connection && offsetOf(access)! >= interrupted.offset,
  );
}

/** Shows a trial's statements in one column for each operation. `tables` are the ones whose rows are wrong. */
export function sideBySide(
  run: TrialRun,
  all: readonly Access[],
  tables: ReadonlySet<string>,
): { readonly shown: readonly Access[]; readonly lines: readonly string[] } {
  const { spans, trial } = run;
  const orderOf = ({ wait, reply, started, sent }: Access): number => ((wait && reply?.sent) ?? started ?? sent).order;
  const accesses = all
    .filter(({ sent }) => sent.atUs >= spans[0]!.startMs * 1000)
    .sort((a, b) => orderOf(a) - orderOf(b));
  const firstWork = accesses.find(({ work }) => work.kind === 'request')?.work;
  const marked = interruptedAccess(run, accesses);
  const columnOf = ({ work }: Access): number =>
    Number(
      trial.startsTogether ? work.id !== firstWork?.id : work.started.atUs >= (spans[1]?.startMs ?? Infinity) * 1000,
    );
  const columns = spans.map((_, column) => accesses.filter((access) => columnOf(access) === column));
  const matters = (access: Access): boolean =>
    trial.interruption?.kind === 'hold' || trial.startsTogether
      ? columns[1 - columnOf(access)]!.some((other) => conflicts(access, other))
      : isWrite(access);
  const rankOf = (access: Access): number =>
    access === marked ? 0 : access.touches.some(({ name }) => tables.has(name)) ? 1 : 2;
  const candidates = accesses.filter((access) => access === marked || (!isIdlePoll(access) && matters(access)));

  const onTables = candidates.filter((access) => rankOf(access) < 2).length;
  // If not all fit, two reads and two writes of the wrong rows say more by themselves.
  const count =
    candidates.length > STATEMENTS_MAX && onTables >= 4 ? Math.min(onTables, STATEMENTS_MAX) : STATEMENTS_MAX;
  const shown = new Set(candidates.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, count));
  if (shown.size === 0) return { shown: [], lines: [] };

  const width = (COLUMN_WIDTH * 2) / spans.length;
  const row = (cells: readonly string[]): string =>
    cells
      .map((cell) => cut(cell, width - 1).padEnd(width))
      .join(' | ')
      .trimEnd();
  const titles = columns.map((own, column) => {
    const { work } = own.find((access) => access.work.kind === 'request') ?? {};
    const parts = [trial.startsTogether ? '' : trial.operations[column], work && `${work.label} on ${work.node}`];
    return parts.filter(Boolean).join(': ');
  });
  const lines = candidates.flatMap((access) => {
    if (!shown.has(access)) return [];
    const note = access === marked && noteOf(trial, 'this');
    const comment = [lineOf(access), note, access.wait && 'started earlier, waited for a lock']
      .filter(Boolean)
      .join(', ');
    const text = access.text
      .replace(/(?:"\w+"\.)?"(\w+)"(?!:)/g, '$1')
      .replace(/^(select) .{40,}? (from) /i, '$1 … $2 ');
    const cells = [
      comment && `-- ${comment}`,
      ...wrapped(text, width - 1, Math.floor((2 * STATEMENTS_MAX) / shown.size)),
      `→ ${access.reply?.text ?? 'no reply'}`,
    ];
    return cells
      .filter(Boolean)
      .map((cell) => row(spans.map((_, column) => (column === columnOf(access) ? cell : ''))));
  });
  const folded = accesses.length - shown.size;
  const other =
    run.interrupted && !marked ? [noteOf(trial, `the request to ${trial.interruption!.place.subject}`)] : [];
  return {
    shown: [...shown],
    lines: [...other, row(titles), ...lines, ...(folded > 0 ? [`(${folded} more not shown)`] : [])],
  };
}
