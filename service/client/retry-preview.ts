import type { PlannedStep } from '../../scheduler/retries/index.js';

const STEPS_MAX = 1_000;

/** What the command line and the dashboard show for each action. */
export const RETRY_ACTION_LABELS: Readonly<Record<PlannedStep['action'], string>> = {
  keep: 'kept',
  'keep-failure': 'kept as a failure, which the function caught',
  repeat: 'runs again with the same key',
  'repeat-with-new-key': 'runs again with a new key',
  wait: 'waits again',
  continue: 'continues where it stopped',
};

export const RETRY_ACTIONS = Object.keys(RETRY_ACTION_LABELS) as PlannedStep['action'][];

/** What a retry would do. */
export type RetryPreview = {
  /** Why the retry would be refused. */
  readonly refusal: string | null;
  readonly steps: Pick<PlannedStep, 'path' | 'kind' | 'action'>[];
  /** The number of steps that are not listed. Kept steps are left out first. */
  readonly omitted: number;
};

/** @param all The steps of the retry, or the reason to refuse it. */
export function previewOf(all: readonly PlannedStep[] | string): RetryPreview {
  if (typeof all === 'string') return { refusal: all, steps: [], omitted: 0 };
  let surplus = all.length - STEPS_MAX;
  const listed = all.filter(({ action }) => action !== 'keep' || surplus-- <= 0).slice(0, STEPS_MAX);
  const steps = listed.map(({ path, kind, action }) => ({ path, kind, action }));
  return { refusal: null, steps, omitted: all.length - steps.length };
}
