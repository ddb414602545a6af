import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { sized } from '../../test-support/long-run.fixture.js';
import type { WatchEvent } from '../../protocols/coordinator/index.js';
import {
  applyCommand,
  emptyStore,
  readStore,
  versionBefore,
  type Change,
  type Outcome,
  type Store,
  type StoreCommand,
} from '../../protocols/store/index.js';
import { TestStore, WatchingMember } from './test-store.fixture.js';
import { hasPrograms, startEtcd, type EtcdCluster } from './etcd-cluster.fixture.js';
import { changesOutOf, commandInto, outcomeOutOf, readInto, readOutOf, type Place } from './placed-steps.fixture.js';
import { LEASES, sequence, type Step } from './store-sequences.fixture.js';

const SEQUENCES = sized(250, 1000);

describe.skipIf(!hasPrograms('the comparison of etcd with the embedded store', 'etcd'))('a store in etcd', () => {
  let etcd: EtcdCluster;
  let asked: TestStore;
  beforeAll(async () => {
    etcd = await startEtcd();
    asked = new TestStore({ endpoints: etcd.endpoints });
  });
  afterAll(async () => {
    await asked.close();
    await etcd.close();
  });

  it('behaves like the embedded store', async () => {
    const watching = new WatchingMember(asked, 's', { prefix: '', previous: true }, 2);
    const rounds = setInterval(() => watching.sendRound(), 200);
    const comparable = reportsLeasesOfKeysOnly() ? <T>(result: T): T => result : withoutLeasesOfKeysOnly;
    let count = 0;
    await fc.assert(
      fc.property(sequence, async (steps) => {
        count += 1;
        const { revision: base } = (await asked.read()) as { readonly revision: number };
        await watching.reach(base + 1);
        watching.changes.length = 0;
        await compareWithEmbedded(
          asked,
          watching,
          { namespace: `${count}/`, base },
          ownLeases(steps, count),
          comparable,
        );
      }),
      { numRuns: SEQUENCES },
    );
    clearInterval(rounds);
  });
});

/** Whether keys-only reads include lease ids. From etcd 3.7 on, they do not. */
function reportsLeasesOfKeysOnly(): boolean {
  return /^etcd Version: 3\.[456]\./.test(execFileSync('etcd', ['--version'], { encoding: 'utf8' }));
}

function withoutLeasesOfKeysOnly<T>(result: T): T {
  if (Array.isArray(result)) return result.map(withoutLeasesOfKeysOnly) as T;
  if (typeof result !== 'object' || result === null) return result;
  if ('value' in result) return result.value === null ? { ...result, leaseId: '' } : result;
  return Object.fromEntries(Object.entries(result).map(([name, field]) => [name, withoutLeasesOfKeysOnly(field)])) as T;
}

/** Lease ids are global in etcd, so give each generated command sequence its own ids, all of the same length. */
function ownLeases<T>(drawn: T, count: number): T {
  if (Array.isArray(drawn)) return drawn.map((item: unknown) => ownLeases(item, count)) as T;
  if (typeof drawn !== 'object' || drawn === null || drawn instanceof Uint8Array) return drawn;
  const fields = Object.entries(drawn).map(([name, field]): [string, unknown] => {
    const isLease = (name === 'leaseId' || name === 'operand') && LEASES.includes(field as '1');
    return [name, isLease ? `${1_000_000 + count}${String(field)}` : ownLeases(field, count)];
  });
  return Object.fromEntries(fields) as T;
}

async function compareWithEmbedded(
  asked: TestStore,
  watching: WatchingMember,
  place: Place,
  steps: readonly Step[],
  comparable: <T>(result: T) => T,
): Promise<void> {
  const store = emptyStore();
  const result: Change[] = [];
  for (const step of steps) {
    if ('read' in step) {
      const expected = { revision: store.revision, results: readStore(store, step.read).map(withoutDetail) };
      const response = await asked.read(...readInto(place, step.read));
      if (response.type === 'store-read-failed') throw new Error(response.detail);
      const results = readOutOf(place, response.results).map(withoutDetail);
      expect(comparable({ revision: response.revision - place.base, results })).toEqual(comparable(expected));
      continue;
    }
    // Let the watch catch up first, because compacted entries are reported as absent.
    if (step.command.kind === 'compact') await watching.reach(place.base + store.revision + 1);
    const { outcome, revision, events } = applyCommand(store, step.command);
    const fromEtcd = outcomeOutOf(place, await asked.execute(commandInto(place, step.command)));
    expect(comparable(reasonless(step.command, fromEtcd))).toEqual(comparable(reasonless(step.command, outcome)));
    if (events.length > 0) result.push({ revision, events: events.map((event) => withPrevious(store, event)) });
  }
  await watching.reach(place.base + store.revision + 1);
  expect(changesOutOf(place, watching.changes)).toEqual(result);
}

/**
 * Strips an outcome's error text before comparison. If a command could fail for several reasons, strips the error code
 * too, because etcd and the in-memory store check those reasons in different orders.
 */
function reasonless(command: StoreCommand, outcome: Outcome): Outcome {
  if (outcome.kind !== 'failed') return outcome;
  const isOneOfSeveral = outcome.error !== 'invalid' && conditionsOf(command) > 1;
  return { ...outcome, detail: '', ...(isOneOfSeveral ? { error: 'unknown' } : {}) };
}

/** Counts the ways a command could fail. Each reference to a lease, an existing key or a revision is one way. */
function conditionsOf(drawn: unknown): number {
  if (typeof drawn !== 'object' || drawn === null) return 0;
  const names = ['leaseId', 'ignoreValue', 'ignoreLease', 'revision'];
  const own = Object.entries(drawn).filter(([name, field]) => names.includes(name) && field !== '' && field !== 0);
  return Object.values(drawn).reduce<number>((sum, field) => sum + conditionsOf(field), own.length);
}

function withPrevious(store: Store, event: WatchEvent): WatchEvent {
  const previous = versionBefore(store, event);
  return previous === undefined ? event : { ...event, previous };
}

function withoutDetail<T extends { readonly kind: string }>(result: T): T {
  return 'detail' in result ? { ...result, detail: '' } : result;
}
