// All exercises by name. `application/themes.ts` and `application/operating-exercises.ts` say which seeds can run each.
import type { Scheduler } from '../../../../tasks/index.js';
import { report } from '../../application/observations.js';
import type { Exercise } from '../../application/themes.js';
import * as attempts from './attempts.js';
import * as library from './library/index.js';
import * as operating from './operating/index.js';
import * as races from './races.js';

const EXERCISES: Record<Exercise, (scheduler: Scheduler) => Promise<void>> = {
  ...attempts,
  ...library,
  ...operating,
  ...races,
};

export function runExercise(name: Exercise, scheduler: Scheduler): Promise<void> {
  return EXERCISES[name](scheduler).catch((error: unknown) =>
    report({ type: 'exercise-failed', message: `${name} threw ${String(error)}` }),
  );
}
