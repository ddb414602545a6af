import { append } from '../../runtime/collections/lists.js';
import { taskIdOf } from '../../scheduler/model/index.js';
import type { Lookout, Monitor } from '../../sim/properties/property.js';
import type { Setup } from '../../sim/setup.js';
import { collecting, watching } from '../watching.js';
import { tasksOf } from './workloads/workload.js';
import { withExemptions } from '../exemptions.js';

type OfVersion = { readonly rollout: string; readonly version: string };

function nameOf({ rollout, version }: OfVersion): string {
  return `${version} of ${rollout}`;
}

/**
 * Returns the earliest simulated time at which a rollout may have been resumed. It uses the request time because the
 * response can be lost.
 */
function resumedMs({ workload }: Setup, rollout: string): number {
  const resuming = workload.find(({ message }) => {
    const { name, change } = (message['request'] ?? {}) as { readonly name?: string; readonly change?: string };
    return name === rollout && change === 'resume';
  });
  return resuming?.atMs ?? Infinity;
}

/** Once the store has recorded the rollback of a task version, no dispatcher starts an attempt with that version. */
export function rolledBackVersionsRest(setup: Setup): Monitor {
  const rolledBack = new Map<string, number>();
  const started = new Map<string, number>();
  return watching(['version-rolled-back', 'version-started'], (fact, { atUs }) => {
    if (atUs / 1000 >= resumedMs(setup, fact.rollout)) return undefined;
    const name = nameOf(fact);
    if (fact.type === 'version-started') started.set(name, Math.max(fact.revision, started.get(name) ?? 0));
    else rolledBack.set(name, Math.min(fact.revision, rolledBack.get(name) ?? Infinity));
    const [since = Infinity, last = 0] = [rolledBack.get(name), started.get(name)];
    return last < since
      ? undefined
      : `${name} was rolled back at revision ${since}, but started an attempt at revision ${last}`;
  });
}

/**
 * Checks that a new version is rolled back exactly when its failures reach the rollback threshold. This applies only if
 * the stable version has no failures.
 */
export function badVersionsAreRolledBack(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const stableFailed = new Set<string>();
  const counted = new Set<string>();
  const violations = new Map<string, string>();
  return withExemptions((excuses) => ({
    ...collecting(['version-counted'], (fact) => {
      const { rollout: name, version, attempts, failures, isRolledBack } = fact;
      const { stable, rollBack: rule } = tasks.get(name)?.rollout ?? {};
      if (version === stable && failures > 0) stableFailed.add(name);
      if (version === stable || !rule || rule.slowerThanMs !== undefined || attempts > rule.window) return undefined;
      counted.add(name);
      if (isRolledBack === failures >= rule.failures) return undefined;
      violations.set(
        name,
        `${nameOf(fact)} has ${failures} of ${rule.failures} failures, and is ${isRolledBack ? '' : 'not '}rolled back`,
      );
    }),
    end: () =>
      [...counted].flatMap((name) =>
        excuses('stable version failed', stableFailed.has(name)) ? [] : (violations.get(name) ?? []),
      )[0],
  }));
}

/**
 * In a rollout's success and failure counts, no attempt is counted twice, and no update is lost when several nodes
 * write concurrently. A new version also gets a failure if a worker dies before it starts its assigned attempt, because
 * the dispatcher cannot tell that from a crash during the attempt.
 */
export function outcomesCountOnce(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const started = new Map<string, string[]>();
  const lost: { readonly id: string; readonly taskId: string | undefined }[] = [];
  const counts = new Map<string, { readonly revision: number; readonly attempts: number }[]>();
  const lostUnstarted = ({ rollout: name, version }: OfVersion): number => {
    const startedIds = new Set([...started.values()].flat());
    return lost.filter(({ id, taskId = '' }) => {
      const rollout = tasks.get(taskId)?.rollout;
      return rollout?.name === name && version !== rollout.stable && !startedIds.has(id);
    }).length;
  };
  return withExemptions((excuses) =>
    watching(['version-started', 'version-counted', 'execution-taken-back'], (fact) => {
      if (fact.type !== 'version-counted') {
        const id = `${fact.executionId} ${fact.attempt}`;
        return void (fact.type === 'version-started'
          ? append(started, nameOf(fact), id)
          : lost.push({ id, taskId: fact.taskId }));
      }
      const name = nameOf(fact);
      const startCount = started.get(name)?.length ?? 0;
      const { revision, attempts } = fact;
      const surplus = attempts - startCount;
      if (!excuses('lost before it started', surplus > 0 && surplus <= lostUnstarted(fact)) && surplus > 0)
        return `${attempts} attempts of ${name} were counted, but only ${startCount} started`;
      const others = counts.get(name) ?? [];
      counts.set(name, [...others, fact]);
      const odd = others.find((other) => Math.sign(other.revision - revision) !== Math.sign(other.attempts - attempts));
      return odd && `${name} has ${odd.attempts} attempts at revision ${odd.revision}, and ${attempts} at ${revision}`;
    }),
  );
}

/**
 * Checks that each attempt uses the task version stored with its run. The check infers the actual version from the
 * attempt's success or failure.
 */
export function attemptsRunTheirVersion(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const versions = new Map<string, string>();
  return watching(['version-started', 'attempt-reported'], (fact) => {
    const attempt = `attempt ${fact.attempt} of ${fact.executionId}`;
    if (fact.type === 'version-started') return void versions.set(attempt, fact.version);
    const task = tasks.get(taskIdOf(fact.executionId));
    if (task?.rollout === undefined || (fact.outcome !== 'succeeded' && fact.outcome !== 'failed')) return undefined;
    const version = versions.get(attempt);
    if (version === undefined) return `${attempt} has no version`;
    const { exitCode } = task.rollout.versions.find(({ name }) => name === version)?.simulate ?? task.simulate;
    return (exitCode === 0) === (fact.outcome === 'succeeded')
      ? undefined
      : `${attempt} ${fact.outcome}, which does not match the behaviour of ${version}`;
  });
}

export function rolledBackForLatency(): Lookout {
  return watching(['version-rolled-back'], ({ reason }) => reason.includes('took longer'));
}

export function retriedInStableVersion(): Lookout {
  const first = new Map<string, string>();
  return watching(['version-started'], ({ executionId, version }) => {
    if (!first.has(executionId)) first.set(executionId, version);
    return first.get(executionId) !== version;
  });
}

export function resumedVersionRan(): Lookout {
  const resumed = new Set<string>();
  return watching(['version-resumed', 'version-started'], (fact) => {
    if (fact.type === 'version-resumed') resumed.add(nameOf(fact));
    return fact.type === 'version-started' && resumed.has(nameOf(fact));
  });
}
