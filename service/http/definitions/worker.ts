import { createCalendar } from '../../../runtime/node/calendar.js';
import { readDefinitions } from '../../../scheduler/task-files/index.js';
import type { TaskDefinition } from '../../../scheduler/index.js';
import { interpretText } from '../../parsing/source-text.js';
import { DocumentTooLarge, FileFaultsError } from '../../parsing/yaml-text.js';
import { plainText, type RouteRequest, type Reply } from '../route.js';

/** A request body with task definitions. Unless `mayBeEmpty` is set, it must define at least one task. */
export type Sent = Pick<RouteRequest, 'body' | 'type'> & { readonly mayBeEmpty?: boolean };

/** Parses the tasks in a request body, or returns a 400 or 413 response. */
export function definitionsIn({ body, type, mayBeEmpty = false }: Sent): readonly TaskDefinition[] | Reply {
  const name = /json/i.test(type) ? 'definitions.json' : 'definitions.yaml';
  try {
    return interpretText(name, body, (root) => {
      const { tasks, faults } = readDefinitions(name, root, createCalendar(), { mayBeEmpty });
      if (faults.length === 0) return tasks;
      throw new FileFaultsError(faults);
    });
  } catch (error) {
    if (error instanceof DocumentTooLarge) return tooLargeToRead(error.limitMb);
    if (error instanceof FileFaultsError) return plainText(400, error.message);
    throw error;
  }
}

export function tooLargeToRead(limitMb: number): Reply {
  return plainText(413, `these definitions could not be read within ${limitMb} MB; send fewer at a time`);
}
