import { createCalendar } from '../../../runtime/node/index.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { readJson } from '../../../scheduler/task-files/index.js';
import type { TaskDefinition } from '../../../scheduler/index.js';
import { inNamespace, namespaceOf, taskIdOf } from '../../../scheduler/model/index.js';
import { readDefinitionsFile } from '../../../service/definitions/definitions-file.js';
import { UsageError } from '../../../terminal/usage-error.js';

/** Parses the value of a flag that takes JSON. Throws `UsageError`. */
export function jsonOption(flag: string, text: string): Plain {
  const json = text.trim();
  const read = readJson(flag, json);
  if (read.ok) return JSON.parse(json) as Plain;
  throw new UsageError(
    `${flag}: ${json === '' ? 'is empty' : read.fault.message}; expected JSON, such as '{"order": 18}' or '"text"'`,
  );
}

/** Finds a task in a definitions file, by its id or by the id of one of its runs. Throws `UsageError`. */
export function taskInFile(flag: string, file: string, id: string): TaskDefinition {
  const taskId = taskIdOf(id);
  const task = readDefinitionsFile(file, createCalendar())
    .map((read) => inNamespace(read, namespaceOf(id)))
    .find((read) => read.id === taskId);
  if (task !== undefined) return task;
  const ofRun = id === taskId ? '' : `, the task of the run ${id}`;
  throw new UsageError(`${flag}: ${file} does not define ${JSON.stringify(taskId)}${ofRun}`);
}
