import { clearInterval, hasFakeTimers, setInterval } from '../../runtime/node/real-time.js';
import type { Log } from '../log/log.js';
import type { NodePart } from '../lifecycle/node-part.js';
import type { WriteRefused } from '../../protocols/recipes/client/refusals.js';
import { LogSampler } from '../log/log-sampler.js';

const CHECK_EVERY_MS = 1000;

/** Warns once if a test has installed fake timers, because advancing them does not make a delayed run start. */
export function fakeTimersPart(log: Log): NodePart {
  let checks: NodeJS.Timeout | undefined;
  const check = (): void => {
    if (!hasFakeTimers()) return;
    clearInterval(checks);
    log('warn', 'fake-timers-ignored', {
      reason:
        'the scheduler runs in real time, so advancing fake timers does not start delayed runs, retries or schedules',
      remedy: 'use TestScheduler from orrery/testing, which has a virtual clock',
    });
  };
  return {
    started: () => void (checks = setInterval(check, CHECK_EVERY_MS).unref()),
    close: async () => clearInterval(checks),
  };
}

const LINES_PER_ACTOR_IN_10_S = 2;
const REMEDY = 'raise the limit that the reason names, or cancel the run or replace the schedule that the key names';

/** Logs writes that the store rejects. Actors retry them silently, so nothing else would show why work is stuck. */
export function refusedWritesPart(log: Log): NodePart {
  const sampler = new LogSampler(LINES_PER_ACTOR_IN_10_S, (actor, count) =>
    log('error', 'more-writes-refused', { actor, count }),
  );
  return {
    observedTypes: ['write-refused'],
    observed({ actor, observation }) {
      if (observation.type !== 'write-refused') return;
      const { key, detail } = observation as WriteRefused;
      if (sampler.passes(actor)) log('error', 'write-refused', { actor, key, reason: detail, remedy: REMEDY });
    },
    close: async () => sampler.flush(),
  };
}
