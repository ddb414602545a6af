import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Plain } from '../../../runtime/schema/data.js';
import { RecordCodec } from '../../../runtime/storage/format/record-codec.js';
import { replicatedStore } from '../../replicated-store/index.js';
import { imageOfStore, type Store } from '../../store/index.js';
import { MemberUnderTest } from '../member.fixture.js';
import type { RaftMessageOf } from '../messages.js';
import { sliceOf, wholeOf, withoutParts } from './image-in-parts.js';
import { makeSnapshot } from './snapshot.js';

it('any slice of an image in parts equals the same slice of the whole image', async () => {
  const codec = new RecordCodec();
  const lists = fc.array(fc.array(fc.string(), { minLength: 1, maxLength: 20 }), { minLength: 1 });
  await fc.assert(
    fc.property(lists, fc.nat(), fc.nat(300), (items, someOffset, length) => {
      const whole = codec.encodePlain([items.flat(), 'end']);
      const partsAt = items.flat().length < 16 ? 2 : 4;
      const image = Uint8Array.of(...whole.subarray(0, partsAt), ...codec.encodePlain('end'));
      const inParts = { image, partsAt, parts: items.map((list) => codec.encodePlain(list)) };
      const offset = someOffset % (whole.length + 1);
      expect([...sliceOf(wholeOf(inParts), offset, length)]).toEqual([...whole.subarray(offset, offset + length)]);
      expect(codec.decodePlain(withoutParts(inParts))).toEqual([[], 'end']);
    }),
  );
});

describe('the snapshot of a paged store', () => {
  const machine = replicatedStore();
  const options = { compactAfterEntries: 6, keepEntries: 1, snapshotStepBytes: 4_000, snapshotChunkBytes: 5_000 };
  const newMember = (): MemberUnderTest => new MemberUnderTest(undefined, undefined, options, false, machine);
  const storeOf = ({ state }: MemberUnderTest): Store => state.replica.machine as Store;

  /** A leader with a snapshot of six entries, none of which n3 has. */
  function leaderWithSnapshot(): MemberUnderTest {
    const leader = newMember().lead();
    const put = (key: string, value: Plain) => ({ kind: 'put', key, value, leaseId: '' });
    for (let index = 2; index <= 6; index++) {
      const many = Array.from({ length: 100 }, (_, n) => put(`key-${index}-${n}`, n));
      const then = index === 2 ? [put('first', 1)] : many;
      const command = { kind: 'txn', requestId: '', compare: [], then, else: [] };
      leader.ask(index, { type: 'propose', requestId: `r${index}`, command });
      leader.sync();
      leader.accept('n2', index);
    }
    for (let steps = 0; steps < 100 && leader.state.snapshot === undefined; steps++) {
      const prepared = leader.driven.storage.prepared.get('raft');
      if (prepared !== undefined) prepared.state = 'ready';
      leader.advance(20);
      leader.sync();
      leader.accept('n2', 6);
    }
    leader.from('n3', { type: 'append-rejected', term: 1, prevIndex: 0, hintIndex: 0, hintTerm: 0, round: 0 });
    return leader;
  }

  /**
   * Delivers up to `most` snapshot chunks from n1 to a follower, and delivers each of the follower's responses twice.
   */
  function carry(
    leader: MemberUnderTest,
    follower: MemberUnderTest,
    most: number,
  ): RaftMessageOf<'install-snapshot'>[] {
    const carried: RaftMessageOf<'install-snapshot'>[] = [];
    while (carried.length < most) {
      const [piece, ...others] = leader.taken('n3', 'install-snapshot');
      expect(others).toEqual([]);
      if (piece === undefined) break;
      follower.from('n2', { ...piece, round: follower.state.reads.round + 1_000 + carried.push(piece) });
      follower.sync();
      for (const answer of follower.taken('n2', 'snapshot-received')) {
        for (const copy of [answer, answer]) leader.from('n3', { ...copy, round: 0 });
      }
    }
    return carried;
  }

  it('shares the pages’ bytes, even after a restart', () => {
    const leader = leaderWithSnapshot();
    for (const member of [leader, leader.crashed()]) {
      const { pages } = storeOf(member);
      expect(pages.size).toBeGreaterThan(2);
      for (const { bytes } of pages.values()) expect(member.state.snapshot?.parts?.includes(bytes)).toBe(true);
      expect(imageOfStore(storeOf(member))).toEqual(imageOfStore(storeOf(leader)));
    }
  });

  it('is hashed incrementally when a follower needs it, and arrives identical to a single-turn snapshot', () => {
    const [leader, follower] = [leaderWithSnapshot(), newMember()];
    const atOnce = makeSnapshot(machine, leader.state.replica, leader.state.snapshot!.head);
    const empty = carry(leader, follower, 100).filter(({ data }) => data.length === 0);
    expect(empty).toHaveLength(Math.ceil(atOnce.head.size / options.snapshotStepBytes) - 1);
    expect(follower.state.snapshot).toEqual(atOnce);
  });

  it('is resumed by another leader', () => {
    const [first, follower] = [leaderWithSnapshot(), newMember()];
    for (let n = 0; n < 100 && (follower.state.incoming?.received ?? 0) < 10_000; n++) carry(first, follower, 1);
    const filled = carry(leaderWithSnapshot(), follower, 100).filter(({ data }) => data.length > 0);
    expect(filled.slice(0, 2).map(({ offset }) => offset)).toEqual([0, 10_000]);
    expect(follower.state.applied).toBe(6);
  });
});
