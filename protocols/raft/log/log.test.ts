import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Plain } from '../../../runtime/schema/data.js';
import { Digest, digestedBytes } from './digest.js';
import {
  appendEntry,
  compactTo,
  emptyLog,
  isUpToDate,
  lastIndex,
  lastIndexOfTermAtMost,
  lastTerm,
  prefixHashAt,
  requestBytesAt,
  resetLog,
  termAt,
  truncateFrom,
  type RaftLog,
} from './log.js';
import { quorumIndex, quorumOf } from '../configuration/majority.js';
import { raftParameters } from '../parameters.js';

function logOf(terms: readonly number[]): RaftLog {
  const log = emptyLog();
  terms.forEach((term, i) => appendEntry(log, { term, requestId: `r${i}`, command: i }));
  return log;
}

const risingTerms = fc
  .array(fc.integer({ min: 1, max: 6 }), { maxLength: 30 })
  .map((terms) => terms.sort((a, b) => a - b));

describe('log', () => {
  it('equal prefixes have equal hashes; one changed entry changes all that follow', async () => {
    await fc.assert(
      fc.property(risingTerms, fc.nat(), (terms, at) => {
        fc.pre(terms.length > 0);
        const changed = at % terms.length;
        const log = logOf(terms);
        const other = emptyLog();
        terms.forEach((term, i) => appendEntry(other, { term, requestId: `r${i}`, command: i === changed ? 'x' : i }));
        terms.forEach((_, i) => expect(prefixHashAt(log, i + 1) === prefixHashAt(other, i + 1)).toBe(i < changed));
      }),
    );
  });

  it('truncating and appending the same entries restores the log', async () => {
    await fc.assert(
      fc.property(risingTerms, fc.nat(), (terms, at) => {
        fc.pre(terms.length > 0);
        const log = logOf(terms);
        const from = at % terms.length;
        truncateFrom(log, from + 1);
        terms
          .slice(from)
          .forEach((term, i) => appendEntry(log, { term, requestId: `r${from + i}`, command: from + i }));
        expect(log).toEqual(logOf(terms));
      }),
    );
  });

  it('compaction keeps the remaining entries and their hashes', async () => {
    await fc.assert(
      fc.property(risingTerms, fc.nat(30), (terms, at) => {
        const whole = logOf(terms);
        const index = Math.min(at, terms.length);
        const compacted = logOf(terms);
        compactTo(compacted, index);
        compactTo(compacted, index - 1);
        const started = emptyLog();
        appendEntry(started, { term: 1, requestId: 'other', command: null });
        resetLog(started, index, termAt(whole, index) ?? 0, prefixHashAt(whole, index));
        whole.entries.slice(index).forEach((entry) => appendEntry(started, entry));
        for (const log of [whole, compacted, started]) appendEntry(log, { term: 7, requestId: 'next', command: 1 });
        expect(started).toEqual(compacted);
        expect(compacted.firstIndex).toBe(index + 1);
        expect([lastIndex(compacted), lastTerm(compacted)]).toEqual([terms.length + 1, 7]);
        for (let i = index; i <= terms.length + 1; i++) {
          expect(termAt(compacted, i)).toBe(termAt(whole, i));
          expect(prefixHashAt(compacted, i)).toBe(prefixHashAt(whole, i));
          if (i > index) expect(requestBytesAt(compacted, i)).toBe(requestBytesAt(whole, i));
        }
        expect(termAt(compacted, index - 1)).toBeUndefined();
      }),
    );
  });

  it('every field of an entry affects its hash', () => {
    const configuration = { voters: ['n1'], outgoing: [], learners: [], learnersNext: [], autoLeave: false };
    const entry = { term: 1, requestId: 'a', command: null };
    const others = [
      entry,
      { ...entry, term: 2 },
      { ...entry, requestId: 'b' },
      { ...entry, command: 0 },
      { ...entry, configuration },
      { ...entry, configuration: { ...configuration, voters: ['n2'] } },
      { ...entry, session: { kind: 'register', idleEntries: 1 } as const },
      { ...entry, session: { kind: 'register', idleEntries: 2 } as const },
    ];
    const hashes = others.map((other) => {
      const log = emptyLog();
      appendEntry(log, other);
      return prefixHashAt(log, 1);
    });
    expect(new Set(hashes).size).toBe(others.length);
  });

  it('binary search for a term agrees with a linear scan', async () => {
    await fc.assert(
      fc.property(risingTerms, fc.nat(35), fc.nat(8), (terms, index, term) => {
        let expected = Math.min(index, terms.length);
        while (expected > 0 && (terms[expected - 1] ?? 0) > term) expected--;
        expect(lastIndexOfTermAtMost(logOf(terms), index, term)).toBe(expected);
      }),
    );
  });

  it('the up-to-date comparison (§5.4.1) is a total order', async () => {
    await fc.assert(
      fc.property(risingTerms, risingTerms, (a, b) => {
        const sees = isUpToDate(logOf(a), b.length, b.at(-1) ?? 0);
        const seen = isUpToDate(logOf(b), a.length, a.at(-1) ?? 0);
        expect(sees || seen).toBe(true);
        if (sees && seen) expect([a.length, a.at(-1)]).toEqual([b.length, b.at(-1)]);
      }),
    );
  });

  it('appending an entry with a lower term throws', () => {
    expect(() => appendEntry(logOf([2]), { term: 1, requestId: '', command: null })).toThrow(/terms must not decrease/);
  });
});

describe('quorum', () => {
  it('any two majorities share a voter', () => {
    for (let voters = 1; voters <= 15; voters++) expect(2 * quorumOf(voters)).toBeGreaterThan(voters);
  });

  it('the quorum index agrees with sorting', async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(9), { minLength: 1, maxLength: 9 }), (reached) => {
        const sorted = [...reached].sort((a, b) => b - a);
        expect(quorumIndex(reached)).toBe(sorted[quorumOf(reached.length) - 1]);
      }),
    );
  });
});

describe('digest', () => {
  it.each([
    [1, '1'],
    [null, false],
    [
      [1, 2],
      [2, 1],
    ],
    [
      [[1], 2],
      [1, [2]],
    ],
    [{ a: 1 }, { b: 1 }],
    [new Uint8Array([1, 2]), [1, 2]],
    [1.5, 1],
    [0x1_0000_0001, 1],
  ])('distinguishes %j from %j', (left, right) => {
    const digestOf = (value: unknown): number => {
      const digest = new Digest();
      digest.plain(value as never);
      return digest.value();
    };
    expect(digestOf(left)).not.toBe(digestOf(right));
    expect(Number.isSafeInteger(digestOf(left))).toBe(true);
  });
});

describe('parameters', () => {
  it.each([
    [{ members: [] }, /members: 0 given; name 1 to 15/],
    [{ members: ['a', 'a'] }, /named twice/],
    [{ members: ['a/b'] }, /not a valid node id/],
    [{ members: ['a'], heartbeatMs: 600 }, /at least twice heartbeatMs/],
    [{ members: ['a'], electionTimeoutMs: { min: 500, max: 500 } }, /must exceed min/],
    [{ members: ['a'], maxWaiting: 0 }, /maxWaiting: 0; it must be a positive integer/],
  ])('%j is rejected with the parameter and the fix', (given, message) => {
    expect(() => raftParameters(given)).toThrow(message);
  });
});

it('digestedBytes agrees with the digest’s byte count', async () => {
  const bytes = fc.uint8Array().map((value) => ({ bytes: value }));
  await fc.assert(
    fc.property(fc.oneof(fc.jsonValue(), bytes), (value) => {
      const digest = new Digest();
      digest.plain(value as Plain);
      expect(digestedBytes(value as Plain)).toBe(digest.bytes);
    }),
  );
});
