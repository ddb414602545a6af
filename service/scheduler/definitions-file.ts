import type { Calendar } from '../../runtime/ports.js';
import { NO_TASK } from '../../scheduler/definitions/read-definitions.js';
import { LIMITS, readDefinitions, type TaskDefinition } from '../../scheduler/index.js';
import { readSource } from '../files/source-text.js';
import { FileFaultsError } from '../files/yaml-text.js';

/** Reads task definitions from a YAML or JSON file. Throws FileFaultsError with file, line and field of every fault. */
export function readDefinitionsFile(file: string, calendar: Calendar): readonly TaskDefinition[] {
  const { tasks, faults } = readDefinitions(file, readSource(file, LIMITS.fileBytes), calendar);
  if (faults.length > 0) throw new FileFaultsError(faults);
  return tasks;
}

/** The same of the file that says what is in force on a cluster, which may be nothing: `tasks: []`. */
export function readDeclaredFile(file: string, calendar: Calendar): readonly TaskDefinition[] {
  const { tasks, faults } = readDefinitions(file, readSource(file, LIMITS.fileBytes), calendar);
  if (faults.some(({ message }) => message !== NO_TASK)) throw new FileFaultsError(faults);
  return tasks;
}
