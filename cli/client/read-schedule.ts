import type { KnownSchedule } from '../../scheduler/requests/index.js';
import type { NodeClient, Result } from './with-node.js';

export async function readSchedule(client: NodeClient, taskId: string): Promise<KnownSchedule | undefined> {
  return ((await client.ask({ verb: 'schedules', limit: 1, task: taskId })) as Result<'schedules'>).schedules[0];
}
