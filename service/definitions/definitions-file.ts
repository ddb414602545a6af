import type { Calendar } from '../../runtime/ports.js';
import { LIMITS, type TaskDefinition } from '../../scheduler/model/index.js';
import { readDefinitions, type ReadOptions } from '../../scheduler/task-files/index.js';
import { interpretFile } from '../parsing/source-text.js';
import { FileFaultsError } from '../parsing/yaml-text.js';

/** Reads task definitions from a YAML or JSON file. Throws FileFaultsError with the position of every error. */
export function readDefinitionsFile(
  file: string,
  calendar: Calendar,
  options: ReadOptions = {},
): readonly TaskDefinition[] {
  return interpretFile(file, LIMITS.fileBytes, (root) => {
    const { tasks, faults } = readDefinitions(file, root, calendar, options);
    if (faults.length > 0) throw new FileFaultsError(faults);
    return tasks;
  });
}
