import Module from 'node:module';
import { expect, it, vi } from 'vitest';
import { EtcdStore } from './etcd-store.js';

const events = { respond: vi.fn(), reachable: vi.fn(), unreachable: vi.fn() };

it('says what to install if etcd3 is missing', () => {
  const finder = Module as unknown as { _resolveFilename: (name: string, ...others: unknown[]) => string };
  const finding = vi.spyOn(finder, '_resolveFilename').mockImplementation((name) => {
    throw new Error(`Cannot find module '${name}'`);
  });
  expect(() => new EtcdStore({ endpoints: ['127.0.0.1:1'] }, events)).toThrow('npm install etcd3');
  finding.mockRestore();
});

it('requires at least one endpoint', () => {
  expect(() => new EtcdStore({ endpoints: [] }, events)).toThrow('at least one host:port is needed');
});
