import { expect, test } from 'vitest';
import type { OperatingSystem } from '../process.js';
import { Network } from './network.js';

test('freePort throws when every ephemeral port has a listener', () => {
  const network = new Network({} as OperatingSystem);
  for (let port = 32_768; port < 60_999; port++)
    network.listeners.add({ address: '::', port, isV6Only: false, accept: () => undefined });
  expect(network.freePort()).toBe(60_999);
  network.listeners.add({ address: '::', port: 60_999, isV6Only: false, accept: () => undefined });
  expect(() => network.freePort()).toThrow('bind EADDRINUSE');
});
