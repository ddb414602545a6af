import { expect, it } from 'vitest';
import type { Caller } from '../../client/roles.js';
import { confineReply } from './namespace-scope.js';

it.each([
  [{ role: 'reader' }, true],
  [{ role: 'monitor' }, false],
  [{ role: 'operator', namespace: 'shop' }, false],
])("%j sees the reserve's holders: %s", (caller, isShown) => {
  const result = { type: 'diagnosis', openBreakers: [], reserveHolders: ['order~1'] } as never;
  expect(JSON.stringify(confineReply({ ok: true, result }, caller as Caller)).includes('order~1')).toBe(isShown);
});
