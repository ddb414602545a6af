import { expect, test, vi } from 'vitest';
import { ScriptedTransport, type Exchange } from './scripted-transport.fixture.js';
import { sendLogs } from './send-logs.js';
import { clusterOf } from './settings.js';

const line = (letter: string, length: number) => ({ text: letter.repeat(length) });

/** Sends one chunk through a proxy that accepts 5,000 characters. Returns the numbers of the stored lines too. */
async function send(lines: object[], respond = (exchange: Exchange) => exchange.start().write({}).end()) {
  const stored: number[] = [];
  const transport = new ScriptedTransport((exchange) => {
    if (exchange.body.length > 5_000) return exchange.start(413, {}).end();
    for (const chunk of JSON.parse(exchange.body).chunks)
      stored.push(...chunk.lines.map((_: unknown, index: number) => chunk.firstLine + index));
    respond(exchange);
  });
  const member = { transport, cluster: clusterOf({ url: 'https://a.invalid' }), address: 0 };
  return { failure: await sendLogs(member, [{ firstLine: 10, lines } as never]), stored };
}

test('a line that no proxy accepts is refused, and the other lines keep their numbers', async () => {
  const sent = await send([line('a', 6_000), line('b', 3_000), line('c', 3_000), line('d', 3_000)]);
  expect(sent).toMatchObject({ failure: { refusal: 'invalid' }, stored: [11, 12, 13] });
});

test('after a part has failed, the later parts wait for the retry', async () => {
  const { failure, stored } = await send([line('a', 3_000), line('b', 3_000)], (one) => one.start(500).end());
  expect([failure?.error, failure?.refusal, stored]).toEqual([expect.stringContaining('500'), undefined, [10]]);
});

test.each([
  ['is empty', (exchange: Exchange) => exchange.start().end()],
  ["is a gateway's", (exchange: Exchange) => exchange.start(200, {}).write({ error: 'blocked' }).end()],
  ['never comes', () => undefined],
])('lines are not confirmed by a response that %s', async (_, respond) => {
  vi.useFakeTimers();
  const sent = send([line('a', 1)], respond);
  await vi.advanceTimersByTimeAsync(5_000);
  expect((await sent).failure).toMatchObject({ mayHaveHappened: true });
});
