import { simulateServers } from 'orrery/vitest';
import { expect } from 'vitest';
import { call, retry } from './requests.js';

simulateServers('no acknowledged like is lost', {
  servers: {
    app: { module: './lost-update/fixed.js', replicas: 2 },
    database: { module: './database.js', role: 'sink' },
  },
  faults: {},
  seeds: 10,
  async client() {
    const like = () => retry(() => call('POST', 'http://app/likes'));
    await Promise.all([like(), like(), like()]);
    const likes = await retry(() => call('GET', 'http://database/likes'));
    expect(likes).toBeGreaterThanOrEqual(3);
  },
});
