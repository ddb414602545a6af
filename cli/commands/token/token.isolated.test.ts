import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { grantRoles, ServedNode, tokenOf } from '../../../service/http/served-node.fixture.js';
import { runHere } from '../../command-line.fixture.js';

const node = new ServedNode();
const SINGLE = 'the-one-token-of-a-token-file';

beforeAll(() => {
  writeFileSync(node.file('token'), SINGLE);
  return node.start({ tokenFile: node.file('token') });
});
afterEach(() => {
  vi.restoreAllMocks();
  grantRoles(node.file('tokens.json'));
});
afterAll(() => node.remove());

const token = (...args: string[]) => runHere(node.folder, 'token', ...args, '--file', 'tokens.json');
async function status(...args: Parameters<ServedNode['fetch']>): Promise<number> {
  const response = await node.fetch(...args);
  await response.arrayBuffer();
  return response.status;
}

it('a token is valid from creation until revocation, and is never stored or logged', async () => {
  const made = (await token('create', 'ann', '--role', 'operator')).stdout.trim();
  const definitions = 'tasks: [{ id: a, schedule: now, run: { function: count }, description: confidential }]';
  expect(await status(made, 'tasks?submission=s', definitions)).toBe(200);
  expect(await status(made, 'backup', '')).toBe(403);
  expect(node.logged.filter(({ by }) => by === 'ann')).toMatchObject([
    { message: 'audit', path: '/api/v1/tasks', status: 200, about: { tasks: 'a', submission: 's' } },
    { message: 'audit', path: '/api/v1/backup', status: 403 },
  ]);
  const kept = readFileSync(node.file('tokens.json'), 'utf8') + JSON.stringify(node.logged);
  for (const secret of [made, 'confidential']) expect(kept).not.toContain(secret);
  expect((await token('list')).stdout).toMatch(/ann\toperator\t.*\tnever/);
  expect((await token('revoke', 'ann')).code).toBe(0);
  expect(await status(made, 'status')).toBe(401);
});

it('a token expires', async () => {
  const made = (await token('create', 'guest', '--role', 'reader', '--days', '1')).stdout.trim();
  expect(await status(made, 'members')).toBe(200);
  const tomorrowMs = Date.now() + 86_400_000;
  vi.spyOn(Date, 'now').mockReturnValue(tomorrowMs);
  expect(await status(made, 'members')).toBe(401);
});

const LADDER = ['monitor', 'reader', 'operator', 'admin'] as const;

it.each([
  ['/metrics', undefined, 'monitor'],
  ['status', undefined, 'monitor'],
  ['tasks', undefined, 'reader'],
  ['/control/v1/list', '', 'reader'],
  ['schedules/a/pause', '', 'operator'],
  ['/control/v1/submit', '', 'operator'],
  ['members/n9/remove', '', 'admin'],
  ['/control/v1/change-members', '', 'admin'],
  ['backup', '', 'admin'],
] as const)('%s requires its minimum role', async (path, body, least) => {
  const admitted: string[] = [];
  for (const role of LADDER) if ((await status(tokenOf(role), path, body)) !== 403) admitted.push(role);
  expect(admitted).toEqual(LADDER.slice(LADDER.indexOf(least)));
  expect(await status('unknown', path, body)).toBe(401);
});

it("a verb cannot be sent on another verb's path, and no verb writes a file on the node", async () => {
  const backup = JSON.stringify({ id: 0, verb: 'backup', file: node.file('stray') });
  expect(await status(tokenOf('monitor'), '/control/v1/status', backup)).toBe(400);
  expect(await status(tokenOf('admin'), '/control/v1/backup', backup)).toBe(404);
  expect(existsSync(node.file('stray'))).toBe(false);
});

it("the status response reflects the caller's own role", async () => {
  for (const role of ['operator', 'reader'] as const) {
    expect(await (await node.fetch(tokenOf(role), 'status')).json()).toMatchObject({ mayChange: role === 'operator' });
  }
});

it('a corrupt token file admits no token, but the "tokenFile" token keeps full access', async () => {
  writeFileSync(node.file('tokens.json'), '{ "version": 2, "tokens": [] }');
  expect(await status(tokenOf('admin'), 'status')).toBe(401);
  expect(await status(SINGLE, 'members/n9/remove', '')).toBe(409);
  expect(node.logged.filter(({ message }) => message === 'tokens-unusable')).toMatchObject([
    { reason: expect.stringContaining('tokens.json:1:14: version') },
  ]);
});

it('the command rejects a duplicate name, an unknown name, and a locked token file', async () => {
  const refused = (text: string) => ({ code: 2, stdout: '', stderr: expect.stringContaining(text) });
  expect(await token('create', 'admin', '--role', 'reader')).toEqual(refused('choose another name'));
  expect(await token('revoke', 'nobody')).toEqual(refused('orrery token list'));
  writeFileSync(node.file('tokens.json.lock'), '');
  expect(await token('revoke', 'admin')).toEqual(refused('another command'));
  rmSync(node.file('tokens.json.lock'));
});
