import { z } from 'zod';
import { BadInputError } from '../../artifact/bad-input.js';
import { StateCounts, type Confidence } from '../../exploration/confidence.js';
import { applyOptions, FINDING_KINDS, type FindingOptions } from '../../usage/findings.js';
import { unpackCensus, type HuntDocument } from './document.js';
import { requireWholeHunt, type ShardFile } from './shard-set.js';
import { endingOf, missingOf } from '../outcomes/ending.js';
import { Reduction } from '../outcomes/reduction.js';
import type { RunSummary } from '../outcomes/seed-outcome.js';

const wholeNumber = z.int().nonnegative();
const names = z.array(z.string());
const ruledOut = z.array(z.object({ fault: z.string(), name: z.string().optional(), reason: z.string() }));
const finding = z.object({ name: z.string(), problem: z.string(), subject: z.string().optional() });
const kind = z.enum(FINDING_KINDS);
const expectations = z.object({
  properties: names,
  lookouts: names,
  sets: z.record(z.string(), z.string()),
  faultKinds: z.array(z.object({ name: z.string(), kind })),
  plannedFaults: names,
  faultPoints: names,
  observations: names,
  messages: names,
  ruledOut,
  noticed: z.array(finding.extend({ kind })),
  accept: names,
});
const tried = z.object({ tried: wholeNumber, total: wholeNumber });
const document = z.object({
  schemaVersion: z.literal(1),
  scenario: z.string(),
  isBuiltIn: z.boolean().optional(),
  placement: z.string(),
  workers: wholeNumber,
  seeds: z.object({ first: wholeNumber, last: wholeNumber }),
  shard: z.object({ index: z.int().positive(), of: z.int().positive() }).optional(),
  failuresWanted: z.int().positive().nullable(),
  build: z.string(),
  explore: z.string(),
  runs: z.array(
    z.looseObject({
      seed: wholeNumber,
      verdict: z.enum(['passed', 'failed', 'nondeterministic', 'died']),
      steps: wholeNumber,
      simulatedMs: z.number(),
      reached: z.record(z.string(), wholeNumber),
      faults: z.record(z.string(), wholeNumber).optional(),
      violations: z.array(z.looseObject({ property: z.string() })),
      failureGroup: z.string().optional(),
      exemptions: z.record(z.string(), z.object({ checked: wholeNumber, excused: wholeNumber })).optional(),
      faultHits: wholeNumber.optional(),
      patterns: z.array(z.string()).optional(),
      deadLetters: z
        .array(z.looseObject({ to: z.string(), type: z.string(), reason: z.string(), count: wholeNumber }))
        .optional(),
    }),
  ),
  groups: z.array(z.unknown()),
  sometimes: z.object({ names: z.array(z.string()), afterSeeds: wholeNumber }),
  missing: z.array(z.string()),
  findings: z.array(finding.extend({ isFailure: z.boolean() })),
  ruledOut: ruledOut.optional(),
  warnings: names.optional(),
  races: z
    .object({
      orders: tried,
      deeperOrders: tried.default({ tried: 0, total: 0 }),
      lostConnections: tried,
      lateReplies: tried.default({ tried: 0, total: 0 }),
      hasDatabase: z.boolean().default(true),
      requests: wholeNumber,
      ruledOut: wholeNumber,
      left: names,
    })
    .optional(),
  usage: z.object({ expected: expectations, facts: names }).optional(),
  census: z.object({ runs: wholeNumber, sightings: wholeNumber, once: z.string(), more: z.string() }).optional(),
  ending: z.enum(['finished', 'stopped-at-failure', 'interrupted', 'time-budget']),
});

/** The JSON output of a hunt, and the file that it was read from. */
interface Part {
  readonly file: string;
  readonly document: HuntDocument;
}

/** @throws BadInputError naming the file. */
export function parseJson(file: string, text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new BadInputError(`${file}: not JSON: ${(error as Error).message}`);
  }
}

/**
 * Checks the contents of a file that has one document or an array of documents.
 * @throws BadInputError naming the file and the field.
 */
export function readDocuments(file: string, data: unknown): readonly HuntDocument[] {
  const all = Array.isArray(data) ? (data as readonly unknown[]) : [data];
  const read = z.array(document).safeParse(all);
  if (read.success) return all as readonly HuntDocument[];
  const [issue] = read.error.issues;
  const place = issue?.path.slice(1).join('.') ?? '';
  throw new BadInputError(
    `${file}: ${place}: ${issue?.message ?? 'invalid document'}; expected the output of \`orrery hunt --json\` from this release`,
  );
}

/**
 * Merges the shards of a hunt. The result equals that of a single hunt over the whole range.
 * @throws BadInputError unless the documents contain each shard of one hunt exactly once.
 */
export function mergeDocuments(
  files: readonly { readonly file: string; readonly documents: readonly HuntDocument[] }[],
  options: FindingOptions = {},
): readonly HuntDocument[] {
  const parts = files.flatMap(({ file, documents }) => documents.map((one) => ({ file, document: one })));
  const scenarios = new Set(parts.map((part) => part.document.scenario));
  return [...scenarios].map((scenario) =>
    mergeScenario(
      parts.filter((part) => part.document.scenario === scenario),
      options,
    ),
  );
}

function mergeScenario(parts: readonly Part[], options: FindingOptions): HuntDocument {
  requireWholeHunt(parts.map(shardFileOf));
  const { shard, census: _census, confidence: _confidence, usage: _usage, ...whole } = parts[0]!.document;
  const runs: RunSummary[] = [];
  const reduction = new Reduction(whole.seeds, whole.failuresWanted ?? Infinity, ({ run }) => runs.push(run));
  for (const { document: one } of parts) for (const run of one.runs) reduction.add({ run });
  reduction.flush();
  const ending = endingOf(
    reduction,
    whole.seeds,
    parts.some((part) => part.document.ending === 'time-budget'),
  );
  const workers = parts.reduce((sum, part) => sum + part.document.workers, 0);
  const missing = missingOf(whole.sometimes, reduction.totals.seeds, reduction.reached, ending);
  const confidence = parts.length === 1 ? parts[0]!.document.confidence : confidenceOf(parts, reduction.reached);
  const usages = parts.flatMap((part) => part.document.usage ?? []);
  for (const { facts } of usages) reduction.usage.merge(facts);
  return {
    ...whole,
    workers,
    runs,
    groups: reduction.groups,
    missing,
    faults: reduction.faults.byKind(),
    // The output of an unsharded hunt already contains its findings.
    ...(shard === undefined
      ? { findings: applyOptions(whole.findings ?? [], options) }
      : reduction.findings(usages[0]?.expected, { missing, ending }, options)),
    ending,
    ...(confidence === undefined ? {} : { confidence }),
  };
}

/**
 * Estimates the coverage of the whole hunt from the state counts of its shards. Shards stop independently, so the
 * counts can include seeds after the first failure, which the merged report omits.
 */
function confidenceOf(parts: readonly Part[], reached: Readonly<Record<string, number>>): Confidence | undefined {
  const counts = new StateCounts();
  for (const { file, document: one } of parts) {
    if (one.census === undefined) return undefined;
    const census = unpackCensus(one.census);
    if (census === undefined) {
      throw new BadInputError(`${file}: ${one.scenario}: census: invalid states; run that shard again`);
    }
    counts.merge(census);
  }
  return counts.confidence(reached);
}

function shardFileOf({ file, document: one }: Part): ShardFile {
  const { scenario, shard, placement, seeds, build, sometimes, explore, failuresWanted } = one;
  const settings = {
    placement,
    seeds,
    'build and options': build,
    sometimes,
    explore,
    'distinct failures': failuresWanted,
  };
  return { file, name: scenario, shard, settings };
}
