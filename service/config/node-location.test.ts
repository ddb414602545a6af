import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../tasks/open-schedulers.fixture.js';
import { readConfig } from './config.js';
import { readLocation } from './node-location.js';

const VALID = { node: 'n1', cluster: 'c', coordinator: 'raft', listen: '127.0.0.1:7101', dataDirectory: '../data' };

function fileWith(settings: object): string {
  const file = join(temporaryFolder(), 'orrery.yaml');
  writeFileSync(file, JSON.stringify({ ...VALID, ...settings }));
  return file;
}

it.each([{}, { dataDirectory: '/var/data', peers: { n2: '[::1]:7102' } }])(
  'agrees with readConfig: %j',
  async (settings) => {
    const file = fileWith(settings);
    const { dataDirectory, node, listen, peers } = readConfig(file);
    expect(await readLocation(file)).toEqual({ dataDirectory, node, listen, peers });
  },
);

it('finds a node while another setting is invalid', async () => {
  expect(await readLocation(fileWith({ slots: 'many' }))).toMatchObject({ node: 'n1' });
});

it.each([{ dataDirectory: '' }, { node: 1 }, { listen: '7101' }, { peers: null }, { peers: { n2: 7102 } }])(
  'reports %j with the errors of the other settings',
  async (settings) => {
    const rejected = expect(readLocation(fileWith({ ...settings, slots: 'many' }))).rejects;
    await rejected.toThrow(Object.keys(settings)[0]);
    await rejected.toThrow('slots');
  },
);
