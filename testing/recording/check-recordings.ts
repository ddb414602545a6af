import { getOrInsert } from '../../runtime/collections/lists.js';
import { checkRealRun, type RealRunCheck } from '../../props/recorded/check-real-run.js';
import { isCutShort, observedWithEnds, type IncarnationHistory } from '../../props/recorded/incarnation-history.js';
import { findUncheckable, steadyTasksOf } from '../../props/recorded/checkable-properties.js';
import { inCausalOrder, readJournal, type Journal } from '../../runtime/node/index.js';
import { coordinatorOf } from '../../service/config/coordinators.js';
import type { RecordedProgram } from '../../service/recording/recorded-program.js';
import type { EndOfRun } from '../../sim/index.js';
import { UsageError } from '../../terminal/usage-error.js';

export interface RecordingCheckOptions {
  /** The data directory of the mock external service. Its journal has the tasks' side effects. */
  readonly sink?: string;
  /** The time at which to check liveness, in milliseconds since the Unix epoch. */
  readonly settled?: number;
}

export interface RecordingVerdict extends RealRunCheck {
  readonly observations: number;
  /**
   * The number of observations that were not checked. If one node stops recording but keeps running, later observations
   * on other nodes may depend on events that were not recorded, so they are skipped.
   */
  readonly observationsLeftOut: number;
}

/**
 * Checks the nodes' observations against the scheduler's properties. Only the period covered by all recordings is
 * checked.
 */
export function checkRecordedProperties(
  program: RecordedProgram,
  incarnations: readonly IncarnationHistory[],
  state: EndOfRun['state'],
  { sink, settled }: RecordingCheckOptions,
): RecordingVerdict {
  const nodes = [...new Set(incarnations.map(({ node }) => node))];
  const journals = nodes.map((node): Journal => {
    const records = observedWithEnds(incarnations.filter((recorded) => recorded.node === node));
    return { headers: [], records, tornBytes: 0 };
  });
  const all = inCausalOrder(sink === undefined ? journals : [...journals, journalOfSink(sink)]);
  const cutShort = incarnations.filter((recorded) => isCutShort(recorded, incarnations));
  // A node may have kept running after its recording ended. Later observations on other nodes may then depend on
  // unrecorded events. So stop at the Lamport time where the first such recording ends.
  const lastLamport = Math.min(...cutShort.map(({ lamport }) => lamport));
  const records = all.filter(({ lamport }) => lamport <= lastLamport);
  const uncheckable = findUncheckable(incarnations, records);
  const outcome = checkRealRun({
    coordinator: coordinatorOf(program),
    records,
    tasks: steadyTasksOf(incarnations),
    ...(settled !== undefined && {
      settledUs: settled * 1000,
      core: nodesUpAt(settled * 1000, incarnations, cutShort),
    }),
    state,
    whyNotChecked: (property) => uncheckable.get(property),
  });
  return { ...outcome, observations: records.length, observationsLeftOut: all.length - records.length };
}

/**
 * Returns the nodes that were recording at `atUs`. Throws `UsageError` if there are none, or if a recording was cut
 * short before that time.
 */
function nodesUpAt(
  atUs: number,
  incarnations: readonly IncarnationHistory[],
  cutShort: readonly IncarnationHistory[],
): readonly string[] {
  const up = incarnations.filter(({ startUs, endUs }) => startUs <= atUs && atUs <= endUs);
  if (up.length > 0 && cutShort.every(({ endUs }) => atUs <= endUs)) return up.map(({ node }) => node);
  throw new UsageError(
    '--settled: the recordings do not cover that time. Run without --settled to see their time ranges.',
  );
}

/**
 * Reads the journal of the mock external service, and converts its timestamps to wall-clock time to match the
 * recordings.
 */
function journalOfSink(directory: string): Journal {
  const journal = readJournal(directory);
  if (journal.records.length === 0)
    throw new UsageError(`--sink ${directory} contains no journal. Specify the sink's data directory.`);
  const offsetsUs = new Map<number, number>();
  const records = journal.records.map((record) => {
    const { incarnation, atUs } = record;
    const startedWallMs = journal.headers.find((header) => header.incarnation === incarnation)?.startedWallMs ?? 0;
    const offsetUs = getOrInsert(offsetsUs, incarnation, () => startedWallMs * 1000 - atUs);
    return { ...record, atUs: atUs + offsetUs };
  });
  return { ...journal, records };
}
