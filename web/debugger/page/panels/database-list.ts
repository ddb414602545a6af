import type { Conflict } from '../../../../sim/explanation/database/find-conflict.js';
import { statementsOf } from '../../../../sim/explanation/database/sequences.js';
import { describeOutcome, describeWait, type Statement } from '../../../../sim/explanation/database/statement.js';
import type { ShownRun } from '../../timeline/shown-run.js';
import { findStep } from '../../timeline/timeline.js';
import { box, element, inBatches, span, type Child } from '../elements.js';
import { timeText } from '../format.js';
import type { Session } from '../session.js';

const LINE_CLASSES = { origin: 'note', statement: '', wait: 'bad', result: 'story', error: 'bad' };

export function statementsIn({ steps = {} }: ShownRun): readonly Statement[] {
  return Object.values(steps).flatMap(({ process }) => (process === undefined ? [] : statementsOf(process)));
}

/** Shows two conflicting transactions side by side, and then the statements of each database session. */
export function databaseList(session: Session): readonly Child[] {
  const { conflict } = session.active;
  const groups = new Map<string, Statement[]>();
  for (const statement of statementsIn(session.active)) {
    const name = `Session ${statement.session} on ${statement.server}`;
    if (!groups.has(name)) groups.set(name, []);
    groups.get(name)!.push(statement);
  }
  const sections = [...groups].map(([name, statements]) =>
    element(
      'section',
      { ariaLabel: name },
      element('h3', {}, name),
      ...inBatches(statements, (statement) => statementEntry(session, statement)),
    ),
  );
  return [conflict && conflictTable(session, conflict), ...sections];
}

function conflictTable(session: Session, { summary, titles, rows }: Conflict): HTMLElement {
  const cells = rows.flatMap(({ column, atUs, step, lines }) => {
    const spans = lines.map(({ kind, text }) => span(LINE_CLASSES[kind], text));
    const cell = entry(session, step, element('code', { className: 'lines' }, ...spans));
    return [span('when', timeText(session.data, atUs)), ...(column === 0 ? [cell, span('')] : [span(''), cell])];
  });
  return element(
    'section',
    { ariaLabel: 'Conflict' },
    box('headline', summary),
    box('conflict', ...['', ...titles].map((title) => element('b', {}, title)), ...cells),
  );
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
    span('lines when', span('', timeText(session.data, atUs)), caller?.place.replace(/.*[\\/]/, '')),
  );
}

function entry(session: Session, step: string, ...children: readonly Child[]): HTMLElement {
  const onclick = (): void => session.select(findStep(session.active.timeline, step));
  return element('button', { className: 'entry', onclick }, ...children);
}
