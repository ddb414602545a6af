import { connect } from 'node:http2';
import { text } from 'node:stream/consumers';
import { simulateServers } from 'orrery/vitest';
import { expect } from 'vitest';

const api = {
  module: './replica.mjs',
  env: { TZ: 'Asia/Tokyo' },
  replaceModules: { 'native-addon': new URL('./stand-in.mjs', import.meta.url) },
};
const options = { faults: 'none', seeds: 1, shrinkRuns: 1, timeoutMs: 500_000 };
simulateServers('right', {
  ...options,
  servers: { api: { ...api, replicas: 2 } },
  async client() {
    const ids = new Set();
    for (let n = 0; n < 60 && ids.size < 2; n++) ids.add((await (await fetch('http://api')).json()).id);
    expect(ids.size).toBe(2);
    await expect((await fetch('http://api-2')).json()).resolves.toMatchObject({ greeting: 'hello', hour: 9 });
    expect(await text(connect('http://api:81').request())).toBe('42');
  },
});
simulateServers('wrong', {
  ...options,
  out: process.env.COMPAT_OUT,
  servers: { till: '../../stored/0.4.0/simulator/till.mjs' },
  client: async () => expect(await (await fetch('http://till')).text()).toBe('7'),
});
