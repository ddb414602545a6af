import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import type { Message } from '../../runtime/schema/data.js';
import { parseSource } from '../../service/parsing/source-text.js';
import { findDefinitionFault } from '../definitions/validate/validate-definition.js';
import { readDefinitions } from '../task-files/read-definitions.js';
import { DEFAULT_ROLL_BACK } from '../model/rollout.js';
import { formatFault } from '../task-files/source.js';
import { MAIL, Member } from '../api-actor/member.fixture.js';
import { intercepted } from '../single-node.fixture.js';
import { KEYS } from '../store/keys.js';
import { intendedVersion } from './choice.js';
import { newRolloutStatus, resumed, rolledBackByHand, rolledBackIn, VERSIONS_KEPT, withOutcome } from './status.js';

const calendar = createCalendar();
const run = { function: 'f' };
function read(fields: object) {
  const text = JSON.stringify({ tasks: [{ id: 'a', schedule: 'now', run, ...fields }] }, null, 1);
  return readDefinitions('t.json', parseSource('t.json', text), calendar);
}
const versions = (...shares: object[]) => ({
  rollout: { versions: shares.map((share, n) => ({ name: `v${n + 2}`, run, ...share })) },
});
const rolloutOf = (...shares: object[]) => read(versions(...shares)).tasks[0]!.rollout!;

test('weights are percentages of the runs', () => {
  const rollout = rolloutOf({ weight: 10 }, { weight: 0 }, { weight: 30 });
  const chosen = Array.from({ length: 10_000 }, (_, n) => intendedVersion(rollout, `a@${n}000.1`));
  const shares = ['v2', 'v3', 'v4'].map((name) => chosen.filter((one) => one === name).length / 10_000);
  expect(shares).toEqual([expect.closeTo(0.1, 1.5), 0, expect.closeTo(0.3, 1.5)]);
});

test('a hash range keeps its customers when it is widened, regardless of the run id', () => {
  const taken = (to: number): string[] => {
    const rollout = rolloutOf({ hash: { of: 'customer', to } });
    return Array.from({ length: 1_000 }, (_, n) => `c${n}`).filter(
      (customer) => intendedVersion(rollout, `a=${to}`, { customer }) === 'v2',
    );
  };
  expect(taken(9).length / 1_000).toBeCloseTo(0.1, 1);
  expect(taken(19)).toEqual(expect.arrayContaining(taken(9)));
  expect(taken(99)).toHaveLength(1_000);
});

test('all conditions must hold, and a missing attribute matches none', () => {
  const rollout = rolloutOf({ when: { region: ['eu', 'uk'], plan: 'free' } }, { hash: { of: 'toString', to: 99 } });
  expect(intendedVersion(rollout, 'a=1', { region: 'uk', plan: 'free' })).toBe('v2');
  expect(intendedVersion(rollout, 'a=1', { region: 'uk' })).toBe('stable');
});

function withOutcomes(version: string, marks: string, before = newRolloutStatus('a')) {
  const common = { version, stable: 'v1', rule: { ...DEFAULT_ROLL_BACK, slowerThanMs: 10 } };
  return [...marks].reduce(
    (status, mark) => withOutcome(status, { ...common, hasFailed: mark === 'f', tookMs: mark === 's' ? 11 : 10 }, 1),
    before,
  );
}

test.each([
  ['', 'ffffssss', false],
  ['', 'ffff.f', true],
  ['', 'sssss', true],
  ['', `ffff${'.'.repeat(16)}f`, false],
  ['ffffffff', 'ffffffffff', false],
  ['f', 'f'.repeat(20), false],
  ['f', 'f'.repeat(21), true],
  ['f.........', `${'.'.repeat(14)}ffffff`, false],
  ['f.........', `${'.'.repeat(13)}fffffff`, true],
])('stable version "%s", new version "%s": rolled back is %s', (ofStable, ofNew, expected) => {
  expect(rolledBackIn(withOutcomes('v2', ofNew, withOutcomes('v1', ofStable)))).toEqual(expected ? ['v2'] : []);
});

test('resuming a version resets its window, and healthy versions never evict a rollback', () => {
  expect(rolledBackIn(withOutcomes('v2', 'f', resumed(withOutcomes('v2', 'fffff'), 'v2')))).toEqual([]);
  let status = rolledBackByHand(newRolloutStatus('a'), 'bad', 1);
  for (let n = 0; n < 100; n++) status = withOutcomes(`v${n}`, '.', status);
  expect([status.versions.length, rolledBackIn(status)]).toEqual([VERSIONS_KEPT + 1, ['bad']]);
});

test.each([
  [versions({}), 't.json:11:6: tasks[0].rollout.versions[0].weight: is missing'],
  [versions({ weight: 60 }, { weight: 60 }), 'the weights add up to 120'],
  [versions({ weight: 1, name: 'stable' }), 'two versions are named stable'],
  [versions({ hash: { of: 'c', from: 9, to: 3 } }), 'hash.to: 3 is out of range; the allowed range is 9 to 99'],
  [{ ...versions({ weight: 1 }), run: undefined, steps: [{ id: 's', run }] }, 'is not supported for workflows'],
  [{ id: 'acme:a', rollout: { ...versions({ weight: 1 }).rollout, name: 'other:a' } }, "outside the task's namespace"],
  [{ dedupeFor: '1m' }, 'add "dedupeKey"'],
  [{ limit: { retryBudget: { floor: 0 } } }, 'floor: 0 is out of range'],
  [{ run: { http: { url: 'https://a.invalid', balance: 'hash' } } }, 'must be service://NAME/path'],
  [{ run: { http: 'service://billing@other.invalid/' } }, 'is not a valid URL'],
])('reports a validation error with its location: %#', (fields, message) => {
  expect(read(fields).faults.map(formatFault)).toEqual([expect.stringContaining(message)]);
});

test('any file is either rejected or yields a definition that a node accepts', async () => {
  const or = (usual: fc.Arbitrary<unknown>) =>
    fc.oneof({ arbitrary: usual, weight: 15 }, fc.jsonValue({ maxDepth: 2 }));
  const some = (fields: Record<string, fc.Arbitrary<unknown>>, ...requiredKeys: string[]) =>
    or(fc.record(fields, { requiredKeys }));
  const [name, count, time] = [or(fc.constantFrom('a', 'b.c', 'v2')), or(fc.nat(60)), or(fc.constant('2s'))];
  const named = or(fc.dictionary(fc.constantFrom('a', 'b.c', 'x: y', '__proto__'), name, { maxKeys: 1 }));
  const version = some(
    { name, run: or(fc.constant(run)), weight: count, when: named, hash: some({ of: name, from: count, to: count }) },
    'name',
    'run',
  );
  const rollBack = some({ window: count, failures: count, slow: count, slowerThan: time });
  const fields = fc.oneof(
    fc.record({
      rollout: some({ name, stable: name, versions: fc.array(version, { maxLength: 2 }), rollBack }, 'versions'),
    }),
    fc.record({ attributes: named }),
    fc.record({ dedupeKey: fc.constantFrom('', 'k'), dedupeFor: time }),
    fc.record({ limit: some({ retryBudget: some({ percent: count, floor: count, per: time }) }) }),
  );
  await fc.assert(
    fc.property(fields, (given) => {
      const { tasks, faults } = read(given);
      expect(tasks.map((task) => findDefinitionFault(task, calendar))).toEqual(faults.length > 0 ? [] : [undefined]);
    }),
    { numRuns: 1_000 },
  );
});

test('an attempt runs the version that it is recorded with', () => {
  const member = new Member();
  const executor = { kind: 'function', name: 'mail-v2', input: null };
  const rollout = { name: MAIL.id, stable: 'v1', versions: [{ name: 'v2', weight: 100, executor }], rollBack: null };
  member.send('a', { rollout });
  member.passMs(100, 5);
  expect(member.node.works).toMatchObject([{ input: { executor: { name: 'mail-v2' } } }]);
  const shown = member.ask('n1/scheduler', { type: 'show', executionId: 'mail=a' } as Message);
  expect(shown).toMatchObject({ execution: { versions: ['v2'] } });
});

test('an attempt is counted only once its report is stored, because a reclaimed one counts as a crash', () => {
  let isCutOff = false;
  const isReport = (message) => message.type === 'txn' && JSON.stringify(message).includes('SUCCEEDED');
  const member = new Member(
    1,
    {},
    intercepted(raftCoordinator, (message) => isCutOff && isReport(message)),
  );
  const versions = [{ name: 'v2', weight: 100, executor: MAIL.executor }];
  member.send('a', { rollout: { name: MAIL.id, stable: 'v1', versions, rollBack: null } });
  member.passMs(100, 5);
  isCutOff = true;
  member.endOldestWork();
  expect(member.read(KEYS.rollouts)).toEqual([]);
  isCutOff = false;
  member.passMs(10_000, 50);
  expect(member.read(KEYS.rollouts)).toMatchObject([{ version: 1 }]);
});
