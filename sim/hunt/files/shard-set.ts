import { firstOf } from '../../../runtime/collections/lists.js';
import { BadInputError } from '../../artifact/bad-input.js';
import type { Shard } from '../shard.js';

/** A file that is given to `orrery hunt --merge`. */
export interface ShardFile {
  readonly file: string;
  /** The name of the scenario or test. */
  readonly name: string;
  readonly shard: Shard | undefined;
  /** What all shards of a hunt have in common, by its name in a message. */
  readonly settings: Readonly<Record<string, unknown>>;
}

/** The settings that are hashes, which mean nothing to a reader, and what it means if they differ. */
const HASHED: Readonly<Record<string, string>> = Object.freeze({
  sources: 'the source files of the test or its servers',
  build: "Orrery's build",
  'build and options': "Orrery's build, the time zone data or the hunt's options",
});

/** @throws BadInputError unless the files have each shard of one hunt exactly once. */
export function requireWholeHunt(parts: readonly ShardFile[]): void {
  requireSameHunt(parts);
  requireEachShardOnce(parts);
}

function requireSameHunt(parts: readonly ShardFile[]): void {
  const first = firstOf(parts);
  const settingsOf = ({ settings, shard }: ShardFile): ShardFile['settings'] => ({
    ...settings,
    shards: shard?.of ?? 1,
  });
  for (const part of parts) {
    for (const [name, value] of Object.entries(settingsOf(first))) {
      const [here, there] = [JSON.stringify(value), JSON.stringify(settingsOf(part)[name])];
      if (here === there) continue;
      const changed = HASHED[name];
      if (changed !== undefined)
        throw new BadInputError(
          `${part.name}: ${changed} changed between ${first.file} and ${part.file}; run all shards again`,
        );
      throw new BadInputError(
        `${part.file}: ${part.name}: ${name} ${there}, but ${here} in ${first.file}; all shards must come from the same hunt`,
      );
    }
  }
}

function requireEachShardOnce(parts: readonly ShardFile[]): void {
  const of = firstOf(parts).shard?.of ?? 1;
  const fileOf = new Map<number, string>();
  for (const { file, name, shard } of parts) {
    const index = shard?.index ?? 1;
    const before = fileOf.get(index);
    if (before !== undefined)
      throw new BadInputError(`${file}: ${name}: shard ${index}/${of} is already in ${before}; pass each shard once`);
    fileOf.set(index, file);
  }
  const absent = Array.from({ length: of }, (_, n) => n + 1).filter((index) => !fileOf.has(index));
  if (absent.length === 0) return;
  const list = absent
    .slice(0, 10)
    .map((index) => `${index}/${of}`)
    .join(', ');
  const more = absent.length > 10 ? ` and ${absent.length - 10} more` : '';
  const missing = absent.length === 1 ? `shard ${list} is missing` : `shards ${list}${more} are missing`;
  throw new BadInputError(`${firstOf(parts).name}: ${missing}; pass all shards`);
}
