import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { manageTokens } from '../../control/token-admin.js';
import { ClusterTokens } from './cluster-tokens.js';

const ANN = { name: 'ann', role: 'reader', sha256: 'a'.repeat(64), created: '2027-01-01T00:00:00.000Z' } as const;
const CREATE = { verb: 'create-token', ...ANN, name: 'bob', sha256: 'b'.repeat(64) } as const;
const REVOKE = { verb: 'revoke-token', name: 'ann' } as const;
const DONE = { type: 'txn-done', succeeded: true };
const failed = (error: string, more = {}) => ({ type: 'failed', error, detail: 'the leader changed', ...more });

/** A member whose store holds Ann's token, and gives these responses to writes. */
function member(responses: object[], prepare: (folder: string) => void = () => undefined) {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-tokens-'));
  prepare(folder);
  const writes: { requestId: string }[] = [];
  const logged: string[] = [];
  const store = { found: [{ key: 'access/tokens/ann', value: ANN }], failingReads: 0, openWatches: 0 };
  let notify: (message: object) => void;
  const ask = async (_actor: string, request) => {
    if (request.type === 'read' && store.failingReads > 0) {
      store.failingReads--;
      return failed('unavailable');
    }
    if (request.type === 'read') return { type: 'read-done', results: [{ kind: 'range', found: store.found }] };
    writes.push(request);
    return responses.shift();
  };
  const connect = (receive) => ({
    ask(actor: string, request) {
      if (request.type === 'follow-changes') {
        store.openWatches++;
        notify = (message) => receive(0, message);
        queueMicrotask(() => notify({ type: 'watch-started', revision: 1 }));
      } else if (request.type === 'unfollow-changes') store.openWatches--;
      else void ask(actor, request).then((response) => receive('', response));
    },
    send: () => undefined,
    close: () => undefined,
  });
  const node = { ask, connect, signal: new AbortController().signal };
  const list = { listedInFile: () => [], setClusterTokens: vi.fn() };
  const tokens = new ClusterTokens(list, folder, (_level, event) => void logged.push(event));
  tokens.started(node);
  onTestFinished(async () => {
    await tokens.close();
    rmSync(folder, { recursive: true, force: true });
  });
  return {
    manage: (request: object) => manageTokens(node, request),
    notify: (message: object) => notify(message),
    accepted: () => list.setClusterTokens.mock.lastCall?.[0],
    tokens,
    store,
    writes,
    logged,
    folder,
  };
}

it.each([CREATE, REVOKE])('$verb outlasts a change of leader, and repeats its request id', async (request) => {
  const { manage, writes } = member([failed('unknown'), failed('unavailable'), DONE]);
  expect(await manage(request)).toMatchObject({ ok: true });
  expect(writes).toEqual([writes[0], writes[0], writes[0]]);
});

it.each([
  [[failed('invalid')], false],
  [[failed('unknown', { isFinal: true })], true],
  [[failed('unknown'), failed('invalid')], true],
])('a write that fails for good says whether it may have happened: %j', async (responses, mayHaveHappened) => {
  expect(await member([...responses]).manage(REVOKE)).toMatchObject({ ok: false, mayHaveHappened });
});

it('a name that another member takes after the read is refused', async () => {
  const reply = await member([{ ...DONE, succeeded: false }]).manage(CREATE);
  expect(reply).toMatchObject({ ok: false, error: expect.stringContaining('already a token named bob') });
});

it('a repeated creation succeeds without a write', async () => {
  const { manage, writes } = member([]);
  expect([await manage({ verb: 'create-token', ...ANN }), writes]).toMatchObject([{ ok: true }, []]);
});

it("the store's tokens apply although the member's copy is damaged and cannot be replaced", async () => {
  const { manage, logged, folder } = member([], (path) => writeFileSync(join(path, 'cluster-tokens.json'), '{'));
  rmSync(folder, { recursive: true });
  expect(await manage({ verb: 'tokens' })).toMatchObject({ result: { tokens: [{ name: 'ann' }] } });
  expect(logged).toEqual(['tokens-unusable', 'tokens-not-saved']);
});

/** A member that has read the store and watches it, on fake timers. */
async function watchingMember() {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const watching = member([]);
  // The gap between two reads is a real sleep, so a test starts after it.
  await vi.advanceTimersByTimeAsync(1_000);
  expect(watching.accepted()).toEqual([ANN]);
  return watching;
}

it.each([
  ['the read after the change fails', 1, { type: 'watch-events', revision: 2, events: [] }],
  ['the watch ends', 0, { type: 'watch-ended', error: 'compacted' }],
])('a revocation reaches the member without a request, although %s', async (_what, failingReads, message) => {
  const { store, notify, accepted, tokens } = await watchingMember();
  Object.assign(store, { found: [], failingReads });
  notify(message);
  await vi.advanceTimersByTimeAsync(1_000);
  expect([accepted(), store.openWatches]).toEqual([[], 1]);
  await tokens.close();
  expect(store.openWatches).toBe(0);
});

it('a request finds a revocation that the watch has missed, once the copy is stale', async () => {
  const { store, accepted, tokens } = await watchingMember();
  store.found = [];
  tokens.refreshIfStale();
  await vi.advanceTimersByTimeAsync(31_000);
  expect(accepted()).toEqual([ANN]);
  tokens.refreshIfStale();
  await vi.advanceTimersByTimeAsync(0);
  expect(accepted()).toEqual([]);
});

it('a member that closes while it waits to watch again starts no watch', async () => {
  const { store, notify, tokens } = await watchingMember();
  notify({ type: 'watch-ended', error: 'compacted' });
  await tokens.close();
  await vi.advanceTimersByTimeAsync(1_000);
  expect(store.openWatches).toBe(0);
});

it('while the store is down, a command fails without a write, and the copy still applies', async () => {
  const { store, manage, accepted, writes } = await watchingMember();
  store.failingReads = Infinity;
  const reply = manage(REVOKE);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(await reply).toMatchObject({ error: expect.stringContaining('does not respond'), mayHaveHappened: false });
  expect([accepted(), writes]).toEqual([[ANN], []]);
});

it('revoking an unknown name is refused without a write', async () => {
  const { manage, writes } = member([]);
  const reply = await manage({ ...REVOKE, name: 'bob' });
  expect([reply, writes]).toMatchObject([{ error: expect.stringContaining('no token named bob') }, []]);
});
