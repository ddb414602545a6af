import { expect, it } from 'vitest';
import { defaultConfigOf } from './default-config.js';
import { configOf } from './node-config.js';

it.each([{ folder: 'data' }, { folder: '/data/../n1/', slots: 1 }, { folder: '.', slots: 1024, log: () => undefined }])(
  'gives the same configuration as the schema for %o',
  (settings) => {
    expect(defaultConfigOf(settings)).toEqual(configOf(settings));
  },
);

it.each([
  { config: 'n1.yaml' },
  { folder: '' },
  { folder: import.meta.filename },
  ...[0, 1025, 1.5, '4', null].map((slots) => ({ folder: 'data', slots })),
  { folder: 'data', labels: ['gpu'] },
  { folder: 'data', misspelt: 1 },
])('leaves %o to the schema', (settings) => {
  expect(defaultConfigOf(settings as never)).toBeUndefined();
});
