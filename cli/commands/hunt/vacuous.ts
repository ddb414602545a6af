import type { ScenarioReport } from '../../../sim/hunt/hunt.js';
import { SOMETIMES_AFTER_SEEDS } from '../../../sim/hunt/outcomes/ending.js';
import type { HuntFlags } from './flags.js';

interface Findings extends Pick<ScenarioReport, 'totals' | 'ending' | 'missing' | 'ruledOut' | 'warnings'> {
  readonly isBuiltIn: boolean;
}

/** Whether a hunt tested too little for a pass to count. */
export function isVacuous(findings: Findings, { failOnWarnings }: Pick<HuntFlags, 'failOnWarnings'>): boolean {
  const { totals, ending, missing, ruledOut = [], warnings = [], isBuiltIn } = findings;
  return (
    missing.length > 0 ||
    ruledOut.length > 0 ||
    // A shard that was assigned no seeds ends as `finished`.
    (totals.seeds === 0 && ending === 'time-budget') ||
    (failOnWarnings === true && warnings.length > 0) ||
    // A user's scenario only gets a warning about a check that excused everything.
    (isBuiltIn && hasIdleCheck(totals))
  );
}

function hasIdleCheck({ seeds, exemptions = {} }: Findings['totals']): boolean {
  return (
    seeds >= SOMETIMES_AFTER_SEEDS &&
    Object.values(exemptions).some(({ checked, excused }) => checked === 0 && excused > 0)
  );
}
