import { createHash } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { estimatedBytes } from '../../runtime/codec/message-pack-size.js';
import { asPlain, type Plain } from '../../runtime/schema/data.js';
import { t, type Type } from '../../runtime/schema/schema.js';
import type { Cause } from '../races/access/cause.js';
import type { FaultPlan } from '../faults/plan.js';
import { findPlanFault } from '../faults/validate-plan.js';
import { validateArrivalPlan, type ArrivalPlan } from '../network/arrival-plan.js';
import type { Violation } from '../properties/property.js';
import type { DatabaseRecording } from '../run.js';
import type { Setup } from '../setup.js';
import type { RunDigest } from '../trace/run-digest.js';
import { BadInputError } from './bad-input.js';
import { convertOlderRun } from './older-formats.js';
import { FILE_BYTES_MAX, readLimited } from './limited-file.js';
import { fromJson, toJson } from './plain-json.js';
import { count, durationMs, runDigest, setup, violations } from './run-schema.js';
import { writeAtomically } from './atomic-write.js';

const FORMAT = 'orrery-artifact';
/** The version that is written. One schema reads all versions, because every field added since the first is optional. */
const VERSION = 7;
const VERSION_LEAST = 1;
/** A larger artifact is written without indentation, which can make it many times as large. */
const INDENTED_BYTES_MAX = 8_000_000;

export type ScenarioOrigin =
  | { readonly kind: 'built-in'; readonly name: string }
  /** `file` is relative to the artifact's folder and uses `/`. `hash` is the hash of the scenario's source files. */
  | { readonly kind: 'file'; readonly file: string; readonly export: string; readonly hash: string };

/** Everything needed to replay a failed run and to check that the replay matches. */
export interface Artifact {
  readonly scenario: { readonly name: string; readonly origin: ScenarioOrigin; readonly params: Plain };
  readonly seed: number;
  /** How the nodes were distributed over threads, as given on the command line. It does not affect the trace. */
  readonly placement: string;
  /** The resource limits of the hunt, if any were set. */
  readonly limits?: ArtifactLimits;
  /** False if the nondeterminism guard was off. */
  readonly isGuarded?: false;
  readonly fingerprint: string;
  readonly steps: number;
  readonly simulatedMs: number;
  readonly violations: readonly Violation[];
  /** Why the run was nondeterministic, if it was. */
  readonly nondeterminism?: string;
  readonly reached: Readonly<Record<string, number>>;
  readonly faults: Readonly<Record<string, number>>;
  readonly setup: Setup;
  readonly plan: FaultPlan;
  /** The plan that controlled when messages arrived, if the run had one. */
  readonly arrivals?: ArrivalPlan;
  /** The run stops at this time, before the end of the scenario. */
  readonly cutAtMs?: number;
  /**
   * Hashes of the run's trace, taken at regular intervals. If a replay behaves differently, they show at which step.
   */
  readonly digest?: RunDigest;
  /** The replies of each database, by node id. With them, the run replays without a server. */
  readonly recordings?: Readonly<Record<string, DatabaseRecording>>;
  /** For a run with a database: why it failed. */
  readonly cause?: Cause;
  /** If this run is the result of minimising a failure, describes the original failing run. */
  readonly minimised?: MinimisedFrom;
  /** Set if the artifact is kept as a regression test. */
  readonly regression?: Regression;
  readonly madeBy: MadeBy;
}

/** Resource limits, as given on the command line. Omitted limits have their default values. */
export interface ArtifactLimits {
  readonly timeoutMs?: number;
  /** The maximum number of steps, summed over all nodes. */
  readonly maxSteps?: number;
  /** The heap limit of the thread. */
  readonly memoryMb?: number;
}

/** The original failing run, and the cost of minimising it. */
export interface MinimisedFrom {
  readonly original: OriginalRun;
  /** The property that both runs violate. */
  readonly property: string;
  readonly runs: number;
  /** True if nothing more can be removed. False if the budget ran out first. */
  readonly isMinimal: boolean;
}

/** The inputs needed to replay a run, and its result. */
export type OriginalRun = Pick<
  Artifact,
  | 'seed'
  | 'fingerprint'
  | 'steps'
  | 'simulatedMs'
  | 'violations'
  | 'setup'
  | 'plan'
  | 'faults'
  | 'arrivals'
  | 'cutAtMs'
  | 'digest'
  | 'recordings'
>;

export interface Regression {
  readonly name: string;
  /** A description of the bug. */
  readonly broke: string;
  /**
   * Mutation testing injects known bugs. If this run catches one of them, this field names the bug. The run fails when
   * that bug is injected.
   */
  readonly planted?: string;
  /** The messages and turns that each fault hit when the run was kept, by the fault's name. */
  readonly hits?: Readonly<Record<string, readonly string[]>>;
}

/** The versions that can affect the outcome of a seed. */
export interface MadeBy {
  readonly orrery: string;
  readonly node: string;
  readonly zoneData: string;
  /** A hash of all code in the package that can affect a run. */
  readonly build: string;
}

const runFields = {
  seed: count,
  fingerprint: t.string,
  steps: count,
  simulatedMs: durationMs,
  violations,
  faults: t.record(count),
  setup,
  // The plan is validated later, against the cluster in `setup`.
  plan: t.plain as unknown as Type<FaultPlan>,
  arrivals: t.optional(t.plain as unknown as Type<ArrivalPlan>),
  cutAtMs: t.optional(durationMs),
  digest: t.optional(runDigest),
  recordings: t.optional(t.record(t.object({ server: t.string, replies: t.string }))),
};

const limit = t.optional(count);
const minimisedFrom = t.object({ original: t.object(runFields), property: t.string, runs: count, isMinimal: t.bool });
const regression = t.object({
  name: t.string,
  broke: t.string,
  planted: t.optional(t.string),
  hits: t.optional(t.record(t.array(t.string))),
});

const lines = t.array(t.object({ kind: t.oneOf('origin', 'statement', 'wait', 'result', 'error'), text: t.string }));

const storedCause: Type<Cause> = t.object({
  property: t.string,
  kind: t.oneOf('race', 'deadlock', 'lock', 'pool', 'fault', 'unknown'),
  isCutShort: t.optional(t.bool),
  summary: t.string,
  notes: t.array(t.string),
  titles: t.array(t.string),
  rows: t.array(t.object({ column: count, atUs: durationMs, step: t.string, isKey: t.bool, folded: count, lines })),
  keySteps: t.array(t.string),
});

const document: Type<Artifact & Header> = t.object({
  format: t.oneOf(FORMAT),
  version: t.int,
  checksum: t.string,
  scenario: t.object({
    name: t.string,
    origin: t.variants({ 'built-in': { name: t.string }, file: { file: t.string, export: t.string, hash: t.string } }),
    params: t.plain,
  }),
  ...runFields,
  placement: t.string,
  limits: t.optional(t.object({ timeoutMs: limit, maxSteps: limit, memoryMb: limit })),
  isGuarded: t.optional(t.bool),
  nondeterminism: t.optional(t.string),
  reached: t.record(count),
  cause: t.optional(storedCause),
  minimised: t.optional(minimisedFrom),
  regression: t.optional(regression),
  madeBy: t.object({ orrery: t.string, node: t.string, zoneData: t.string, build: t.string }),
}) as Type<Artifact & Header>;

/**
 * Serialises an artifact as JSON, with a checksum that covers every byte.
 * @throws BadInputError if the file would be too large to read.
 */
export function formatArtifact(artifact: Artifact): string {
  const unsigned = {
    format: FORMAT,
    version: VERSION,
    checksum: NO_CHECKSUM,
    ...mapRuns(artifact, withStoredViolations),
  };
  const text = jsonOf(asPlain(unsigned));
  if (text === undefined || Buffer.byteLength(text) > FILE_BYTES_MAX)
    throw new BadInputError(`the artifact exceeds the limit of ${FILE_BYTES_MAX} bytes; make the workload smaller`);
  return text.replace(NO_CHECKSUM, checksumOf(text));
}

/** Returns undefined if the text would be far too long. */
function jsonOf(value: Plain): string | undefined {
  const bytes = estimatedBytes(value);
  if (bytes > FILE_BYTES_MAX) return undefined;
  try {
    return `${JSON.stringify(toJson(value), null, bytes > INDENTED_BYTES_MAX ? 0 : 2)}\n`;
  } catch (error) {
    // Escapes and base64 can take the text beyond the longest string that V8 supports.
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

/** Omits `foundAtEnd` from the violations, because every replay recomputes it. */
function withStoredViolations<Run extends OriginalRun>(run: Run): Run {
  return { ...run, violations: run.violations.map(({ foundAtEnd: _foundAtEnd, ...violation }) => violation) };
}

/** Changes the artifact's run, and also its original run if it was minimised. */
function mapRuns(artifact: Artifact, change: <Run extends OriginalRun>(run: Run) => Run): Artifact {
  const { minimised } = artifact;
  const original = minimised && { minimised: { ...minimised, original: change(minimised.original) } };
  return { ...change(artifact), ...original };
}

const NO_CHECKSUM = '0'.repeat(64);

function checksumOf(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}

/** The artifact's cause, unless it explains another run or another property. */
export function recordedCause(
  artifact: Artifact | undefined,
  fingerprint: string,
  property: string | undefined,
): Cause | undefined {
  return artifact?.fingerprint === fingerprint && artifact.cause?.property === property ? artifact.cause : undefined;
}

/**
 * Writes the file atomically, creating its folder if needed.
 * @throws BadInputError instead of writing a file that `readArtifact` would refuse.
 */
export function writeArtifact(file: string, artifact: Artifact): void {
  const text = formatArtifact(artifact);
  const decoded = decode(JSON.parse(text));
  if ('fault' in decoded) throw new BadInputError(`an artifact cannot hold this run: ${decoded.fault}`);
  mkdirSync(dirname(file), { recursive: true });
  writeAtomically(file, text);
}

/**
 * Reads and validates an artifact.
 * @throws BadInputError that names the file and the field, and says how to fix the problem.
 */
export function readArtifact(file: string): Artifact {
  return parseArtifact(readLimited(file, FILE_BYTES_MAX), file);
}

/**
 * Parses and validates an artifact. `name` identifies it in error messages.
 * @throws BadInputError if it is invalid.
 */
export function parseArtifact(text: string, name: string): Artifact {
  const data = parseJson(text, name);
  const kind = data as { format?: unknown; version?: unknown } | null;
  if (kind?.format !== FORMAT) {
    throw new BadInputError(`${name}: $.format: not an Orrery artifact; \`orrery hunt\` writes one when a seed fails`);
  }
  if (!Number.isInteger(kind.version) || Number(kind.version) < VERSION_LEAST || Number(kind.version) > VERSION) {
    throw new BadInputError(
      `${name}: $.version: unsupported version ${JSON.stringify(kind.version)} (supported: ${VERSION_LEAST} to ${VERSION}); use the orrery version that wrote the file`,
    );
  }
  const decoded = decode(data);
  if ('fault' in decoded) throw new BadInputError(`${name}: ${decoded.fault}; ${REMEDY}`);
  const { format: _format, version, checksum, ...artifact } = decoded.value;
  if (checksumOf(text.replace(checksum, NO_CHECKSUM)) !== checksum) {
    throw new BadInputError(`${name}: $.checksum: the file was changed after it was written; ${REMEDY}`);
  }
  return version < VERSION ? mapRuns(artifact, convertOlderRun) : artifact;
}

function decode(data: unknown): { readonly value: Artifact & Header } | { readonly fault: string } {
  const decoded = fromJson(data);
  if ('fault' in decoded) return decoded;
  const fault = document.check(decoded.value, '$') ?? findInconsistency(decoded.value);
  return fault === undefined ? { value: decoded.value as unknown as Artifact & Header } : { fault };
}

interface Header {
  readonly format: string;
  readonly version: number;
  readonly checksum: string;
}

const REMEDY = 'use an undamaged copy, or reproduce the failure with `orrery replay SCENARIO --seed N`';

function parseJson(text: string, name: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new BadInputError(`${name}: not JSON: ${(error as Error).message}; ${REMEDY}`);
  }
}

function findInconsistency(value: unknown): string | undefined {
  const artifact = value as Artifact;
  if (!FINGERPRINT.test(artifact.fingerprint)) return '$.fingerprint: expected 16 hexadecimal digits';
  const { plan, arrivals, setup: ofRun } = artifact;
  // The scenario is not loaded yet, so accept any latency of at least 1 microsecond here. The scenario's `minLatencyMs`
  // is enforced when the run starts.
  const fault =
    findPlanFault(plan, ofRun) ?? (arrivals === undefined ? undefined : validateArrivalPlan(arrivals, ofRun, 1));
  if (fault !== undefined) return `$.${fault}`;
  return artifact.minimised === undefined ? undefined : validateOriginal(artifact.minimised.original);
}

function validateOriginal({ plan, setup: ofRun, fingerprint }: OriginalRun): string | undefined {
  const place = '$.minimised.original';
  if (!FINGERPRINT.test(fingerprint)) return `${place}.fingerprint: expected 16 hexadecimal digits`;
  const fault = findPlanFault(plan, ofRun);
  return fault === undefined ? undefined : `${place}.${fault}`;
}

const FINGERPRINT = /^[0-9a-f]{16}$/;
