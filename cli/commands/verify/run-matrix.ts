import { execFile } from 'node:child_process';
import { closeSync, existsSync, fsyncSync, openSync, writeSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { z } from 'zod';
import { orUndefined } from '../../../runtime/assert.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import { readLimited } from '../../../sim/artifact/limited-file.js';
import { countSeeds, parseSeedRange, type SeedRange } from '../../../sim/hunt/seed-range.js';
import { parseShard, shardRange } from '../../../sim/hunt/shard.js';
import { BUILT_IN_NAMES } from '../../../props/built-in-scenarios.js';
import { EXIT } from '../../../terminal/exit-code.js';
import { interruptible } from '../../../terminal/interruptible.js';
import { madeByThis } from '../../../sim/artifact/made-by.js';
import { formatDuration, processOutput, printTable, type Output } from '../../../terminal/output.js';
import { OutputFiles } from '../../files/output-files.js';
import { checkOutputFile } from '../../files/output-path.js';
import { progressDisplay } from '../../../terminal/progress.js';
import { UsageError } from '../../../terminal/usage-error.js';
import type { VerifyFlags } from './flags.js';
import { differenceOf } from './compared-run.js';
import { readVersions, fetchNodes, type NodeProgram } from './node-programs.js';

/**
 * The number of seeds per child process. A larger batch would lose more progress when interrupted. A smaller batch
 * would spend more time on starting processes.
 */
const SEEDS_PER_CHUNK = 10;
const CHUNK_TIMEOUT_MS = 3_600_000;
const run = promisify(execFile);

const verifyDocument = z.object({
  scenarios: z.array(
    z.object({
      ways: z.array(
        z.object({
          name: z.string(),
          fingerprints: z.record(z.string(), z.string()),
          violations: z.record(z.string(), z.string()),
        }),
      ),
    }),
  ),
});

/**
 * The results of running one batch of seeds in a child process, as stored in the `--resume` file. `ways` holds the
 * fingerprints, keyed by run mode (such as `inline`) and then by seed. `violations` has the same keys, but a stored file
 * may lack it.
 */
const chunkResult = z.object({
  chunk: z.string(),
  wallMs: z.number(),
  ways: z.record(z.string(), z.record(z.string(), z.string())),
  violations: z.record(z.string(), z.record(z.string(), z.string())).optional(),
});
type ChunkResult = z.infer<typeof chunkResult>;

interface Chunk {
  readonly scenario: string;
  readonly seeds: SeedRange;
  readonly node: NodeProgram;
}

/** Runs `orrery verify --matrix` and returns the exit code. */
export async function runMatrix(names: readonly string[], flags: VerifyFlags): Promise<number> {
  checkOutputFile('--json', flags.json);
  checkOutputFile('--resume', flags.resume);
  if (flags.fetch === true && flags.nodes !== undefined) throw new UsageError('--nodes and --fetch cannot be combined');
  const paths = flags.fetch === true ? await fetchNodes() : (flags.nodes ?? [process.execPath]);
  const nodes = await readVersions(paths);
  const all = parseSeedRange(flags.seeds);
  const seeds = flags.shard === undefined ? all : shardRange(all, parseShard(flags.shard));
  const scenarios = names.length === 0 ? BUILT_IN_NAMES : names;
  const output = processOutput(flags.json);
  const files = new OutputFiles(output);
  const startedMs = performance.now();
  const chunks = scenarios.flatMap((scenario) => chunksOf(scenario, seeds, nodes));
  const { isWhole, results } = await interruptible((signal) => runChunks(chunks, flags, files, signal));
  const summaries = scenarios.map((scenario) => summarise(scenario, chunks, results));
  print(output, summaries);
  const cells = summaries.reduce((sum, { compared }) => sum + compared, 0);
  const different = summaries.reduce((sum, summary) => sum + summary.different.length, 0);
  const versions = nodes.map(({ version }) => version);
  output.print(
    `${cells} runs compared on Node ${versions.join(', ')}, ${different} different, ${formatDuration(performance.now() - startedMs)}`,
  );
  if (!isWhole) output.print('interrupted: these results are partial');
  const document = { schemaVersion: 1, seeds, nodes: versions, isWhole, scenarios: summaries };
  files.write(flags.json, () => `${JSON.stringify(document, null, 1)}\n`);
  if (different > 0) return EXIT.nondeterminism;
  return files.exitCode(isWhole ? EXIT.fine : EXIT.interrupted);
}

function chunksOf(scenario: string, { first, last }: SeedRange, nodes: readonly NodeProgram[]): readonly Chunk[] {
  const chunks: Chunk[] = [];
  for (let from = first; from <= last; from += SEEDS_PER_CHUNK) {
    const seeds = { first: from, last: Math.min(last, from + SEEDS_PER_CHUNK - 1) };
    for (const node of nodes) chunks.push({ scenario, seeds, node });
  }
  return chunks;
}

/**
 * Identifies a batch of seeds in the `--resume` file. The key does not depend on the machine or on where Node is
 * installed.
 */
function keyOf({ scenario, seeds, node }: Chunk, flags: VerifyFlags, build: string): string {
  const how = `threads ${flags.threads.join(',')}, ${flags.simS === undefined ? 'as long as it is' : `${flags.simS} s`}`;
  return `${scenario} ${seeds.first}..${seeds.last} on Node ${node.version}, ${how}, build ${build}`;
}

async function runChunks(
  chunks: readonly Chunk[],
  flags: VerifyFlags,
  files: OutputFiles,
  signal: AbortSignal,
): Promise<{ readonly isWhole: boolean; readonly results: ReadonlyMap<Chunk, ChunkResult> }> {
  const display = progressDisplay();
  const { build } = madeByThis();
  const known = knownResults(flags.resume);
  const state = flags.resume === undefined ? undefined : openSync(flags.resume, 'a');
  const results = new Map<Chunk, ChunkResult>();
  const wanted = chunks.reduce((sum, { seeds }) => sum + countSeeds(seeds), 0);
  let done = 0;
  try {
    for (const chunk of chunks) {
      if (signal.aborted) break;
      const key = keyOf(chunk, flags, build);
      const before = known.get(key);
      const result = before ?? (await runChunk(chunk, key, flags, signal));
      if (result === undefined) break;
      if (before === undefined && state !== undefined) {
        files.attempt(String(flags.resume), () => {
          // Start a new line, in case the previous line was truncated.
          writeSync(state, `\n${JSON.stringify(result)}\n`);
          fsyncSync(state);
        });
      }
      results.set(chunk, result);
      done += countSeeds(chunk.seeds);
      const label = `${chunk.scenario} on Node ${chunk.node.version}`;
      display.show({ label, done, wanted, failures: 0, simulatedMs: 0 });
    }
  } finally {
    display.clear();
    if (state !== undefined) closeSync(state);
  }
  return { isWhole: results.size === chunks.length, results };
}

/** Reads the `--resume` file. A line truncated by a crash is ignored, and its batch of seeds is run again. */
function knownResults(file: string | undefined): ReadonlyMap<string, ChunkResult> {
  if (file === undefined || !existsSync(file)) return new Map();
  const known = new Map<string, ChunkResult>();
  for (const line of readLimited(file, 500_000_000).split('\n')) {
    const result = orUndefined(() => chunkResult.parse(JSON.parse(line)));
    if (result !== undefined) known.set(result.chunk, result);
  }
  return known;
}

async function runChunk(
  { scenario, seeds, node }: Chunk,
  key: string,
  flags: VerifyFlags,
  signal: AbortSignal,
): Promise<ChunkResult | undefined> {
  const startedMs = performance.now();
  const threads = flags.threads.map((count) => (count === 'per-node' ? 'node' : String(count))).join(',') || 'none';
  const main = fileURLToPath(new URL('../../main.js', import.meta.url));
  const args = ['verify', scenario, '--seeds', `${seeds.first}..${seeds.last}`, '--threads', threads];
  const simS = flags.simS === undefined ? [] : ['--sim-s', String(flags.simS)];
  const more = [...simS, '--others', '0', '--alone', '0', '--json', '-'];
  const options = { timeout: CHUNK_TIMEOUT_MS, maxBuffer: 1 << 28, signal };
  try {
    const { stdout } = await run(node.path, [main, ...args, ...more], options).catch((error: unknown) => {
      // A child that finds a difference exits with 3, but still writes its results.
      const { code, stdout: written } = error as { code?: unknown; stdout?: string };
      if (code === EXIT.nondeterminism && written !== undefined) return { stdout: written };
      throw error;
    });
    const [found] = verifyDocument.parse(JSON.parse(stdout)).scenarios;
    const ways = Object.fromEntries((found?.ways ?? []).map(({ name, fingerprints }) => [name, fingerprints]));
    const violations = Object.fromEntries((found?.ways ?? []).map((way) => [way.name, way.violations]));
    return { chunk: key, wallMs: performance.now() - startedMs, ways, violations };
  } catch (error) {
    if (signal.aborted) return undefined;
    throw new Error(`${key}: ${(error as Error).message.slice(0, 2_000)}`, { cause: error });
  }
}

interface Summary {
  readonly scenario: string;
  readonly seeds: number;
  readonly compared: number;
  readonly wallMs: number;
  /** One message per mismatch, with the seed, Node version, run mode, and the actual and expected fingerprints. */
  readonly different: readonly string[];
}

/**
 * Collects the mismatches for one scenario. A seed must always give the same fingerprint and violations, whatever the
 * Node version or number of threads. The seed's first result is the reference.
 */
function summarise(scenario: string, chunks: readonly Chunk[], results: ReadonlyMap<Chunk, ChunkResult>): Summary {
  const expected = new Map<string, string>();
  const failures = new Map<string, string>();
  const different: string[] = [];
  let compared = 0;
  let wallMs = 0;
  for (const chunk of chunks) {
    const result = chunk.scenario === scenario ? results.get(chunk) : undefined;
    if (result === undefined) continue;
    wallMs += result.wallMs;
    for (const [way, fingerprints] of Object.entries(result.ways)) {
      for (const [seed, fingerprint] of Object.entries(fingerprints)) {
        compared++;
        const failed = result.violations === undefined ? undefined : (result.violations[way]?.[seed] ?? '');
        if (failed !== undefined && !failures.has(seed)) failures.set(seed, failed);
        const known = failed === undefined ? '' : failures.get(seed)!;
        const first = getOrInsert(expected, seed, () => fingerprint);
        const difference = differenceOf(
          { fingerprint, violations: failed ?? '' },
          { fingerprint: first, violations: known },
        );
        if (difference === undefined) continue;
        different.push(`seed ${seed} on Node ${chunk.node.version}, ${way}: ${difference}`);
      }
    }
  }
  return { scenario, seeds: expected.size, compared, wallMs, different };
}

function print(output: Output, summaries: readonly Summary[]): void {
  const rows = summaries.map(({ scenario, seeds, compared, different, wallMs }) => [
    scenario,
    String(seeds),
    String(compared),
    String(different.length),
    formatDuration(wallMs),
  ]);
  printTable(output, ['scenario', 'seeds', 'runs', 'different', 'time'], rows, [1, 2, 3, 4]);
  for (const { scenario, different } of summaries) {
    for (const line of different.slice(0, 50)) output.print(output.colours.red(`  ${scenario}: ${line}`));
  }
}
