import { explore } from 'orrery/hunt';
import { simulate } from 'orrery/vitest';
import { expect, test } from 'vitest';
import { sized } from '../../checks/vitest/long-run.fixture.js';
import fixed from './scenario-fixed.js';
import buggy from './scenario.js';

test('the buggy server sells a seat twice', async () => {
  const { failure } = await explore(buggy);
  expect(failure?.result.violations[0]?.message).toContain("'201,201' == '201,409'");
});

simulate('the fixed server sells a seat once', fixed, { seeds: sized(5, 200) });
