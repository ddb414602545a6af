import { expect, test, vi } from 'vitest';
import { EmbeddedBackend } from './embedded-backend.js';

const OK = { ok: true };
const UNKNOWN = { ok: false, error: 'no response', mayHaveHappened: true };
const UNSENT = { ok: false, error: 'no leader', mayHaveHappened: false };

/** Sends one request to a node that gives these replies in turn. */
async function send(type: string, replies: readonly object[]): Promise<{ reply: object; tries: number }> {
  const ask = vi.fn();
  for (const reply of replies) ask.mockResolvedValueOnce(reply);
  const host = { startNode: async () => ({ node: { connect: vi.fn() } }), connect: () => ({ ask }) };
  const owner = { settings: {}, logAs: vi.fn() };
  const backend = await EmbeddedBackend.start(host as never, owner as never, () => ({}) as never);
  return { reply: await backend.ask({ type } as never), tries: ask.mock.calls.length };
}

test.each([
  ['is not resent if it had no effect', [UNSENT], UNSENT],
  ['is resent while its outcome is unknown', [UNKNOWN, UNKNOWN, OK], OK],
  ['is sent at most three times', [UNKNOWN, UNKNOWN, UNKNOWN], UNKNOWN],
  ['may have happened although its resend had no effect', [UNKNOWN, UNSENT], { ...UNSENT, mayHaveHappened: true }],
])('a submission %s', async (_, replies, reply) => {
  expect(await send('submit', replies)).toEqual({ reply, tries: replies.length });
});

test('a request that is not idempotent is not resent', async () => {
  expect(await send('cancel', [UNKNOWN, OK])).toEqual({ reply: UNKNOWN, tries: 1 });
});
