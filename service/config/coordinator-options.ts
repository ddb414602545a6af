import { defaultChangeOptions } from '../../protocols/etcd/options.js';
import { DEFAULT_GOSSIP_OPTIONS } from '../../protocols/gossip/options.js';
import { defaultMemberOptions } from '../../protocols/lease/member/options.js';
import { defaultServerOptions } from '../../protocols/lease/server/state.js';
import { RAFT_DEFAULTS } from '../../protocols/raft/parameters.js';
import { CHECKPOINT_EVERY_MS } from '../../protocols/store/index.js';
import { defaultStoreLimits } from '../../protocols/store/limits.js';
import { unknownFieldMessage } from '../parsing/issue-message.js';
import type { Path } from '../parsing/source-text.js';

const RAFT = Object.freeze({ ...RAFT_DEFAULTS, leaseReads: { maxDriftPpm: 0 } });
const LEASE_STORE = Object.freeze({ ...defaultServerOptions, limits: defaultStoreLimits, maxStateBytes: 0 });
const REPLICA = Object.freeze({ extendMs: 0, raftTimeoutMs: 0, raft: RAFT });

/** A sample value for each coordinator option, used to check the option's type. `{}` accepts any fields. */
const SAMPLES = Object.freeze({
  raft: { ...RAFT, checkpointEveryMs: CHECKPOINT_EVERY_MS },
  lease: { member: defaultMemberOptions, store: { ...REPLICA, ...LEASE_STORE } },
  etcd: { member: defaultMemberOptions, changes: defaultChangeOptions, store: { maxStateBytes: 0 } },
  gossip: DEFAULT_GOSSIP_OPTIONS,
});

/** For these options, null means the same as leaving the option out. */
const NULLABLE: ReadonlySet<unknown> = new Set(['coordinatorOptions', 'leaseReads', 'member', 'store', 'changes']);
const MAP = 'a map of fields';

export interface ConfigError {
  readonly path: Path;
  readonly message: string;
}

/** Finds unknown options and options of the wrong type. The coordinator validates ranges when it starts. */
export function validateCoordinatorOptions(
  coordinator: keyof typeof SAMPLES,
  options: unknown,
): readonly ConfigError[] {
  return validateOption(SAMPLES[coordinator], options ?? null, ['coordinatorOptions']);
}

function validateOption(sample: unknown, given: unknown, path: Path): readonly ConfigError[] {
  if (given === null && NULLABLE.has(path.at(-1))) return [];
  const kind = kindOf(sample);
  if (kind !== kindOf(given)) return [{ path, message: `expected ${kind}, found ${kindOf(given)}` }];
  const known = new Map(kind === MAP ? Object.entries(sample as object) : []);
  if (known.size === 0) return [];
  return Object.entries(given as object).flatMap(([name, value]) =>
    known.has(name)
      ? validateOption(known.get(name), value, [...path, name])
      : [{ path: [...path, name], message: unknownFieldMessage(name, [...known.keys()]) }],
  );
}

function kindOf(value: unknown): string {
  if (value === null) return 'nothing';
  if (typeof value === 'number') return value < 0 ? 'a negative number' : 'a non-negative number';
  if (typeof value === 'boolean') return 'true or false';
  if (typeof value === 'string') return 'a string';
  return Array.isArray(value) ? 'a list' : MAP;
}
