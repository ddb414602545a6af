import { afterAll, beforeAll, expect, it } from 'vitest';
import { REMOTE_PATH } from '../../control/endpoints.js';
import { Client } from '../../../tasks/remote/client.js';
import { ServedNode, tokenOf } from '../served-node.fixture.js';

const node = new ServedNode();
const token = tokenOf('operator');
beforeAll(() => node.start());
afterAll(() => node.remove());

const line = (dryRun: boolean): string =>
  JSON.stringify({
    id: 1,
    verb: 'change-matching',
    change: 'cancel',
    attributes: { customer: 'acme' },
    fromMs: 5,
    dryRun,
  });

it.each<[string, (dryRun: boolean) => [path: string, body: string]]>([
  ['the command line', (dryRun) => [`${REMOTE_PATH}change-matching`, line(dryRun)]],
  ['the library', (dryRun) => ['requests', line(dryRun)]],
  ['the HTTP API', (dryRun) => [`bulk/cancel-matching?attributes=customer=acme&fromMs=5&dryRun=${dryRun}`, '']],
])('a bulk change by %s is logged with its filter and runs, and a dry run as such', async (_, requestOf) => {
  const invoice = new Client({ url: node.url(), token }).task('invoice');
  const run = await invoice.submit(null, { delayMs: 3_600_000, attributes: { customer: 'acme' } });
  const logged = async (dryRun: boolean): Promise<unknown> => {
    const from = node.logged.length;
    await (await node.fetch(token, ...requestOf(dryRun))).text();
    return node.logged.slice(from).find(({ about }) => 'dryRun' in Object(about))?.['about'];
  };
  const [dry, real] = [await logged(true), await logged(false)];
  expect(real).toMatchObject({ attributes: 'customer=acme', dryRun: 'false', fromMs: '5', count: '1', runs: run.id });
  expect(dry).toEqual({ ...Object(real), dryRun: 'true' });
});
