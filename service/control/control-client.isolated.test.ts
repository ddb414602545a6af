import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ControlClient, timeoutMsOf } from './control-client.js';
import { controlPath } from './control-path.js';

const CANCEL = { verb: 'cancel', executionId: 'a=1' } as const;

/** A client whose node handles each request with `serve`. */
async function clientOf(serve: (socket: Socket) => void): Promise<ControlClient> {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-control-'));
  const server = createServer((socket) => socket.on('data', () => serve(socket))).listen(controlPath(folder));
  await once(server, 'listening');
  const client = await ControlClient.open(folder);
  onTestFinished(() => {
    vi.useRealTimers();
    client.close();
    server.close();
    rmSync(folder, { recursive: true });
  });
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  return client;
}

it('a request without a response may have happened', async () => {
  const client = await clientOf(() => vi.advanceTimersByTime(timeoutMsOf('cancel')));
  await expect(client.ask(CANCEL)).rejects.toMatchObject({ mayHaveHappened: true });
});

it('if the node dies, the request in flight may have happened, and a later one fails as not sent', async () => {
  const client = await clientOf((socket) => socket.destroy());
  await expect(client.ask(CANCEL)).rejects.toMatchObject({ mayHaveHappened: true });
  const later = expect(client.ask(CANCEL)).rejects.toMatchObject({ mayHaveHappened: false });
  await vi.runAllTimersAsync();
  await later;
});
