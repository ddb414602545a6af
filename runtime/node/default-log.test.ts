import { expect, it, onTestFinished, vi } from 'vitest';
import { printEvent } from './default-log.js';

it.each([
  ['silent', 'the connection to n2 timed out (why); one of the two nodes may be paused'],
  ['handshake-timeout', 'the connection to n2 timed out (why); one of the two nodes may be paused'],
  ['wrong-cluster', 'n2 refused the connection: why'],
])('says whether a peer has refused a connection (%s)', (code, message) => {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  printEvent('n1', { type: 'refused-by-peer', peer: 'n2', code, reason: 'why' });
  expect(write).toHaveBeenCalledWith(expect.stringContaining(message));
});
