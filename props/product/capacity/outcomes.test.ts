import { expect, test } from 'vitest';
import { verdictOn } from '../../planted/made-up-run.fixture.js';
import type { Observed } from '../../scheduler/observations.fixture.js';
import { onlyOversizedRunsFail } from './scenario.js';

const NOT_KEPT = 'ResultNotKept: results~results-0 succeeded, but its result was not kept:';
const key = 'results-0';
const DROPPED = { writer: 'results', key, outcome: `${NOT_KEPT} the store needed the space` };

// The handler returns at 9,000 ms, and the request for its result reaches the member at `askedMs`.
test.each<[string, boolean, { askedMs: number; restarted?: string; ended?: object }]>([
  ['asked after the run had finished', true, { askedMs: 9_010 }],
  ['asked just before the run finished', false, { askedMs: 8_990 }],
  ['had to reconnect', true, { askedMs: 5_000, restarted: 'n1' }],
  ['was already waiting', false, { askedMs: 8_500 }],
  ['waited only after the restart', false, { askedMs: 8_500, restarted: 'n1' }],
  ['waited while only the worker restarted', false, { askedMs: 5_000, restarted: 'worker' }],
  ['expected a small result', false, { askedMs: 9_010, ended: { writer: 'steps' } }],
  ['was given another reason', false, { askedMs: 9_010, ended: { outcome: `${NOT_KEPT} it is too large` } }],
])('a result is lost for a caller that %s', (_title, isExcused, { askedMs, restarted, ended }) => {
  const seen: Observed[] = [
    ['n1', askedMs, 'result-requested', { key }],
    ['n1', 9_000, 'result-returned', { key }],
    ['user', 10_000, 'run-ended', { ...DROPPED, ...ended }],
  ];
  if (restarted !== undefined) seen.push([restarted, 8_000, 'host-started', {}]);
  seen.sort((a, b) => a[1] - b[1]);
  const { violation, exemptions = {} } = verdictOn({ always: { ends: onlyOversizedRunsFail } }, 'ends', { seen });
  expect(violation === undefined).toBe(isExcused);
  expect(Object.values(exemptions).reduce((sum, { excused }) => sum + excused, 0)).toBe(Number(isExcused));
});
