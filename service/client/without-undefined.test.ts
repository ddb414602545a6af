import { expect, it } from 'vitest';
import { withoutUndefined } from './without-undefined.js';

it('leaves a sparse array for validation, because visiting its holes can take minutes', () => {
  const sparse = Object.assign([], { 200_000: 'x' });
  expect(withoutUndefined({ sparse }).sparse).toBe(sparse);
  expect(withoutUndefined([{ none: undefined }])).toStrictEqual([{}]);
});
