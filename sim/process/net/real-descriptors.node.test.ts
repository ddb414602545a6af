import { execFileSync } from 'node:child_process';
import { closeSync, constants, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { simulateProgram, writeProject } from '../simulate.fixture.js';

test.skipIf(process.platform === 'win32')('a socket cannot write to a real file descriptor', async () => {
  const path = join(writeProject({}), 'pipe');
  execFileSync('mkfifo', [path]);
  const fd = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  onTestFinished(() => closeSync(fd));
  const { violation } = await simulateProgram(
    `import net from 'node:net'; new net.Socket({ fd: ${fd}, readable: false }).write('escaped');`,
  );
  expect(violation).toMatch(/^process-unsupported: .*main\.mjs:1/);
  expect(() => readSync(fd, Buffer.alloc(10))).toThrow(/EAGAIN/);
});
