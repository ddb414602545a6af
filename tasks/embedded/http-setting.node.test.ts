import { expect, it } from 'vitest';
import { runHere } from '../../cli/command-line.fixture.js';
import { freePort } from '../../test-support/free-port.js';
import { temporaryFolder, testScheduler } from '../open-schedulers.fixture.js';

it('one setting gives a folder a read-only dashboard and the command line', async () => {
  const [folder, http] = [temporaryFolder(), `127.0.0.1:${await freePort()}`];
  const orrery = (...args: string[]) => runHere(folder, ...args, '--folder', folder);
  expect(await orrery('status')).toMatchObject({ code: 2, stderr: expect.stringContaining('"http"') });
  await testScheduler({ folder, http }).scheduler.start();
  expect(await (await fetch(`http://${http}`)).text()).toContain('<title>');
  expect(await (await fetch(`http://${http}/api/v1/caller`)).json()).toMatchObject({ mayChange: false });
  expect([await orrery('status'), await orrery('backup', 'b')]).toMatchObject([{ code: 0 }, { code: 0 }]);
});

it.each([
  ['0.0.0.0:0', 'http: 0.0.0.0 is not a loopback address'],
  [7200, 'http.listen: expected HOST:PORT'],
  [{ listen: '127.0.0.1:0', token: 'x' }, '"token"'],
])('rejects http: %o', async (http, message) => {
  await expect(testScheduler({ folder: temporaryFolder(), http: http as never }).scheduler.start()).rejects.toThrow(
    message,
  );
});
