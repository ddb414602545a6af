import {
  DEFAULT_STABLE,
  qualified,
  rollBackRuleOf,
  type RollBackRule,
  type Rollout,
  type Version,
} from '../scheduler/model/index.js';
import type { RolloutStatus } from '../scheduler/requests/index.js';
import { sendRequest, type SubmittingClient } from './requests.js';
import { TaskRejected } from './errors.js';

/** A new version of a task. It gets the runs that match `weight`, `when` and `hash`. Omitted fields match any run. */
export interface VersionOptions {
  /** The version's name: letters, digits and `. _ -`. */
  readonly name: string;
  /** The task that implements this version, as returned by `Scheduler.handle`. Its handler receives the run's input. */
  readonly run: { readonly name: string };
  /** The percentage of runs that go to this version, 0 to 100. */
  readonly weight?: number;
  /** Matches runs whose `attributes` have each of these values. An array matches any of its values. */
  readonly when?: Readonly<Record<string, string | readonly string[]>>;
  /**
   * Hashes the attribute named by `of` to a number from 0 to 99, and matches if that is between `from` (default 0) and
   * `to`, inclusive.
   */
  readonly hash?: { readonly of: string; readonly from?: number; readonly to: number };
}

/** Sends a share of a task's runs to new versions. The task's own handler is the stable version. */
export interface RolloutOptions {
  /** Rollouts with the same name share their statistics and roll back together. Default: the task's name. */
  readonly name?: string;
  /** The name of the stable version. Default `stable`. */
  readonly stable?: string;
  /** 1 to 8 versions. Each run goes to the first version whose conditions it matches. */
  readonly versions: readonly VersionOptions[];
  /** When to roll a version back. Default: when its last 20 attempts have 5 more failures than the stable version. */
  readonly rollBack?: Partial<RollBackRule> | 'never';
}

/** Rejects an undefined value in `when`. Ignoring it would match runs that the condition was meant to exclude. */
export function requireConditions(rollout: RolloutOptions | undefined): void {
  const versions: readonly (VersionOptions | undefined)[] = Array.isArray(rollout?.versions) ? rollout.versions : [];
  versions.forEach((version, index) => {
    const [name] = Object.entries<unknown>(version?.when ?? {}).find(([, value]) => value === undefined) ?? [];
    if (name !== undefined)
      throw new TaskRejected(`rollout.versions[${index}].when.${name}: is undefined; expected a string`);
  });
}

/** Converts rollout options to the stored form. Unknown options are kept, so that validation reports them. */
export function rolloutOf(name: string, { versions, rollBack = {}, ...rest }: RolloutOptions): Rollout {
  if (!Array.isArray(versions)) throw new TaskRejected('rollout.versions: must be an array of versions');
  const rule = rollBack === 'never' ? null : rollBackRuleOf(rollBack);
  return { name, stable: DEFAULT_STABLE, ...rest, versions: versions.map(versionOf), rollBack: rule };
}

function versionOf({ run, when, hash, ...rest }: VersionOptions, index: number): Version {
  if (typeof run !== 'object')
    throw new TaskRejected(`rollout.versions[${index}].run: must be a task returned by handle()`);
  return {
    ...rest,
    executor: { kind: 'function', name: run.name, input: null },
    ...(when && { when: Object.fromEntries(Object.entries(when).map(([name, values]) => [name, [values].flat()])) }),
    ...(hash && { hash: { from: 0, ...hash } }),
  };
}

/** Manages a task's versions in the cluster. Every method can reject with `TaskRejected` or `SchedulerUnavailable`. */
export class Versions {
  /** @internal */
  constructor(
    private readonly name: string,
    private readonly client: () => SubmittingClient,
  ) {}

  /** Returns the same controls for one namespace, which has its own statistics and is rolled back separately. */
  within(namespace: string): Versions {
    return new Versions(qualified(namespace, this.name), this.client);
  }

  /** The statistics of each version that has at least one finished attempt. */
  async list(): Promise<RolloutStatus['versions']> {
    const { rollouts } = await sendRequest(this.client(), { type: 'rollouts', name: this.name }, 'rollouts');
    return rollouts[0]?.versions ?? [];
  }

  /** Stops assigning attempts to a version. Without `force`, the version must appear in `list`. */
  async rollBack(version: string, { force = false }: { readonly force?: boolean } = {}): Promise<void> {
    const request = { type: 'change-version', name: this.name, version, change: 'roll-back', force } as const;
    await sendRequest(this.client(), request, 'version-changed');
  }

  /** Resumes a rolled-back version, restoring its share of runs. */
  async resume(version: string): Promise<void> {
    const request = { type: 'change-version', name: this.name, version, change: 'resume' } as const;
    await sendRequest(this.client(), request, 'version-changed');
  }
}
