import { simulateServers } from 'orrery/vitest';
import { expect } from 'vitest';
import { call } from './call.mjs';

simulateServers('node-red', {
  servers: { app: './node_modules/node-red/red.js' },
  async client() {
    const flow = [{ id: 'note', type: 'tab', label: 'hello' }];
    // This avoids /library, which responds before it has written the file. A reload reads the flows from the disk.
    await call('http://app:1880/flows', flow);
    await call('http://app:1880/flows', [], { headers: { 'node-red-deployment-type': 'reload' } });
    expect(await call('http://app:1880/flows')).toEqual(flow);
  },
});
