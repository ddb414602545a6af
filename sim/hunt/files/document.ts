import type { Cause } from '../../races/access/cause.js';
import type { Census, Confidence } from '../../exploration/confidence.js';
import type { StrategyName, StrategySummary } from '../../exploration/strategy.js';
import type { ScenarioReport } from '../hunt.js';
import { packNumbers, unpackNumbers } from './packed-states.js';
import type { Sometimes } from '../outcomes/ending.js';
import type { Ending, FailureGroup } from '../outcomes/reduction.js';
import type { RunSummary } from '../outcomes/seed-outcome.js';
import type { SeedRange } from '../seed-range.js';
import type { Shard } from '../shard.js';

/** Incremented on changes that break readers of the document. */
const SCHEMA_VERSION = 1;

/**
 * The `--json` output for one scenario. A run's `steps` is a count, while a violation's `step` is an address,
 * `node:step`.
 */
export interface HuntDocument extends Pick<
  ScenarioReport,
  'faults' | 'findings' | 'ruledOut' | 'warnings' | 'races' | 'usage'
> {
  readonly schemaVersion: number;
  readonly scenario: string;
  /** Whether the scenario is one of Orrery's own. Set by `orrery hunt`. */
  readonly isBuiltIn?: boolean;
  /** `inline`, `threads` or `threads:K`. */
  readonly placement: string;
  readonly workers: number;
  /** The range of the whole hunt, even if this document is one shard. */
  readonly seeds: SeedRange;
  readonly shard?: Shard;
  /** The hunt stops after this many distinct failures. Null means that it runs all seeds. */
  readonly failuresWanted: number | null;
  /** The build hash. Only documents with the same hash can be merged. */
  readonly build: string;
  /** In seed order. `orrery hunt` adds the cause to each failure with a database that it has explained. */
  readonly runs: readonly (RunSummary & { readonly cause?: Cause })[];
  /** The distinct failures, in order of first occurrence. */
  readonly groups: readonly FailureGroup[];
  readonly sometimes: Sometimes;
  /**
   * The `sometimes` properties that were never satisfied. They are only listed once `sometimesAfterSeeds` seeds have
   * run. Always empty for a shard.
   */
  readonly missing: readonly string[];
  readonly ending: Ending;
  readonly explore: StrategyName;
  /** The coverage estimate. Absent if one of the merged shards had no state counts. */
  readonly confidence?: Confidence;
  /** For a shard: the abstract states that its runs reached, used to estimate the coverage of the merged hunt. */
  readonly census?: PackedCensus;
  /** Statistics of the search. Only set for strategies that choose runs based on earlier results. */
  readonly search?: StrategySummary;
}

/** The counts of abstract states (a `Census`), with the sorted state hashes delta-encoded in base64. */
export interface PackedCensus extends Pick<Census, 'runs' | 'sightings'> {
  readonly once: string;
  readonly more: string;
}

/** Decodes the state counts. Returns undefined if they are corrupt. */
export function unpackCensus({ runs, sightings, once, more }: PackedCensus): Census | undefined {
  const [seenOnce, seenMore] = [unpackNumbers(once), unpackNumbers(more)];
  if (seenOnce === undefined || seenMore === undefined) return undefined;
  return { runs, sightings, once: seenOnce, more: seenMore };
}

export interface HuntFrame extends Pick<HuntDocument, 'placement' | 'seeds' | 'build'> {
  readonly shard?: Shard;
  readonly failuresWanted: number;
  readonly explore?: StrategyName;
}

export function huntDocument(report: ScenarioReport, frame: HuntFrame, runs: readonly RunSummary[]): HuntDocument {
  const { scenario, workers, groups, sometimes, missing, ending, confidence, census, search } = report;
  const { faults = {}, findings = [], ruledOut = [], warnings = [], races, usage } = report;
  const { placement, seeds, shard, failuresWanted, build } = frame;
  return {
    schemaVersion: SCHEMA_VERSION,
    scenario: scenario.name,
    placement,
    workers,
    seeds,
    ...(shard === undefined ? {} : { shard, census: packCensus(census) }),
    failuresWanted: Number.isFinite(failuresWanted) ? failuresWanted : null,
    build,
    runs,
    groups,
    sometimes,
    missing,
    faults,
    findings,
    ruledOut,
    warnings,
    ...(races && { races }),
    ...(usage === undefined ? {} : { usage }),
    ending,
    explore: frame.explore ?? 'swarm',
    confidence,
    ...(search === undefined ? {} : { search }),
  };
}

function packCensus({ runs, sightings, once, more }: Census): PackedCensus {
  return { runs, sightings, once: packNumbers(once), more: packNumbers(more) };
}
