import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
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
  const found = [{ key: 'access/tokens/ann', value: ANN }];
  const ask = async (_actor: string, request) => {
    if (request.type === 'read') return { type: 'read-done', results: [{ kind: 'range', found }] };
    if (request.type !== 'txn') return new Promise(() => undefined);
    writes.push(request);
    return responses.shift();
  };
  const connect = (receive) => ({
    ask: (actor: string, request: object) => void ask(actor, request).then((response) => receive('', response)),
    send: () => undefined,
    close: () => undefined,
  });
  const node = { ask, connect, signal: new AbortController().signal };
  const list = { listedInFile: () => [], setClusterTokens: () => undefined };
  const tokens = new ClusterTokens(list, folder, (_level, event) => void logged.push(event));
  tokens.started(node);
  onTestFinished(async () => {
    await tokens.close();
    rmSync(folder, { recursive: true, force: true });
  });
  return { manage: (request: object) => manageTokens(node, request), writes, logged, folder };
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
