import { addressOf, NO_EVENT } from '../../timeline/timeline.js';
import { element, note, span, type Child } from '../elements.js';
import { causeSection, statementsIn } from './database-list.js';
import type { Session } from '../session.js';
import { timeText } from '../format.js';

/** Lists the events that led to the violation, numbered as in the chart. */
export function storyList(session: Session): readonly Child[] {
  const { story, remark, timeline, cause } = session.active;
  const entries = story.map(({ atUs, event, fault, isViolation, lines: [what, ...outcomes] }, index) =>
    element(
      'button',
      {
        className: `entry ${isViolation ? 'violation' : fault === undefined ? '' : 'injected'}`,
        ariaCurrent: String(event === session.event),
        onclick: () => (fault === undefined ? session.select(event) : session.pointAt(fault)),
      },
      span('badge', isViolation ? '!' : String(index + 1)),
      span('lines', span('', what), ...outcomes.map((line) => span('outcome', line))),
      span(
        'lines when',
        span('', timeText(session.data, atUs)),
        event !== NO_EVENT && span('', addressOf(timeline, event)),
      ),
    ),
  );
  return [
    // A run with statements has its cause in the Database tab.
    cause && statementsIn(session.active).length === 0 && causeSection(session, cause),
    story.length === 0 && note('Only failing runs have a story.'),
    remark !== '' && note(remark),
    ...entries,
  ];
}
