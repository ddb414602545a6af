import { expect, test } from 'vitest';
import { verdictOn } from '../../planted/made-up-run.fixture.js';
import { changed, RUNNING, setup, type Observed } from '../observations.fixture.js';
import { withRealWorkProperties } from '../workers/real-work.js';
import { withDurableProperties } from './properties.js';

const properties = withDurableProperties(withRealWorkProperties({}, true));
const EXEMPTION = 'failed after returning';
const REQUESTS = setup.workload.map(({ message }) => message);
const REPORTED: Observed = ['n1', 30, 'signals-unread', { executionId: 'e', names: ['paid'] }];

/** An attempt returns, and its run then gets `state`. */
function returned({ isDurable = true, state = 'FAILED' } = {}): Observed[] {
  const attempt = { executionId: 'e', attempt: 1, token: 2 };
  const input = { ...attempt, fencingToken: 2, taskId: 'every-second', ...(isDurable && { durable: { scope: 'e' } }) };
  return [
    changed(RUNNING),
    ['n1', 0, 'work-started', { workId: 2, nodeMs: 0, input }],
    ['n1', 1, 'script-started', { ...attempt, scope: 'e' }],
    ['n1', 2, 'script-loaded', { ...attempt, records: [], signals: [] }],
    ['n1', 10, 'work-finished', { workId: 2, nodeMs: 10, result: { ok: true } }],
    ['n1', 20, 'attempt-reported', { ...attempt, state, outcome: 'failed' }],
    changed({ ...RUNNING, state, outcome: 'failed', revision: 3 }, 'n1', 20),
  ];
}

test.each(['outcomes-match-work', 'retries-follow-policy', 'compensations-are-complete'])(
  '%s counts a durable run that fails for an unread signal',
  (name) => {
    const verdict = verdictOn(properties, name, { seen: [...returned(), REPORTED], requests: REQUESTS });
    expect(verdict).toMatchObject({ violation: undefined, exemptions: { [EXEMPTION]: { checked: 0, excused: 1 } } });
  },
);

test.each([
  ['no signal was reported', 'compensations-are-complete', returned(), 'without an unread signal'],
  ['the run is not durable', 'outcomes-match-work', [...returned({ isDurable: false }), REPORTED], 'does not match'],
  ['the run starts again', 'outcomes-match-work', [...returned({ state: 'PENDING' }), REPORTED], 'does not match'],
])('a failure after returning is not excused if %s', (_why, name, seen, violation) => {
  expect(verdictOn(properties, name, { seen }).violation).toContain(violation);
});
