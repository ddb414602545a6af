import { createCalendar } from '../../runtime/node/calendar.js';
import type { Calendar } from '../../runtime/ports.js';
import { KEYS } from '../../scheduler/store/keys.js';
import type { Tick } from '../../scheduler/model/run/records.js';
import { WholeNode } from '../../scheduler/whole-node.fixture.js';

/** A complete node with a real calendar. The test decides when its attempts finish. */
export class PlanningNode extends WholeNode {
  /** The input of each attempt that `work` has completed. */
  readonly completed: unknown[] = [];

  protected override calendar(): Calendar {
    return createCalendar();
  }
  /** Advances time by `forMs`. Each attempt takes `takesMs`. */
  work(forMs: number, takesMs: number): void {
    const started = new Map<number, number>();
    for (let passedMs = 0; passedMs < forMs; passedMs += 50) {
      this.passMs(50, 25);
      for (const work of this.node.works.splice(0)) {
        const sinceMs = started.get(work.workId) ?? passedMs;
        started.set(work.workId, sinceMs);
        if (passedMs - sinceMs < takesMs) this.node.works.push(work);
        else {
          this.completed.push(work.input);
          this.node.node.workDone(work.workId, { ok: true, value: null });
        }
      }
    }
  }
  get ticks(): readonly Tick[] {
    return this.read(KEYS.ticks).map(({ value }) => value as Tick);
  }
}
