import { shardOfKey } from '../../protocols/recipes/locks/shard-of-key.js';
import { HASHES } from '../model/fields.js';
import type { Rollout, TaskDefinition, Version } from '../model/task.js';
import { decode, type Announcement, type RunRecord, type Stored } from '../model/run/records.js';
import type { Settled, Transaction } from '../../protocols/recipes/client/client.js';
import { t } from '../../runtime/schema/schema.js';
import { workTypeOf } from '../model/routing/offer.js';
import { withInput } from '../model/values/opaque.js';
import type { StoredValue } from '../model/values/value-types.js';
import { KEYS, rolledBackKey } from '../store/keys.js';
import { foundIn, isUnchanged } from '../store/operations.js';
import { addressOf } from '../../runtime/actor/address.js';
import type { Context } from '../../runtime/actor/context.js';
import type { StoredPlaced } from '../store/places.js';
import { ROLLOUT_CONTROLLER_ACTOR } from '../requests/rollouts.js';
import { observe, type RolloutObservation } from '../observations.js';
import type { ControllerMessage } from './controller.js';

type Attributes = NonNullable<TaskDefinition['attributes']>;

/**
 * Returns the first version that matches a run, ignoring rollbacks. The choice is deterministic, so all nodes agree.
 */
export function intendedVersion(rollout: Rollout, runId: string, attributes: Attributes = {}): string {
  let percent = shardOfKey(runId, HASHES);
  for (const version of rollout.versions) {
    const { weight } = version;
    const isInShare = weight === undefined || (percent >= 0 && percent < weight);
    if (isInShare && matches(version, attributes)) return version.name;
    percent -= weight ?? 0;
  }
  return rollout.stable;
}

function matches({ when = {}, hash }: Version, attributes: Attributes): boolean {
  if (!Object.entries(when).every(([name, values]) => values.some((value) => value === attributes[name]))) return false;
  if (hash === undefined) return true;
  if (!Object.hasOwn(attributes, hash.of)) return false;
  const hashed = shardOfKey(attributes[hash.of]!, HASHES);
  return hashed >= hash.from && hashed <= hash.to;
}

/**
 * Returns the version of the latest attempt. It is undefined before the first attempt, and for a task without versions.
 */
export function versionOf({ versions }: RunRecord): string | undefined {
  return versions?.at(-1);
}

/**
 * Returns a copy of the run that uses its current version's executor instead of the stable one. The copy is never
 * stored.
 */
export function inItsVersion(run: RunRecord): RunRecord {
  const { task } = run;
  const version = task.rollout?.versions.find(({ name }) => name === versionOf(run));
  if (version === undefined) return run;
  const { executor: own, simulate = task.simulate } = version;
  return { ...run, task: { ...task, executor: inheritedCall(task, version) ?? own, simulate } };
}

/** The call of a version's function with the task's input. Undefined if the version does not use that input. */
function inheritedCall({ executor }: TaskDefinition, { executor: own }: Version): Version['executor'] | undefined {
  const inherits = own.kind === 'function' && own.input === null;
  return inherits && executor.kind === 'function' ? { ...executor, name: own.name } : undefined;
}

/** Replaces the input that the named version gets: its own, or else the task's. */
export function withInputOfVersion(task: TaskDefinition, name: string | undefined, input: StoredValue): TaskDefinition {
  const { rollout } = task;
  const version = rollout?.versions.find((one) => one.name === name);
  if (rollout === undefined || version === undefined || inheritedCall(task, version) !== undefined)
    return withInput(task, input);
  const versions = rollout.versions.map((one) => (one === version ? withInput(one, input) : one));
  return { ...task, rollout: { ...rollout, versions } };
}

/*
 * The dispatcher chooses each attempt's version. It caches the list of rolled-back versions, but does not watch it.
 * Instead, the transaction that assigns an attempt checks the list's revision. If the cache is stale, the transaction
 * fails and returns the current list.
 */

/** A cache of rolled-back versions, by store key. A missing key is assumed not to exist in the store. */
export type KnownRollbacks = Map<string, Stored<readonly string[]>>;

/** Maximum number of cached rollback lists. Evicting one only causes one assignment to fail and be retried. */
const KNOWN_MAX = 10_000;

/** Chooses the version for a newly claimed attempt, then calls `assign` to build the transaction. */
export function withVersion(
  known: KnownRollbacks,
  run: RunRecord,
  { offer }: Announcement,
  assign: (run: RunRecord) => Transaction,
): Transaction {
  const { rollout, attributes } = run.task;
  if (rollout === undefined) return assign(run);
  const { executionId, attempt, versions = [] } = run;
  const key = rolledBackKey(rollout.name);
  const { value: rolledBack = [], revision = 0 } = known.get(key) ?? {};
  const intended = intendedVersion(rollout, executionId, attributes);
  const work = rollout.versions.find(({ name }) => name === intended)?.executor;
  // The worker was chosen for the task's stable version, and may not have the new version's code yet.
  const isLacking = work !== undefined && offer?.types?.includes(workTypeOf(work)) === false;
  const version = isLacking || rolledBack.includes(intended) ? rollout.stable : intended;
  const assignment = assign({ ...run, versions: [...versions.slice(0, attempt - 1), version] });
  if (intended === rollout.stable) return assignment;
  return {
    compare: [...assignment.compare, isUnchanged(key, revision)],
    then: assignment.then,
    else: [...assignment.else, { kind: 'get', key }],
  };
}

/** Updates the cache of rolled-back versions from the result of an assignment transaction. */
export function learnRollbacks(known: KnownRollbacks, settled: Settled): void {
  if (settled.kind !== 'lost') return;
  const entry = settled.results.map(foundIn).find((found) => found?.key.startsWith(KEYS.rolledBack));
  // The result does not say which list is missing. Retention may have deleted any of them, so clear the whole cache.
  if (entry === undefined) return known.clear();
  if (known.size >= KNOWN_MAX) known.clear();
  known.set(entry.key, decode(t.array(t.string), entry) ?? { value: [], revision: entry.modRevision });
}

type WorkerContext = Pick<Context<never>, 'node' | 'send' | 'observe'>;

/** Emits `version-started`, and returns the run with the executor of its assigned version. */
export function startVersion(context: WorkerContext, { value: { execution: run }, revision }: StoredPlaced): RunRecord {
  const { executionId, attempt, task } = run;
  const version = versionOf(run);
  if (version === undefined || task.rollout === undefined) return run;
  const started = { rollout: task.rollout.name, version, executionId, attempt, revision };
  observe(context, { type: 'version-started', ...started } satisfies RolloutObservation);
  return inItsVersion(run);
}

/** Reports a finished attempt to the rollout controller. Cancelled attempts are skipped, and `crashOf` has the lost ones. */
export function reportOutcome(context: WorkerContext, ended: RunRecord, tookMs: number): void {
  const { rollout } = ended.task;
  if (rollout === undefined) return;
  const [version, last] = [versionOf(ended), ended.history.at(-1)];
  if (version === undefined || last === undefined) return;
  const hasFailed = last.outcome === 'failed' || last.outcome === 'timed-out';
  if (!hasFailed && last.outcome !== 'succeeded') return;
  const { name, stable, rollBack: rule } = rollout;
  const outcome = { version, hasFailed, tookMs: Math.round(tookMs), stable, rule };
  context.send(addressOf<ControllerMessage>(context.node, ROLLOUT_CONTROLLER_ACTOR), {
    type: 'count-outcome',
    name,
    outcome,
  });
}

export type Crash = Extract<ControllerMessage, { type: 'count-outcome' }>;

/**
 * The failure to count if the worker of a running attempt has died. The stable version gets none: a crash takes its
 * attempts down too, and its failures would hide the new version's.
 */
export function crashOf(run: RunRecord): Crash | undefined {
  const [{ rollout }, version] = [run.task, versionOf(run)];
  if (rollout === undefined || version === undefined || version === rollout.stable) return undefined;
  const { name, stable, rollBack: rule } = rollout;
  return { type: 'count-outcome', name, outcome: { version, hasFailed: true, tookMs: 0, stable, rule } };
}

export function reportCrash(context: WorkerContext, crash: Crash): void {
  context.send(addressOf<ControllerMessage>(context.node, ROLLOUT_CONTROLLER_ACTOR), crash);
}
