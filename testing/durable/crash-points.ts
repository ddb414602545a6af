import type { CrashPoint } from './options.js';
import { shown } from './report.js';
import type { Trial } from './trial.js';

/** Maps each crash point of a trial, or only `chosen`, to a text such as `before write 2 (the start of sleep "a")`. */
export function crashPointsOf(
  tool: string,
  { writes }: Trial,
  chosen: CrashPoint | undefined,
): Map<CrashPoint, string> {
  const points = new Map<CrashPoint, string>();
  writes.forEach((write, index) => {
    for (const point of [`before write ${index + 1}`, `after write ${index + 1}`] as const)
      points.set(point, `${point} (${write})`);
  });
  if (chosen === undefined) return points;
  if (points.has(chosen)) return new Map([[chosen, points.get(chosen)!]]);
  throw new TypeError(
    `${tool}: point must be 'before write N' or 'after write N', with N from 1 to ${writes.length}, got ${shown(chosen)}`,
  );
}
