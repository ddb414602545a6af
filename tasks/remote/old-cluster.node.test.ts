import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { runHere } from '../../dist/cli/command-line.fixture.js';
import { TaskRejected } from '../errors.js';
import { temporaryFolder, testScheduler } from '../open-schedulers.fixture.js';
import { serve } from './proxy.fixture.js';

const SESSION = { type: 'session', session: '@w', epoch: 1, member: 'n1', leaseMs: 15_000, isRenewed: true };

/** A member that responds to every producer's request with `result`, and opens sessions as 0.4.0 does. */
async function member(result: object): Promise<string> {
  const { url } = await serve((incoming, outgoing) => {
    void text(incoming).then((body) => {
      const { id } = JSON.parse(body) as { id?: number };
      outgoing.writeHead(200, { 'orrery-member': '1', 'content-type': 'application/json' });
      outgoing.end(`${JSON.stringify(id === undefined ? SESSION : { id, ok: true, result })}\n`);
    });
  });
  return url;
}

const hello = (fields: object): object => ({ type: 'hello', node: 'n1', coordinator: 'raft', ...fields });

test('a producer does not start on a cluster before 0.5.0', async () => {
  const { scheduler } = testScheduler({ url: await member(hello({ version: 13 })) });
  await expect(scheduler.start()).rejects.toThrow(/before 0\.5\.0.*upgrade the cluster first/);
});

test.each([{ version: 14 }, { version: 1, release: '0.6.0' }])('a producer starts on a member with %j', async (age) => {
  const { scheduler } = testScheduler({ url: await member(hello(age)) });
  await expect(scheduler.start()).resolves.not.toThrow();
});

test('a worker does not use a session of a cluster before 0.5.0', async () => {
  const { scheduler } = testScheduler({ url: await member(hello({ version: 14 })) });
  scheduler.handle('mail', () => null);
  const started = scheduler.start();
  await expect(started).rejects.toThrow(TaskRejected);
  await expect(started).rejects.toThrow(/cannot start as a worker: .*upgrade the cluster first/);
});

test.each([{}, { releases: [{ node: 'n1', release: '0.4.0' }] }])(
  'the command line refuses a node whose status has %j',
  async (fields) => {
    const url = await member({ type: 'status', node: 'n1', ...fields });
    const { code, stderr } = await runHere(temporaryFolder(), 'task', 'cancel', 'mail=a', '--url', url);
    expect([code, stderr]).toEqual([2, expect.stringMatching(/n1 runs .* before 0\.5\.0; upgrade the cluster first/)]);
  },
);
