import { expect, test } from 'vitest';
import { whyRefused } from '../../../scheduler/retries/index.js';
import { effectsHappenOnce } from './effects.js';
import { called, violationsOf } from './history.fixture.js';
import { rejectionsAreJustified } from './refusals.js';

const step = { kind: 'step' };
const race = { kind: 'race', branches: [{ kind: 'sleep' }, step] };
const wait = (signal) => ({ kind: 'wait', signal });
const child = { kind: 'call', child: { statements: [step, race, step] } };
const statements = [step, wait('comment'), race, step, wait('approve'), { kind: 'loop' }, { kind: 'misuse' }];

const LOST = { 'value-seen': [{ path: 'j0/2', value: '0' }] };
const WON = { 'value-seen': [{ path: 'j0/2', value: '1' }] };
const WON_AND_COMPENSATED = { ...WON, 'work-started': [{ path: 'j0/6!', key: 'undo' }] };
const LOST_IN_CHILD = { 'value-seen': [{ path: 'j0/0/1', value: '0' }] };

const violations = (check, seen, body = statements) => violationsOf(check, seen, {}, { statements: body });
const retry = (refusal = '') => ({ called: [called('retry', refusal, refusal && 'rejected')] });
const effects = (path, count) => ({ effect: Array.from({ length: count }, (_, key) => ({ path, key })) });

function refusal(names, obstacle = 'effect') {
  const steps = names.map((name) => ({ path: name.split(' > '), obstacle }));
  return retry(`TaskRejected: a~j0: ${whyRefused(steps, {} as never)}`);
}

test.each([
  ['a loser, once per retry', 0, { ...LOST, ...retry(), ...effects('j0/2.1', 2) }],
  ['a winner, after a compensation', 0, { ...WON_AND_COMPENSATED, ...retry(), ...effects('j0/2.1', 2) }],
  ['a winner, without a compensation', 1, { ...WON, ...retry(), ...effects('j0/2.1', 2) }],
  ['a loser, twice per retry', 1, { ...LOST, ...retry(), ...effects('j0/2.1', 3) }],
  ['a loser, without a retry', 1, { ...LOST, ...effects('j0/2.1', 2) }],
  ['a step after the race', 1, { ...LOST, ...retry(), ...effects('j0/3', 2) }],
])('repeating the effect of %s has %i violations', (_title, count, seen) => {
  expect(violations(effectsHappenOnce, seen)).toHaveLength(count);
});

test.each([
  ['calls after a loser', 0, { ...LOST, ...refusal(['j0/3', 'item', 'nested']) }],
  ['a signal after a loser', 0, { ...LOST, ...refusal(['approve'], 'signal') }],
  ['a step between a winner and a compensation', 0, { ...WON_AND_COMPENSATED, ...refusal(['j0/3']) }],
  ['a step after a winner', 1, { ...WON, ...refusal(['j0/3']) }],
  ['a step before the race too', 1, { ...LOST, ...refusal(['j0/3', 'j0/0']) }],
  ['a signal before the race', 1, { ...LOST, ...refusal(['comment'], 'signal') }],
  ['another reason', 1, { ...LOST, ...refusal(['j0/3'], 'newKey') }],
])('refusing a retry for %s has %i violations', (_title, count, seen) => {
  expect(violations(rejectionsAreJustified, seen)).toHaveLength(count);
});

test.each([
  ['j0/0 > j0/0/2', 0],
  ['j0/0 > j0/0/0', 1],
  ['j0/1', 1],
])('after a loser in a child, refusing a retry for %s has %i violations', (name, count) => {
  const seen = { ...LOST_IN_CHILD, ...refusal([name]) };
  expect(violations(rejectionsAreJustified, seen, [child, step])).toHaveLength(count);
});

const attempt = (path, outcome) => ({ 'work-started': [{ path, id: path }], 'work-ended': [{ id: path, outcome }] });

test.each([
  ['a step after both', 0, 'j0/5', { ...WON, ...attempt('j0/4', 'threw') }],
  ['a step between them', 1, 'j0/3', { ...WON, ...attempt('j0/4', 'threw') }],
  ['a step after a try that caught nothing', 1, 'j0/5', { ...WON, ...attempt('j0/4', 'returned') }],
  ['a step of a run that never decided the race', 1, 'j0/5', attempt('j0/4', 'threw')],
])('with a losing sleep and a caught failure, refusing a retry for %s has %i violations', (_, count, name, seen) => {
  const body = [step, step, race, step, { kind: 'try', body: step }, step];
  expect(violations(rejectionsAreJustified, { ...seen, ...refusal([name]) }, body)).toHaveLength(count);
});
