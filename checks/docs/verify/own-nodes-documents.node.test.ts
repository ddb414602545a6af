import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { writeProject } from '../../../sim/process/simulate.fixture.js';
import { freePort } from '../../../test-support/free-port.js';

it.each(['gossip', 'lease-coordinator'])('the program of %s.md prints what the page shows', async (name) => {
  const page = readFileSync(`docs/simulation/${name}.md`, 'utf8');
  const [, written = '', output] = /```js\n([^]*?)```[^]*?```text\n([^]*?)```/.exec(page) ?? [];
  let program = written;
  for (const [port] of written.matchAll(/port: \d+/g))
    program = program.replace(`${port} `, `port: ${await freePort()} `);
  const cwd = writeProject({ 'main.mjs': program });
  const printed = await promisify(execFile)(process.execPath, ['main.mjs'], { cwd, timeout: 120_000 });
  expect(printed).toEqual({ stdout: output, stderr: '' });
});
