// The JSON that `orrery hunt --json` writes for a test with `operations`, and that `--merge` reads.
import { z } from 'zod';
import { firstOf, type NonEmpty } from '../../../../runtime/collections/lists.js';
import { requireWholeHunt } from '../../../../sim/hunt/files/shard-set.js';
import type { Shard } from '../../../../sim/hunt/shard.js';
import { mergeResults, type SearchResult } from '../../../../sim/races/operations/report/result.js';
import { UsageError } from '../../../../terminal/usage-error.js';

export interface OperationsDocument extends SearchResult {
  readonly schemaVersion: 1;
  /** The argument of `orrery hunt` that selects the test. */
  readonly test: string;
  /** The test's name in its file. */
  readonly name: string;
  /** A hash of the test's and the servers' sources. */
  readonly hash: string;
  readonly build: string;
  readonly shard?: Shard | undefined;
  readonly only?: string | undefined;
}

const count = z.int().nonnegative();
const texts = z.array(z.string());
const failure = z.object({ name: z.string(), entries: texts });
const document = z.object({
  schemaVersion: z.literal(1),
  test: z.string(),
  name: z.string(),
  hash: z.string(),
  build: z.string(),
  shard: z.object({ index: z.int().positive(), of: z.int().positive() }).optional(),
  only: z.string().optional(),
  operations: texts,
  hasReplicas: z.boolean(),
  checks: texts,
  conflictingTriples: count,
  untriedTriples: texts,
  findings: z.array(
    failure.extend({
      operations: texts,
      kind: z.string(),
      summary: z.string(),
      cause: z.string(),
      places: texts,
      details: texts,
    }),
  ),
  gaps: z.array(failure.extend({ text: z.string(), details: texts.optional() })),
  warnings: texts,
  unusedEntries: texts,
  coverage: z.record(
    z.string(),
    z.object({ trials: count, missed: count, deep: count, untried: count, usedFreshBoots: z.boolean() }),
  ),
  acceptedChecks: texts,
  tested: texts,
  trials: count,
  boots: count,
  stoppedAt: z.string().optional(),
});

/** @throws A user error unless the files have each shard of one hunt exactly once. */
export function mergeShards(files: readonly { readonly file: string; readonly data: unknown }[]): OperationsDocument {
  const parts = files.map(({ file, data }) => {
    const [issue] = document.safeParse(data).error?.issues ?? [];
    if (issue === undefined) return { file, document: data as OperationsDocument };
    const expected = 'expected the output of `orrery hunt --json` for a test with operations';
    throw new UsageError(`${file}: ${issue.path.join('.')}: ${issue.message}; ${expected}`);
  });
  requireWholeHunt(
    parts.map(({ file, document: { test, name, shard, hash, build, only, operations } }) => ({
      file,
      name: test,
      shard,
      settings: { test: name, sources: hash, build, '--only': only, operations },
    })),
  );
  const documents = parts.map((part) => part.document) as NonEmpty<OperationsDocument>;
  return { ...firstOf(documents), ...mergeResults(documents), shard: undefined };
}
