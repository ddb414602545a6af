import { expect, it } from 'vitest';
import { BusyDoor, type Where } from '../../../scheduler/api/lists/busy-door.fixture.js';
import type { SchedulerRequest } from '../../../scheduler/api/messages.js';
import type { SchedulerReply } from '../../scheduler/scheduler-client.js';
import { findExecutions } from './list-tasks.js';

/** More than a list of all states takes. */
const READINGS = 24;

it.each<[Where, Where, number]>([
  ['due', 'work', 0],
  ['work', 'due', 0],
  ['work', 'done', 0],
  ['claimable', 'due', 0],
  ['due', 'work', 9],
  ['due', 'done', 9],
])('a list of all states has once what goes from %s to %s, while %i others wait', async (from, to, others) => {
  for (let at = 0; at < READINGS; at++) {
    const door = new BusyDoor();
    door.move(['a=1'], from);
    for (let n = 0; n < others; n++) door.move([`b=${n}`], 'due', 500);
    let readings = 0;
    const change = (): void => door.move(readings++ === at ? ['a=1'] : [], to);
    const ask = async (request: SchedulerRequest): Promise<SchedulerReply> =>
      ({ ok: true, result: door.askAmid(request, change) }) as SchedulerReply;
    const list = await findExecutions({ ask }, { limit: 5 });
    const shown = 'found' in list ? list.found.filter(({ task }) => task.id === 'a') : [];
    expect(shown, `moved after reading ${at}`).toHaveLength(1);
    expect(readings).toBeLessThan(READINGS);
  }
});
