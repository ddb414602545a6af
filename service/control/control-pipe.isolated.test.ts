// A Unix socket stands in for the named pipe. checks/portable uses a real one.
import { once } from 'node:events';
import { cpSync, readFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { IS_WINDOWS, namedPipe } from '../../runtime/node/platform.js';
import { temporaryFolder } from '../../tasks/open-schedulers.fixture.js';
import { connectToPipe, servePipe } from './control-pipe.js';

vi.mock('../../runtime/node/platform.js', { spy: true });

async function serve() {
  const directory = temporaryFolder();
  if (!IS_WINDOWS) vi.mocked(namedPipe).mockImplementation((name) => join(directory, name.slice(0, 8)));
  const folder = join(directory, 'control');
  const accept = vi.fn((socket: Socket) => socket.on('data', (request) => socket.end(request)));
  const close = await servePipe(folder, accept);
  onTestFinished(close);
  return { folder, accept, close, address: namedPipe(readFileSync(join(folder, 'pipe')).toString('hex', 0, 16)) };
}

it('serves the owner, however many idle connections there are', async () => {
  const { folder, accept, address } = await serve();
  const idle = Array.from({ length: 70 }, () => connect(address).resume());
  await Promise.race(idle.map((socket) => once(socket, 'close')));
  const socket = await connectToPipe(folder);
  socket.write('status');
  expect(String(await once(socket, 'data'))).toBe('status');
  expect(accept).toHaveBeenCalledOnce();
});

it.each(['x'.repeat(16), '{"id":1,"verb":"status"}\n'])(
  'sends nothing to a client that starts with %j',
  async (text) => {
    const { accept, address } = await serve();
    expect(await connect(address).end(text).toArray()).toEqual([]);
    expect(accept).not.toHaveBeenCalled();
  },
);

it("refuses a process that has taken a dead node's pipe", async () => {
  const { folder, address, close } = await serve();
  cpSync(folder, `${folder}-stale`, { recursive: true });
  close();
  await expect(connectToPipe(folder)).rejects.toMatchObject({ code: 'ENOENT' });
  const other = createServer((socket) => socket.pipe(socket)).listen(address);
  onTestFinished(() => void other.close());
  await expect(connectToPipe(`${folder}-stale`)).rejects.toThrow('did not identify itself');
});
