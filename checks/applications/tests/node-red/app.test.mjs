import { simulateServers } from 'orrery/vitest';
import { expect } from 'vitest';
import { call } from './call.mjs';

simulateServers('node-red', {
  servers: { app: './node_modules/node-red/red.js' },
  async client() {
    const flow = [{ id: 'note', type: 'comment', name: 'hello' }];
    await call('http://app:1880/library/local/flows/saved.json', flow);
    expect(await call('http://app:1880/library/local/flows/saved.json')).toEqual(flow);
  },
});
