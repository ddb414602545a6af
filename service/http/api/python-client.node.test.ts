import { execFile } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { ServedNode, tokenOf } from '../served-node.fixture.js';

/** Where `.ci/install-programs` installs the Python client generator. */
const PROGRAMS = join(homedir(), '.cache/orrery/python/bin');
const isInstalled = existsSync(join(PROGRAMS, 'openapi-python-client'));
if (!isInstalled)
  console.warn('skipped: the Python client, because its generator is missing; .ci/install-programs installs it');

it.skipIf(!isInstalled)(
  'a client in Python, generated from the OpenAPI document, submits a task and reads its result',
  async () => {
    const node = new ServedNode();
    onTestFinished(() => node.remove());
    await node.start();
    const env = {
      PATH: PROGRAMS,
      PYTHONPATH: node.folder,
      ORRERY_URL: node.url().origin,
      ORRERY_TOKEN: tokenOf('operator'),
    };
    const run = (program: string, ...args: string[]) => promisify(execFile)(program, args, { cwd: node.folder, env });
    writeFileSync(node.file('openapi.json'), await (await node.fetch(tokenOf('reader'), 'openapi.json')).text());
    await run('openapi-python-client', 'generate', '--path', 'openapi.json', '--meta', 'none', '--fail-on-warning');
    const { stdout } = await run('python', resolve('examples/python-client/round_trip.py'));
    expect(stdout).toBe('{"isOpen": false, "shops": ["Wien", null], "sold": 2.5}\nsales SUCCEEDED on n1\n');
  },
);
