import { expect, test } from 'vitest';
import { readRunLogs } from './run-logs.js';

test('onGap is called once for each member whose logs are missing from any page', async () => {
  const pages = [['n2'], [], ['n2', 'n3']];
  const readLogs = async () => ({ lines: [], next: '', unreachable: pages.shift(), hasMore: pages.length > 0 });
  const gaps: unknown[] = [];
  const options = { onGap: (gap: unknown) => gaps.push(gap) };
  await readRunLogs(() => ({ readLogs }) as never, {} as never, 'a=1', options, new AbortController().signal).next();
  expect(gaps).toEqual([{ member: 'n2' }, { member: 'n3' }]);
});
