import type { OpenedScenario } from '../../../sim/loading/opened-scenario.js';
import type { RunResult } from '../../../sim/run.js';
import type { SavedRun } from '../../../sim/saved-run/saved-run.js';
import { describeVerdict } from '../../../sim/saved-run/verdict.js';
import { quoted, shortest } from '../../../terminal/orrery-command.js';

/**
 * Says how a run differs from its artifact, in the words of `orrery replay`. Returns undefined if it does not. The
 * fingerprint alone cannot tell, because it stays the same when only a property has changed.
 */
export function differenceFrom(saved: SavedRun, opened: OpenedScenario, result: RunResult): string | undefined {
  const how = describeOutcome(saved, result);
  if (how === undefined) return undefined;
  const changes = saved.changes(opened, shortest);
  return [
    `The artifact ${how}.`,
    ...(changes.length === 0 ? [] : [`Since it was saved, ${changes.join(', and ')}.`]),
    `The debugger shows the new run. To compare the two, run "npx orrery replay ${quoted(saved.file)}".`,
  ].join(' ');
}

function describeOutcome(saved: SavedRun, result: RunResult): string | undefined {
  const verdict = saved.compare(result);
  if (verdict !== undefined) return verdict.kind === 'reproduces' ? undefined : describeVerdict(verdict);
  const [violation] = result.violations;
  if (violation !== undefined) return `recorded no failure, but ${violation.property} fails now`;
  return saved.artifact.fingerprint === result.fingerprint ? undefined : 'recorded other events';
}
