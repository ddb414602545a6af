import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import type { Plain } from '../../runtime/schema/data.js';
import { LIMITS } from '../../scheduler/model/limits.js';
import { taskOf } from '../../scheduler/single-node.fixture.js';
import { ControlClient } from '../control/control-client.js';
import { RemoteClient } from '../../cli/client/remote-client.js';
import { clusterOf } from '../../tasks/remote/settings.js';
import { MAX_BODY_BYTES } from '../parsing/read-body.js';
import { ServedNode, tokenOf } from './served-node.fixture.js';

const node = new ServedNode();
beforeAll(() => node.start());
afterAll(() => node.remove());

const CLIENTS = {
  'the control socket': () => ControlClient.open(node.file('data')),
  HTTP: async () =>
    new RemoteClient({ cluster: clusterOf({ url: node.url(), token: tokenOf('operator') }), ca: undefined }),
};
const MOST_CHARACTERS = LIMITS.inputBytes / 2 - 1;

async function connect(way: keyof typeof CLIENTS): Promise<ControlClient | RemoteClient> {
  const client = await CLIENTS[way]();
  onTestFinished(() => client.close());
  return client;
}

function submission(id: string, input: Plain, schedule = taskOf(id).schedule) {
  const task = {
    ...taskOf(id, schedule),
    executor: { kind: 'function', name: 'count', input },
    leaseMs: 60_000,
    timeoutMs: 60_000,
  } as const;
  return { verb: 'submit', submissionId: id, task } as const;
}

it.each([
  ['the control socket', 'escaped', '\u0001'.repeat(MOST_CHARACTERS)],
  ['HTTP', 'korean', '한'.repeat(MOST_CHARACTERS)],
  ['HTTP', 'numbers', Array<number>(99_000).fill(-1 / 3)],
] as const)('runs a schedule with the largest input, sent by %s: %s', async (way, id, input) => {
  const client = await connect(way);
  const yearly = {
    kind: 'cron',
    expression: '0 0 0 1 1 *',
    timeZone: 'UTC',
    misfire: 'skip',
    misfireGraceMs: 0,
    overlap: 'skip',
  } as const;
  expect(await client.ask(submission(id, input, yearly))).toMatchObject({ type: 'accepted' });
  const [afterMs, endMs] = [Date.UTC(2019, 11, 31), Date.UTC(2020, 0, 2)];
  await client.ask({ verb: 'backfill-schedule', taskId: id, afterMs, endMs });
  await vi.waitFor(
    async () => {
      const executionId = `${id}@${Date.UTC(2020, 0, 1)}.2`;
      expect(await client.ask({ verb: 'show', executionId })).toMatchObject({ execution: { state: 'SUCCEEDED' } });
    },
    { timeout: 60_000, interval: 200 },
  );
});

it('accepts the largest input in a definitions file', async () => {
  const tasks = [{ id: 'file', schedule: 'now', run: { function: 'count', input: '한'.repeat(MOST_CHARACTERS) } }];
  expect((await node.fetch(tokenOf('operator'), 'tasks', JSON.stringify({ tasks }))).status).toBe(200);
});

it.each(['the control socket', 'HTTP'] as const)(
  'rejects an oversized input with its size in bytes, over %s',
  async (way) => {
    const client = await connect(way);
    expect(await client.ask(submission('over', 'x'.repeat(MOST_CHARACTERS + 1)))).toMatchObject({
      type: 'rejected',
      reason: expect.stringContaining('it has 900001 bytes, and the limit is 900000 bytes'),
    });
    await expect(client.ask(submission('far-over', 'x'.repeat(MAX_BODY_BYTES)))).rejects.toMatchObject({
      message: expect.stringContaining(`the limit is ${MAX_BODY_BYTES}`),
      mayHaveHappened: false,
    });
  },
);
