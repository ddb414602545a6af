import type { KeptRegression } from '../../../sim/artifact/regressions.js';
import type { Violation } from '../../../sim/properties/property.js';
import { Usage } from '../../../sim/properties/usage.js';
import { isAutomatic } from '../../../sim/protocol-checks/automatic.js';
import type { RunResult } from '../../../sim/run.js';
import type { Scenario } from '../../../sim/scenario.js';
import { PropertyUsage } from '../../../sim/usage/property-findings.js';
import { quoted } from '../../../terminal/orrery-command.js';
import type { SavedRun } from '../../../sim/saved-run/saved-run.js';
import { decideFinding, type Finding, type FindingKind } from '../../../sim/usage/findings.js';
import { isStalenessGuessed, staleReasons } from '../../../sim/saved-run/staleness.js';
import type { ReplayVerdict } from '../../../sim/saved-run/verdict.js';
import { openSavedRun } from '../../runs/open-run.js';

/**
 * The result of replaying one saved failure on this build. `verdict` is undefined if the replay hung, or if the file
 * records no violation.
 */
export interface RegressionReport {
  readonly kept: KeptRegression;
  readonly verdict: ReplayVerdict | undefined;
  readonly isFailing: boolean;
  /** Set if the run did not finish. */
  readonly hang?: string;
  /** Why the run may pass even if its bug is back. */
  readonly stale: readonly Finding[];
  readonly wallMs: number;
}

export async function checkRegression(kept: KeptRegression, timeoutS: number | undefined): Promise<RegressionReport> {
  const { artifact, file } = kept;
  const saved = openSavedRun(file, artifact);
  const replayed = await saved.rerun(timeoutS);
  if ('hang' in replayed) return { kept, verdict: undefined, isFailing: true, stale: [], ...replayed };
  const { scenario, result } = replayed;
  const then = saved.violation;
  const finding = (kind: FindingKind, problem: string): Finding =>
    decideFinding({ kind, name: kept.name, problem }, { seeds: 1, isWhole: true });
  const kind = isStalenessGuessed(artifact) ? 'advice' : 'stale-regression';
  const report = {
    kept,
    verdict: saved.compare(result),
    isFailing: result.verdict === 'failed',
    stale: staleReasons(artifact, result).map((reason) => finding(kind, reason)),
  };
  if (then === undefined || report.isFailing) return { ...report, wallMs: result.wallMs };

  // A minimised run stops at its violation, but a change in timing can make the same bug show later.
  const startedMs = performance.now();
  const { cutAtMs } = artifact;
  const whole = cutAtMs === undefined ? result : await saved.uncut.tryRerun(timeoutS);
  const doubt =
    typeof whole === 'string'
      ? `the run cannot continue after ${cutAtMs} ms: ${whole}`
      : (describeLaterFailure(file, whole) ??
        (await describeFailureAtEnd(saved, whole, timeoutS)) ??
        whyUnchecked(scenario, then, whole));
  const stale = doubt === undefined ? report.stale : [finding('stale-regression', doubt), ...report.stale];
  return { ...report, stale, wallMs: result.wallMs + performance.now() - startedMs };
}

/**
 * The minimiser may have removed requests that the rest of the run needs. A later failure therefore only makes the
 * regression stale.
 */
function describeLaterFailure(file: string, { violations }: RunResult): string | undefined {
  const later = violations.find(({ foundAtEnd }) => foundAtEnd === undefined);
  if (later === undefined) return undefined;
  return `${later.property} fails at ${later.atMs} ms, after the saved run has ended; see orrery replay ${quoted(file)} --uncut`;
}

/** A check at the end may need a request that the minimiser removed, so the run before minimising decides. */
async function describeFailureAtEnd(
  saved: SavedRun,
  whole: RunResult,
  timeoutS: number | undefined,
): Promise<string | undefined> {
  // Only the saved property counts, because the original run's other requests may no longer fit the scenario.
  const isSaved = ({ property }: Violation): boolean => property === saved.violation?.property;
  if (!whole.violations.some(isSaved)) return undefined;
  const original = await saved.original?.uncut.tryRerun(timeoutS);
  const violation = typeof original === 'object' ? original.violations.find(isSaved) : undefined;
  return violation && `${violation.property} fails in the run from which it was minimised: ${violation.message}`;
}

/** Says why the property that once failed could not have failed in this run. */
function whyUnchecked(scenario: Scenario, { property, kind }: Violation, whole: RunResult): string | undefined {
  // These are the simulator's own checks, which every run has.
  if (kind === 'crash' || isAutomatic(scenario, property)) return undefined;
  const { properties } = scenario;
  const section = (['always', 'eventually'] as const).find((name) => Object.hasOwn(properties[name] ?? {}, property));
  if (section === undefined) return `the scenario no longer has the property ${property}`;
  if (section === 'eventually' && whole.progressNotOwed !== undefined)
    return `the property ${property} was not checked: ${whole.progressNotOwed}`;
  const usage = new Usage(whole.usage);
  const name = `${section}.${property}`;
  if (usage.factsOf(name, 'excused').length > 0 && usage.factsOf(name, 'checked').length === 0)
    return `the property ${property} excused everything that it saw`;
  return new PropertyUsage(usage, name).hasCheckedNothing ? `the property ${property} checked nothing` : undefined;
}
