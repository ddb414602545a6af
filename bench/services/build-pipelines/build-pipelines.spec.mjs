import assert from 'node:assert/strict';
import { simulateServers } from 'orrery/vitest';
import { ann, bob, concurrently, serversFor } from '../testing.mjs';

simulateServers('build-pipelines', {
  servers: serversFor(import.meta.url, { replicas: 2 }),
  seeds: 40,
  async client() {
    const { id } = await ann.ok('POST', '/pipelines', { branch: 'main', steps: ['compile', 'lint'] });

    const [cancel, result] = await concurrently(
      () => ann.send('POST', `/pipelines/${id}/cancel`),
      () => bob.send('POST', `/pipelines/${id}/steps/compile/result`, { file: 'app.tgz' }),
    );

    assert(cancel.status === 200, 'BUG: a running pipeline could not be cancelled');
    assert([200, 409].includes(result.status), "BUG: a step's result was neither accepted nor declined");
  },
});
