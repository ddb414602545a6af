import type { Cause } from '../../../../sim/races/access/cause.js';
import { foldedText } from '../../../../sim/explanation/format/cause-text.js';
import { describeOutcome, describeWait, type Statement } from '../../../../sim/explanation/database/statement.js';
import type { ShownRun } from '../../timeline/shown-run.js';
import { findStep } from '../../timeline/timeline.js';
import { box, button, element, inBatches, span, type Child } from '../elements.js';
import { timeText } from '../format.js';
import type { Session } from '../session.js';
import { groupBy } from '../../../../runtime/collections/lists.js';

const LINE_CLASSES = { origin: 'note', statement: '', wait: 'bad', result: 'story', error: 'bad' };

export function statementsIn({ steps = {} }: ShownRun): readonly Statement[] {
  return Object.values(steps).flatMap(({ process }) => process?.sent.flatMap(({ statement }) => statement ?? []) ?? []);
}

/** Shows the cause, with its requests side by side, and then the statements of each database session. */
export function databaseList(session: Session): readonly Child[] {
  const { cause } = session.active;
  const groups = groupBy(statementsIn(session.active), (one) => `Session ${one.session} on ${one.server}`);
  const sections = [...groups].map(([name, statements]) =>
    element(
      'section',
      { ariaLabel: name },
      element('h3', {}, name),
      ...inBatches(statements, (statement) => statementEntry(session, statement)),
    ),
  );
  return [cause && causeSection(session, cause), ...sections];
}

/** Starts with only the key statements, which need the room, unless a column would then be missing. */
export function causeSection(session: Session, { summary, notes, titles, rows }: Cause): HTMLElement {
  const keys = rows.filter(({ isKey }) => isKey).map((row) => ({ ...row, folded: 0 }));
  const isFolded = keys.length < rows.length && rows.every(({ column }) => keys.some((key) => key.column === column));
  const table = causeTable(session, titles, isFolded ? keys : rows);
  const unfold = (): void => {
    table.replaceWith(causeTable(session, titles, rows));
    more.remove();
  };
  const more = box('actions', button('Show the related statements', unfold, { className: 'link' }));
  return element(
    'section',
    { ariaLabel: 'Cause' },
    box('headline', summary),
    ...notes.map((note) => box('fact', note)),
    isFolded && more,
    rows.length > 0 && table,
  );
}

function causeTable(session: Session, titles: readonly string[], rows: Cause['rows']): HTMLElement {
  const hasOthers = rows.some(({ isKey }) => !isKey);
  const cells = rows.flatMap(({ column, atUs, step, lines, isKey, folded }) => {
    const spans = lines.map(({ kind, text }) => span(LINE_CLASSES[kind], text));
    const cell = entry(session, step, element('code', { className: 'lines' }, ...spans));
    cell.classList.toggle('marked', isKey && hasOthers);
    return [
      ...(folded === 0 ? [] : [span('note folded', foldedText(folded))]),
      span('when', timeText(session.data, atUs)),
      ...titles.map((_, index) => (index === column ? cell : span(''))),
    ];
  });
  const table = box(
    'conflict',
    element('b', { title: 'When the server ran the statement' }, 'Ran at'),
    ...titles.map((title) => element('b', { className: 'title' }, title)),
    ...cells,
  );
  table.style.gridTemplateColumns = `max-content repeat(${titles.length}, minmax(0, 1fr))`;
  return table;
}

function statementEntry(session: Session, statement: Statement): HTMLElement {
  const { text, wait, reply, caller, sentAt } = statement;
  const { atUs } = session.active.steps![sentAt]!.process!;
  return entry(
    session,
    caller?.step ?? sentAt,
    element(
      'code',
      { className: 'lines' },
      span('', text),
      wait && span('bad', describeWait(wait)),
      span(reply?.isError === false ? 'story' : 'bad', describeOutcome(statement)),
    ),
    span('lines when', span('', `sent at ${timeText(session.data, atUs)}`), caller?.place.replace(/.*[\\/]/, '')),
  );
}

function entry(session: Session, step: string, ...children: readonly Child[]): HTMLElement {
  const onclick = (): void => session.select(findStep(session.active.timeline, step));
  return element('button', { className: 'entry', onclick }, ...children);
}
