import { expect, test } from 'vitest';
import { createCalendar } from '../../../runtime/node/calendar.js';
import type { Calendar } from '../../../runtime/ports.js';
import { taskOf, withClockAhead } from '../../single-node.fixture.js';
import { KEYS } from '../../store/keys.js';
import type { Tick } from '../../model/run/records.js';
import { WholeNode } from '../../whole-node.fixture.js';

class NodeWithCalendar extends WholeNode {
  protected override calendar(): Calendar {
    return createCalendar();
  }
  workMs(ms: number): void {
    for (let passedMs = 0; passedMs < ms; passedMs += 100) {
      this.passMs(100, 50);
      for (const { workId } of this.node.works.splice(0)) this.node.node.workDone(workId, { ok: true, value: null });
    }
  }
}

test.each(['replace', 'cancel-running', 'skip'] as const)(
  'with overlap %s, a schedule continues after a clock was ahead by less than its period',
  (overlap) => {
    let aheadMs = 0;
    const node = new NodeWithCalendar({ slots: 1 }, (actor) =>
      actor.name === 'clock' ? withClockAhead(actor, () => aheadMs) : actor,
    );
    const everyMinute = { kind: 'cron', expression: '0 * * * * *', timeZone: 'UTC' } as const;
    const task = taskOf('a', { ...everyMinute, misfire: 'skip', misfireGraceMs: 10_000, overlap });
    node.request({ type: 'submit', submissionId: '1', task });
    // While this task holds the only slot, the run of the early tick cannot start.
    node.request({ type: 'submit', submissionId: '2', task: { ...taskOf('blocker'), timeoutMs: 60_000 } });
    aheadMs = 40_000;
    node.passMs(5_000, 50);
    aheadMs = 0;
    node.passMs(5_000, 50);
    node.workMs(170_000);
    const ticksMs = node.read(KEYS.ticks).map(({ value }) => (value as Tick).nominalMs);
    expect(ticksMs).toEqual([60_000, 60_000, 120_000, 180_000]);
  },
);
