import { expect, test } from 'vitest';
import { createCalendar } from '../../../runtime/node/calendar.js';
import type { Calendar } from '../../../runtime/ports.js';
import { taskOf, withClockAhead } from '../../single-node.fixture.js';
import { KEYS } from '../../store/keys.js';
import { runIn } from '../../store/stored-run.js';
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

test.each([
  { overlap: 'allow', misfire: 'run-all' },
  { overlap: 'skip', misfire: 'run-all' },
  { overlap: 'skip', misfire: 'skip' },
  { overlap: 'replace', misfire: 'run-once' },
] as const)('with %o, every tick runs once after a clock was ahead', (policies) => {
  let aheadMs = 0;
  const node = new NodeWithCalendar({}, (actor) =>
    actor.name === 'clock' ? withClockAhead(actor, () => aheadMs) : actor,
  );
  const timetable = { kind: 'cron', expression: '*/5 * * * * *', timeZone: 'UTC', misfireGraceMs: 2_000 } as const;
  node.request({ type: 'submit', submissionId: '1', task: taskOf('a', { ...timetable, ...policies }) });
  aheadMs = 40_000;
  node.workMs(10_000);
  aheadMs = 0;
  node.workMs(66_000);
  const runs = node.read(KEYS.doneRuns).map((entry) => runIn(entry)!.value);
  const ranMs = runs.filter(({ state }) => state === 'SUCCEEDED').map(({ nominalMs }) => nominalMs);
  const expected = Array.from({ length: 11 }, (_, index) => 40_000 + 5_000 * index);
  expect(ranMs.filter((ms) => ms >= 40_000).sort((left, right) => left - right)).toEqual(expected);
});
