import type { OutputFiles } from '../../files/output-files.js';
import { UsageError } from '../../../terminal/usage-error.js';
import type { Mutation } from '../../../props/mutation/corpus.js';
import { parseShard } from '../../../sim/hunt/shard.js';
import type { MutantsFlags } from './flags.js';

/** Returns the bugs that `--only` and `--shard` select. Throws `UsageError` for an unknown name. */
export function selectBugs<B extends Mutation>(bugs: readonly B[], { only, shard }: MutantsFlags): readonly B[] {
  const unknown = only?.find((name) => !bugs.some((bug) => bug.name === name));
  if (unknown !== undefined)
    throw new UsageError(`unknown planted bug ${unknown}. Run "orrery mutants --list" to see all names.`);
  const { index, of } = parseShard(shard ?? '1/1');
  // Neighbouring bugs share a scenario, so round-robin spreads the slow ones over all shards.
  return bugs.filter(({ name }) => only?.includes(name) ?? true).filter((_, place) => place % of === index - 1);
}

export function writeDocument(files: OutputFiles, file: string | undefined, bugs: readonly object[]): void {
  files.write(file, () => `${JSON.stringify({ version: 1, bugs }, null, 2)}\n`);
}
