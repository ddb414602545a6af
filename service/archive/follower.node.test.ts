import { rmSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { sized } from '../../test-support/long-run.fixture.js';
import type { KeyValue } from '../../protocols/coordinator/index.js';
import type { Plain } from '../../runtime/schema/data.js';
import type { RunRecord } from '../../scheduler/model/index.js';
import { doneKey, type PrunedRuns } from '../../scheduler/store/index.js';
import { searchRuns } from '../client/run-search.js';
import type { NodeArchive } from '../client/node-archive.js';
import { temporaryFolder } from '../../tasks/open-schedulers.fixture.js';
import type { Call } from './database/operations.js';
import { Follower } from './follower.js';
import { fillGapsFrom, readForPeer } from './gap-filling.js';
import { GAPS_REQUEST } from './peers.js';
import { archived, finishedRun, openArchive, storeListing } from './runs.fixture.js';
import type { Feed } from './store-feed.js';

/** Runs end further apart than a gap's margin, so that a gap says something about single runs. */
const STEP_MS = 600_000;

class Store {
  readonly runs: RunRecord[] = [];
  entries: KeyValue[] = [];
  pruned: PrunedRuns | undefined;

  finish(definition = {}): void {
    const revision = this.runs.length + 1;
    const run = finishedRun({ task: 'a', id: `a=${revision}`, endedMs: revision * STEP_MS, definition });
    const revisions = { createRevision: revision, modRevision: revision, version: 1 };
    this.runs.push(run);
    this.entries.push({ key: doneKey(run.executionId), value: archived(run).record, leaseId: '', ...revisions });
  }

  /** Deletes all runs but the newest. */
  prune(): void {
    const revision = this.entries.splice(0, this.entries.length - 1).at(-1)?.modRevision;
    if (revision !== undefined) this.pruned = { revision, endedMs: revision * STEP_MS };
  }
}

class Member {
  readonly archive: ReturnType<typeof openArchive>;
  follower!: Follower;
  /** The database fails after this many more calls, and that call may or may not have taken effect. */
  callsLeft = Infinity;
  /** The last revision that the watch has delivered. Undefined if there is no watch. */
  watched: number | undefined;

  constructor(
    readonly store: Store,
    readonly folder: string,
  ) {
    this.archive = openArchive({ cluster: 'c', file: join(folder, 'runs.sqlite') });
    this.restart();
  }

  readonly call = (async (name, ...args) => {
    if (--this.callsLeft >= 0) return this.archive.call(name, ...args);
    if (this.callsLeft === -1 && this.store.runs.length % 2 === 0) await this.archive.call(name, ...args);
    throw new Error('the disk is full');
  }) as Call;

  restart(): void {
    const { store } = this;
    const feed: Feed = {
      follow: () => void (this.watched = store.runs.length),
      unfollow: () => void (this.watched = undefined),
      take: async () => {
        const runs = store.runs.slice(this.watched ?? Infinity).map(archived);
        if (this.watched !== undefined) this.watched = store.runs.length;
        const [ids, values] = [runs.map(({ id }) => id), runs.map(({ record }) => record)];
        return { isWatching: this.watched !== undefined, revision: store.runs.length, ids, values };
      },
      async *scan() {
        for (const entry of store.entries) yield [entry];
      },
      scanShort: async (prefixes) => prefixes.map(() => undefined),
      get: async (keys) => keys.map((key) => store.entries.find((entry) => entry.key === key)?.value ?? null),
      pruned: async () => store.pruned,
      revision: async () => store.runs.length,
      newestRevision: async () => store.runs.length,
    };
    const ignore = (): void => undefined;
    this.follower?.close();
    const hooks = { catchingUp: async () => undefined, caughtUp: ignore, wrote: ignore, failed: ignore };
    this.follower = new Follower({ feed, call: this.call, hasSharedRevisions: true, ...hooks });
  }

  fillFrom(peer: Member): Promise<unknown> {
    const ask = async (_: string, name: string, body: Plain): Promise<Plain> => {
      if (name !== GAPS_REQUEST) return readForPeer(peer.call, name, body);
      if (await peer.follower.sync()) return (await peer.call('coverage')).gaps;
      throw new Error('the archive has not caught up');
    };
    return fillGapsFrom({ ask }, 'peer', this.call).catch(() => undefined);
  }

  async recover(): Promise<void> {
    this.callsLeft = Infinity;
    // Noticing a deleted file takes one try.
    for (let tries = 0; tries < 2; tries++) await this.follower.advance();
    expect(await this.follower.sync()).toBe(true);
  }

  async contents() {
    const { runs } = await this.call('search', { limit: 1_000 });
    const { gaps } = await this.call('coverage');
    const isInGap = ({ finishedMs }: RunRecord) =>
      gaps.some(({ fromMs, toMs }) => fromMs <= finishedMs && finishedMs < toMs);
    return { ids: runs.map(({ executionId }) => executionId), gaps, isInGap };
  }
}

const ACTIONS = {
  finish: ({ store }: Member) => store.finish(),
  finishTwice: ({ store }: Member) => [store.finish(), store.finish()],
  prune: ({ store }: Member) => store.prune(),
  advance: (member: Member) => member.follower.advance(),
  crash: (member: Member) => member.restart(),
  loseWatch: (member: Member) => (member.watched = undefined),
  failSoon: (member: Member, _: Member, count: number) => (member.callsLeft = count),
  repair: (member: Member) => (member.callsLeft = Infinity),
  deleteFile: (member: Member) => rmSync(member.folder, { recursive: true, force: true }),
  fill: (member: Member, other: Member) => member.fillFrom(other),
};
type Action = keyof typeof ACTIONS;

async function withMembers(test: (store: Store, first: Member, second: Member) => Promise<void>): Promise<void> {
  const store = new Store();
  const members = [new Member(store, temporaryFolder()), new Member(store, temporaryFolder())] as const;
  try {
    await test(store, ...members);
  } finally {
    for (const { follower } of members) follower.close();
    for (const { archive } of members) await archive.close();
  }
}

it('after any faults, a run is archived exactly once or lies in a gap, and no peer covers that gap', async () => {
  const action = fc.tuple(fc.constantFrom(...(Object.keys(ACTIONS) as Action[])), fc.boolean(), fc.nat(4));
  const property = fc.property(fc.array(action, { minLength: 30, maxLength: 60 }), (actions) =>
    withMembers(async (store, first, second) => {
      for (const [name, isFirst, count] of actions) {
        await ACTIONS[name](isFirst ? first : second, isFirst ? second : first, count);
      }
      for (const member of [first, second]) await member.recover();
      const before = [await first.contents(), await second.contents()];
      await first.fillFrom(second);
      const after = await first.contents();
      for (const { ids, isInGap } of [...before, after]) {
        expect(new Set(ids).size).toBe(ids.length);
        expect(store.runs.filter((run) => !ids.includes(run.executionId) && !isInGap(run))).toEqual([]);
      }
      expect(store.runs.filter(after.isInGap)).toEqual(
        store.runs.filter((run) => before.every(({ isInGap }) => isInGap(run))),
      );
      const [day] = await first.call('series', { fromMs: 0, toMs: 1, bucketMs: 86_400_000 });
      expect(day!.succeeded).toBe(after.ids.length);
    }),
  );
  await fc.assert(property, { numRuns: sized(15, 500) });
});

it('a restart reports no gap if retention has deleted only archived runs', () =>
  withMembers(async (store, member) => {
    ACTIONS.finishTwice(member);
    await member.recover();
    member.restart();
    store.finish();
    store.prune();
    await member.recover();
    expect(await member.contents()).toMatchObject({ ids: ['a=3', 'a=2', 'a=1'], gaps: [] });
  }));

it('a run lies in a gap if retention deletes it after the watch has delivered it, before its journal is read', () =>
  withMembers(async (store, member) => {
    await member.recover();
    store.finish({ durable: true });
    store.finish({ durable: true });
    store.prune();
    await member.recover();
    const { ids, isInGap } = await member.contents();
    expect([ids, store.runs.map(isInGap)]).toEqual([['a=2'], [true, false]]);
  }));

it('while the archive is behind, pages merge it with the store, and list each run once', () =>
  withMembers(async (store, member) => {
    for (let count = 0; count < 5; count++) store.finish();
    await member.recover();
    for (let count = 0; count < 4; count++) store.finish();
    const archive = {
      search: async (query) => ({ ...(await member.call('search', query)), isCurrent: false }),
    } as NodeArchive;
    const ids: string[] = [];
    const list = (before?: object) => searchRuns(storeListing(store.runs.slice(3)), archive, { limit: 2, ...before });
    for (let page = await list(); ; page = await list({ before: page.next })) {
      ids.push(...page.done.map(({ executionId }) => executionId));
      if (page.next === undefined) break;
    }
    expect(ids).toEqual(store.runs.map(({ executionId }) => executionId).reverse());
  }));

it('large runs are written a few at a time', () =>
  withMembers(async (store, member) => {
    await member.recover();
    const executor = { kind: 'function', name: 'a', input: 'x'.repeat(1_000_000) };
    for (let count = 0; count < 8; count++) store.finish({ executor });
    const call = vi.spyOn(member.archive, 'call');
    await member.follower.advance();
    expect(call.mock.calls.map(([, { ids }]) => ids.length)).toEqual([2, 2, 2, 2]);
  }));

it('a journal that does not fit in one message is copied from a peer', () =>
  withMembers(async (_, first, second) => {
    const { id, record } = archived(finishedRun({ task: 'a', endedMs: 1_000, definition: { durable: true } }));
    const journal = [...'abc'].map((letter) => [letter.repeat(900_000)]);
    await second.call('append', { ids: [id], values: [record], journals: [journal] }, 0);
    await first.call('setCoverage', { revision: 0, endedMs: 0, gaps: [{ fromMs: 0, toMs: 2_000, reason: '' }] });
    await first.fillFrom(second);
    expect(await first.call('readJournal', id, 2)).toEqual({ records: journal[2], hasMore: false });
  }));
