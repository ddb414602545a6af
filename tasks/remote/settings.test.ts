import { expect, test } from 'vitest';
import { clusterOf } from './settings.js';
import { workerSettingsOf } from './worker-settings.js';

test.each([
  [{ url: [] }, 'url: has 0 addresses'],
  [{ requestTimeoutMs: '5s' }, 'requestTimeoutMs: expected a whole number from 100 to 600000, got string'],
  [{ name: 'a/b' }, 'name: "a/b" is not valid'],
  [{ labels: 'gpu' }, 'labels: expected an array'],
])('%j is refused', (settings: object, message) => {
  expect(() => [clusterOf({ url: 'https://a.invalid', ...settings }), workerSettingsOf(settings)]).toThrow(message);
});
