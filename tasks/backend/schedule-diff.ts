import { fileURLToPath } from 'node:url';
import { assert } from '../../runtime/assert.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import { readChanges, type DeclaredChange } from '../../service/definitions/declared-schedules.js';
import { readDefinitionsFile } from '../../service/definitions/definitions-file.js';
import type { Backend } from './backend.js';
import { TaskRejected } from '../errors.js';
import { sendRequest } from '../requests.js';

/**
 * Implements `Schedules.diff`: compares a definitions file with the cluster, and returns what applying it would change.
 */
export async function diffSchedules(file: string | URL, backend: () => Backend): Promise<readonly DeclaredChange[]> {
  const path = file instanceof URL ? fileURLToPath(file) : file;
  if (typeof path !== 'string') throw new TaskRejected(`${String(path)} is not a file path or URL`);
  const tasks = readDefinitionsFile(path, createCalendar(), { mayBeEmpty: true });
  const ask: Parameters<typeof readChanges>[0] = async (request) => {
    const responseType = request.type === 'show' ? 'shown' : 'schedules';
    return { ok: true, result: await sendRequest(backend(), request, responseType) };
  };
  const changes = await readChanges(ask, tasks, { coordinator: backend().coordinator });
  assert(changes !== undefined, 'ask throws if the cluster does not respond');
  return changes;
}
