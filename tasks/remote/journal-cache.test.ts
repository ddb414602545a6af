import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import type { Plain } from '../../runtime/schema/data.js';
import type { JournalCall, JournalReply } from '../../scheduler/durable/index.js';
import type { WorkInput } from '../../scheduler/model/index.js';
import { journalPageIn } from '../../scheduler/store/journal.js';
import { journalKey } from '../../scheduler/store/keys.js';
import { AttemptJournal } from '../durable/attempt-journal.js';
import { CachingJournalLink } from './journal-cache.js';

const WORK = { executionId: 'run', fencingToken: 1, durable: { scope: 'run.0.0' } } as WorkInput;

/** Holds one journal, and serves it in pages of two appends. */
class Member {
  appends: { readonly key: string; readonly value: readonly Plain[] }[] = [];
  downloaded = 0;
  #count = 0;
  /** What each worker's suspended execution has seen. */
  readonly #suspended = new Map();

  worker(bytesMax?: number): CachingJournalLink {
    const link = new CachingJournalLink(
      (call) => queueMicrotask(() => link.replied({ callId: call.callId, ...this.#reply(call) } as JournalReply)),
      bytesMax,
    );
    onTestFinished(() => link.clear());
    return link;
  }

  /** Runs an attempt that checks what it has loaded. `appends` says for each new record whether it has a timestamp. */
  async wake(link: CachingJournalLink, appends: readonly (readonly boolean[])[], resumes = false): Promise<void> {
    const journal = new AttemptJournal(link, WORK, () => 0);
    const kept = resumes ? this.#suspended.get(link) : undefined;
    const earlier = (await journal.load(kept?.end)) ? kept.records : [];
    expect([...earlier, ...journal.records]).toEqual(this.appends.flatMap(({ value }) => value));
    for (const append of appends)
      await journal.extend(append.map((isTimed) => (isTimed ? { atMs: this.#count++ } : { type: 'patch' })) as never);
    this.#suspended.set(link, { end: journal.end, records: [...earlier, ...journal.records] });
  }

  #reply(call: JournalCall): object {
    if (call.kind === 'append') {
      this.appends.push({ key: journalKey('run', call.at), value: call.records });
      return { kind: 'appended' };
    }
    if (call.kind !== 'read') return { kind: 'messages', messages: [], hasMore: false };
    const { cursor = { from: 0, size: 2 } } = call;
    const rest = this.appends.filter(({ key }) => key >= journalKey('run', cursor.from));
    const page = journalPageIn('run', cursor, [
      { kind: 'range', found: rest.slice(0, 2), more: rest.length > 2 } as never,
    ]);
    this.downloaded += page?.records.length ?? 0;
    return page === undefined ? { kind: 'refused', code: 'invalid' } : { kind: 'records', ...page };
  }
}

test('an attempt loads the stored journal, whichever workers wrote it and however often it was restored', async () => {
  const wakeUp = fc.record({
    worker: fc.nat(2),
    resumes: fc.boolean(),
    appends: fc.array(fc.array(fc.boolean(), { minLength: 1, maxLength: 2 }), { maxLength: 3 }),
    lostAppends: fc.constantFrom(0, 0, 1, 2, 3),
  });
  await fc.assert(
    fc.property(fc.array(wakeUp, { maxLength: 20, size: 'max' }), async (wakeUps) => {
      const member = new Member();
      const links = [member.worker(), member.worker(), member.worker(1_200)];
      for (const { worker, appends, resumes, lostAppends } of wakeUps) {
        await member.wake(links[worker]!, appends, resumes);
        if (lostAppends > 0) member.appends.splice(-lostAppends);
      }
    }),
    { numRuns: 500 },
  );
});

test.each([
  ['its last append', undefined, false, 9],
  ['a journal that exceeds the cache', 1_000, false, 90],
  ['only its last append if it resumes the execution', 1_000, true, 9],
])('at a wake-up, a worker downloads %s', async (_, bytesMax, resumes, downloaded) => {
  const member = new Member();
  const link = member.worker(bytesMax);
  for (let count = 0; count < 10; count++) await member.wake(link, [[true], [true]], resumes);
  expect(member.downloaded).toBe(downloaded);
});
