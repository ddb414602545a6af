import { expect, onTestFinished, test, vi } from 'vitest';
import { ServedNode, tokenOf } from '../../service/http/served-node.fixture.js';
import { testScheduler } from '../open-schedulers.fixture.js';
import { MemberRequest } from './member-request.js';

/** A remote scheduler, and a function that counts how often it has received a string. */
async function observedScheduler() {
  const node = new ServedNode();
  const data = vi.spyOn(MemberRequest.prototype, 'data');
  onTestFinished(() => (data.mockRestore(), node.remove()));
  await node.start();
  const { scheduler } = testScheduler({ url: node.url(), token: tokenOf('operator') });
  return { scheduler, received: (text: string) => data.mock.calls.join('').split(text).length - 1 };
}

test('an input and a result arrive as opaque text', async () => {
  const { scheduler, received } = await observedScheduler();
  const input = { at: new Date(0), text: 'x'.repeat(200) };
  const echo = scheduler.handle('echo', (given: typeof input) => given);
  await scheduler.start();
  // The member reads the first result with `show`, before its watch has started.
  await (await echo.submit({ ...input, text: '' })).result();
  expect(await (await echo.submit(input)).result()).toEqual(input);
  expect(received(`\t${JSON.stringify(input)}\t`)).toBe(2);
});

test('a worker does not download the results of its steps when a run wakes up', async () => {
  const { scheduler, received } = await observedScheduler();
  let starts = 0;
  const waiting = scheduler.durable('waiting', async (_input: null, run) => {
    starts++;
    const text = await run.step('load', () => 'a large document');
    await run.waitFor('go');
    return text.length;
  });
  await scheduler.start();
  const run = await waiting.submit(null);
  await vi.waitUntil(async () => starts > 0 && (await run.state()) === 'PENDING', 30_000);
  await run.signal('go', null);
  expect(await run.result()).toBe(16);
  expect(starts).toBeGreaterThan(1);
  expect(received('a large document')).toBe(0);
});
