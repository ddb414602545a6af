import { expect, it, vi } from 'vitest';
import { metricsPart } from '../http/metrics-part.js';

vi.mock('../packaging/package-files.js', () => ({
  IS_BUNDLED: false,
  requireInstalled: { resolve: { paths: () => [] } },
}));

it('without prom-client, the node still starts and /metrics says what to install', async () => {
  const { part, route } = metricsPart(() => undefined, '.');
  expect(part).toEqual({});
  const asked = {
    named: {},
    query: new URLSearchParams(),
    body: '',
    type: '',
    headers: {},
    peer: '',
    caller: { name: 'ann', role: 'monitor' },
  } as const;
  expect(await route.respond(asked)).toMatchObject({
    status: 501,
    body: expect.stringContaining('npm install prom-client'),
  });
});
