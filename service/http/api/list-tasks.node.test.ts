import { expect, it } from 'vitest';
import { BusyApi, ids, type Where } from '../../../scheduler/api-actor/lists/busy-api.fixture.js';
import type { SchedulerRequest } from '../../../scheduler/requests/messages.js';
import type { SchedulerReply } from '../../client/scheduler-client.js';
import { findRuns } from './list-tasks.js';

/** An upper bound on the number of store reads needed to list the runs in all states. */
const READINGS = 14;

function listAmid(api: BusyApi, change: () => void): ReturnType<typeof findRuns> {
  const ask = async (request: SchedulerRequest): Promise<SchedulerReply> =>
    ({ ok: true, result: api.askAmid(request, change) }) as SchedulerReply;
  return findRuns({ ask }, { limit: 5 });
}

it.each<[Where, Where, number, number]>([
  ['due', 'work', 0, 0],
  ['work', 'due', 0, 0],
  ['work', 'due', 4, 4],
  ['work', 'done', 0, 0],
  ['due', 'work', 20, 0],
  ['due', 'done', 20, 0],
])(
  'lists a run exactly once while it moves from %s to %s, with %i pending and %i running',
  async (from, to, waiting, running) => {
    for (let at = 0; at < READINGS; at++) {
      const api = new BusyApi();
      api.move(['a=1'], from);
      api.move(ids(waiting, 'b'), 'due', 500);
      api.move(ids(running, 'c'), 'work');
      let readings = 0;
      const list = await listAmid(api, () => api.move(readings++ === at ? ['a=1'] : [], to));
      const shown = 'found' in list ? list.found.filter(({ task }) => task.id === 'a') : [];
      expect(shown, `moved after reading ${at}`).toHaveLength(1);
      expect(readings).toBeLessThan(READINGS);
    }
  },
);

it.each([6, 9, 20])('returns rows and a cursor for each state, with %i runs in each', async (count) => {
  const api = new BusyApi();
  for (const where of ['due', 'work', 'done'] as const) api.move(ids(count, where), where);
  expect(await listAmid(api, () => undefined)).toMatchObject({
    found: { length: 15 },
    nextPending: '100,due=1004',
    nextRunning: `100,${ids(count, 'work').at(-5)}`,
    next: `100,${ids(count, 'done').at(-5)}`,
  });
});
