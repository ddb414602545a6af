import { expect, it } from 'vitest';
import type { Message } from '../../../runtime/schema/data.js';
import { createCalendar } from '../../../runtime/node/calendar.js';
import type { Calendar } from '../../../runtime/ports.js';
import { DEFAULT_SCHEDULER_OPTIONS } from '../../options.js';
import { MAIL, Member } from '../member.fixture.js';

const LATER = { ...MAIL, schedule: { kind: 'delay', delayMs: 600_000 } };
const FIRST_QUESTION = 10_000;

class WithoutDispatcher extends Member {
  constructor() {
    super(1, { assigns: false });
  }
  protected override calendar(): Calendar {
    return createCalendar();
  }
}

/** Returns a member that has received `times` concurrent copies of the same submission. */
function sent(times: number, member = new WithoutDispatcher()): Member {
  for (let n = FIRST_QUESTION; n < FIRST_QUESTION + times; n++) {
    const message = { type: 'submit', submissionId: 'a', task: LATER } as Message;
    member.node.tell('n1/scheduler', message, { correlation: n, sequence: n });
  }
  return member;
}

function answersOf({ node }: Member): readonly Message[] {
  return node.sent.filter(({ correlation }) => Math.abs(correlation) >= FIRST_QUESTION).map(({ message }) => message);
}

it.each([false, true])(
  'accepts all duplicates, and exactly one as new (the task had a schedule: %s)',
  (wasSchedule) => {
    const member = new WithoutDispatcher();
    if (wasSchedule) {
      const policies = { misfire: 'run-once', misfireGraceMs: 5_000, overlap: 'skip' };
      const task = { ...MAIL, schedule: { kind: 'cron', expression: '0 0 0 1 1 *', timeZone: 'UTC', ...policies } };
      const answer = member.ask('n1/scheduler', { type: 'submit', submissionId: 'yearly', task } as Message);
      expect(answer).toMatchObject({ type: 'accepted' });
      member.ask('n1/scheduler', { type: 'change-schedule', taskId: MAIL.id, change: 'remove' } as Message);
    }
    sent(3, member).passMs(50);
    expect(answersOf(member)).toMatchObject(
      [false, true, true].map((isDuplicate) => ({ type: 'accepted', isDuplicate })),
    );
  },
);

it('reports a failed write to all duplicates, and the next request starts a new write', () => {
  const member = sent(2);
  // The disk does not sync during this time.
  for (let ms = 0; ms < 2 * DEFAULT_SCHEDULER_OPTIONS.store.giveUpMs; ms += 100) member.node.advance(100_000);
  member.passMs(3_000, 10);
  const failure = { type: 'scheduler-failed', mayHaveHappened: true };
  expect(answersOf(member)).toMatchObject([failure, failure]);
  expect(member.submit('a')).toMatchObject({ type: 'accepted' });
});
