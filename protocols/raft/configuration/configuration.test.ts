import { describe, expect, it } from 'vitest';
import * as fc from 'fast-check';
import { changeSimply, enterJoint, leaveJoint, type ConfigurationChange } from './changer.js';
import {
  committedIndex,
  configurationOf,
  isJoint,
  isQuorum,
  membersOf,
  voteResult,
  type Configuration,
} from './configuration.js';

const NODES = Object.freeze(['a', 'b', 'c', 'd', 'e', 'f']);
const change: fc.Arbitrary<ConfigurationChange> = fc.record({
  change: fc.constantFrom('add-voter', 'add-learner', 'remove'),
  node: fc.constantFrom(...NODES),
});
const changes = fc.array(change, { minLength: 1, maxLength: 4 });

const decides = ({ voters, outgoing }: Configuration, yes: ReadonlySet<string>): boolean =>
  [voters, outgoing].every(
    (half) => half.length === 0 || 2 * half.filter((node) => yes.has(node)).length > half.length,
  );

function subsets(): ReadonlySet<string>[] {
  return Array.from({ length: 2 ** NODES.length }, (_, bits) => new Set(NODES.filter((_node, n) => (bits >> n) % 2)));
}
const SUBSETS = subsets();

/** Whether every quorum of one configuration intersects every quorum of the other. */
function overlap(one: Configuration, other: Configuration): boolean {
  return SUBSETS.every((yes) => {
    const rest = new Set(NODES.filter((node) => !yes.has(node)));
    return !(decides(one, yes) && decides(other, rest));
  });
}

/** Applies the steps and returns each resulting configuration with its predecessor. */
function walk(steps: readonly { readonly how: number; readonly changes: readonly ConfigurationChange[] }[]) {
  let configuration = configurationOf(['a', 'b', 'c']);
  return steps.flatMap(({ how, changes: list }) => {
    const before = configuration;
    const after =
      how === 0 ? changeSimply(before, list) : how === 1 ? enterJoint(before, list, false) : leaveJoint(before);
    if ('fault' in after) return [];
    configuration = after;
    return [{ before, after }];
  });
}
const steps = fc.array(fc.record({ how: fc.nat(2), changes }), { maxLength: 12 });

describe('configurations', () => {
  it('that are consecutive have overlapping quorums', async () => {
    await fc.assert(
      fc.property(steps, (given) => {
        for (const { before, after } of walk(given)) expect(overlap(before, after)).toBe(true);
      }),
      { numRuns: 300 },
    );
  });

  it('keep their invariants', async () => {
    await fc.assert(
      fc.property(steps, (given) => {
        for (const { after } of walk(given)) {
          const { voters, outgoing, learners, learnersNext, autoLeave } = after;
          for (const list of [voters, outgoing, learners, learnersNext]) {
            expect(list).toEqual([...new Set(list)].sort());
          }
          expect(voters.length).toBeGreaterThan(0);
          expect(learners.some((node) => voters.includes(node) || outgoing.includes(node))).toBe(false);
          expect(learnersNext.every((node) => outgoing.includes(node) && !voters.includes(node))).toBe(true);
          if (!isJoint(after)) expect({ learnersNext, autoLeave }).toEqual({ learnersNext: [], autoLeave: false });
          expect(membersOf(after)).toEqual([...new Set([...voters, ...outgoing, ...learners])].sort());
        }
      }),
      { numRuns: 300 },
    );
  });

  it('commit exactly what a majority of each half has replicated', async () => {
    const halves = fc.record({
      voters: fc.uniqueArray(fc.constantFrom(...NODES), { minLength: 1 }),
      outgoing: fc.uniqueArray(fc.constantFrom(...NODES)),
      reached: fc.array(fc.nat(6), { minLength: NODES.length, maxLength: NODES.length }),
    });
    await fc.assert(
      fc.property(halves, ({ voters, outgoing, reached }) => {
        const configuration = { ...configurationOf(voters), outgoing };
        const reachedBy = (node: string): number => reached[NODES.indexOf(node)] ?? 0;
        const index = committedIndex(configuration, reachedBy);
        const holdersOf = (least: number) => new Set(NODES.filter((node) => reachedBy(node) >= least));
        expect(decides(configuration, holdersOf(index))).toBe(true);
        expect(decides(configuration, holdersOf(index + 1))).toBe(false);
      }),
    );
  });

  it('win a vote with a quorum, and lose it once a quorum is impossible', async () => {
    const given = fc.record({
      voters: fc.uniqueArray(fc.constantFrom(...NODES), { minLength: 1 }),
      outgoing: fc.uniqueArray(fc.constantFrom(...NODES)),
      votes: fc.array(fc.constantFrom(true, false, undefined), { minLength: NODES.length, maxLength: NODES.length }),
    });
    await fc.assert(
      fc.property(given, ({ voters, outgoing, votes }) => {
        const configuration = { ...configurationOf(voters), outgoing };
        const known = new Map(NODES.flatMap((node, n) => (votes[n] === undefined ? [] : [[node, votes[n]] as const])));
        const yes = new Set(NODES.filter((node) => known.get(node) === true));
        const possible = new Set(NODES.filter((node) => known.get(node) !== false));
        const expected = decides(configuration, yes) ? 'won' : decides(configuration, possible) ? 'pending' : 'lost';
        expect(voteResult(configuration, known)).toBe(expected);
        expect(isQuorum(configuration, (node) => yes.has(node))).toBe(decides(configuration, yes));
      }),
    );
  });
});

describe('a change', () => {
  const add = (node: string): ConfigurationChange => ({ change: 'add-voter', node });
  const learn = (node: string): ConfigurationChange => ({ change: 'add-learner', node });
  const remove = (node: string): ConfigurationChange => ({ change: 'remove', node });
  const group: Configuration = { ...configurationOf(['a', 'b', 'c']), learners: ['d'] };

  it.each<[ConfigurationChange[], readonly string[], readonly string[]]>([
    [[add('e')], ['a', 'b', 'c', 'e'], ['d']],
    [[add('d')], ['a', 'b', 'c', 'd'], []],
    [[add('a')], ['a', 'b', 'c'], ['d']],
    [
      [learn('e'), learn('f')],
      ['a', 'b', 'c'],
      ['d', 'e', 'f'],
    ],
    [[learn('a')], ['b', 'c'], ['a', 'd']],
    [[remove('b'), remove('d'), remove('f')], ['a', 'c'], []],
    [[remove('a'), add('a')], ['a', 'b', 'c'], ['d']],
  ])('%j gives voters %j and learners %j, directly or through a joint configuration', (steps, voters, learners) => {
    const after = { voters, outgoing: [], learners, learnersNext: [], autoLeave: false };
    expect(changeSimply(group, steps)).toEqual(after);
    const joint = enterJoint(group, steps, true) as Configuration;
    expect(joint).toMatchObject({ voters, outgoing: ['a', 'b', 'c'], autoLeave: true });
    expect([...joint.learners, ...joint.learnersNext].sort()).toEqual(learners);
    expect(leaveJoint(joint)).toEqual(after);
  });

  it('that is invalid reports the reason', () => {
    const joint = enterJoint(group, [add('e')], false) as Configuration;
    const none = configurationOf([]);
    const all = [remove('a'), remove('b'), remove('c')];
    expect(joint.autoLeave).toBe(false);
    expect(changeSimply(joint, [])).toEqual({ fault: 'simple-change-while-joint' });
    expect(changeSimply(group, [add('e'), remove('a')])).toEqual({ fault: 'more-than-one-voter-changed' });
    expect(changeSimply(group, all)).toEqual({ fault: 'no-voter-left' });
    expect(enterJoint(group, all, true)).toEqual({ fault: 'no-voter-left' });
    expect(enterJoint(joint, [], true)).toEqual({ fault: 'joint-already' });
    expect(enterJoint(none, [add('a')], true)).toEqual({ fault: 'no-voter-to-begin-with' });
    expect(changeSimply(none, [add('a')])).toMatchObject({ voters: ['a'] });
    expect(leaveJoint(group)).toEqual({ fault: 'not-joint' });
  });
});
