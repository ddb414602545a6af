import { expect, test } from 'vitest';
import { createCalendar } from '../../../runtime/node/calendar.js';
import { parseSource } from '../../../service/parsing/source-text.js';
import { readDefinitions } from '../../task-files/read-definitions.js';

const read = (fields: string) =>
  readDefinitions('t.yaml', parseSource('t.yaml', `tasks: [{ id: a, schedule: now, ${fields} }]`), createCalendar());
const RUN = 'run: { shell: x }';

test('failure classes can be numbers or names, alone or in a list', () => {
  expect(read(`${RUN}, retry: { never: [64, 4xx, 40P01, TypeError], later: 429 }`).tasks[0]?.retry).toMatchObject({
    never: ['64', '4xx', '40P01', 'TypeError'],
    later: ['429'],
  });
});

test.each(['4XX', '40x', '4x', '400-499', '1..5', 'timed-out', 'lost', '"not found"', 'null', '[1]', '1, '.repeat(51)])(
  'rejects an invalid failure class: %#',
  (wrong) => {
    expect(read(`${RUN}, retry: { never: [${wrong}] }`).faults).toMatchObject([
      { field: 'tasks[0].retry.never', message: expect.stringContaining('[64, 4xx, TypeError]') },
    ]);
  },
);

test.each([
  `${RUN}, retry: { atOnce: 1 }`,
  `${RUN}, limit: { breaker: {} }`,
  `steps: [{ id: s, ${RUN}, retry: { never: 1 } }]`,
  `steps: [{ id: s, ${RUN}, undo: { ${RUN}, retry: { never: 1 } } }]`,
])('%s is valid', (fields) => {
  expect(read(fields)).toMatchObject({ tasks: [{ id: 'a' }], faults: [] });
});
