import { readFileSync } from 'node:fs';
import type { StoreUsage } from '../../protocols/coordinator/index.js';
import { addresseeOf } from '../../protocols/etcd/index.js';
import { LEASE_STORE_ACTOR, type StoreAnswer, type StoreRequest } from '../../protocols/lease/index.js';
import { sizeFields } from '../../protocols/lease/server/state-size.js';
import type { Outcome } from '../../protocols/store/index.js';
import { NodeSetupError, type LocalClient, type RunningNode } from '../../runtime/node/index.js';
import { performance, sleep } from '../../runtime/node/real-time.js';
import type { NodeConfig } from '../config/config.js';
import type { Log } from '../log/log.js';
import type { NodePart } from '../lifecycle/node-part.js';
import { EtcdSpace } from './etcd-space.js';
import { EtcdStore, type EtcdOptions } from './etcd-store.js';
import { WAITING_PLACES } from '../../scheduler/store/index.js';
import { readCoordinator } from '../client/node-queries.js';
import { LONG_KEYS } from './long-ranges.js';

type EtcdConfig = NonNullable<NodeConfig['etcd']>;
type SizeOptions = { readonly store?: { readonly maxStateBytes?: number } | null } | null | undefined;

/** etcd counts as down after being unreachable this long. An etcd election takes less time, so it is not an outage. */
const OUTAGE_AFTER_MS = 3000;
const LAST_COMMAND_MS = 1000;
const POLL_MS = 10;
/** The sender retries a write that fails like this. */
const PAUSED: Outcome = Object.freeze({ kind: 'failed', error: 'unavailable', detail: 'etcd is close to its quota' });

/** Connects the `etcd` coordinator's actor to a real etcd. Throws NodeSetupError if the configuration is unusable. */
export function etcdPart({ node, coordinatorOptions }: NodeConfig, config: EtcdConfig, log: Log): NodePart {
  const options = etcdOptionsOf(config);
  const commands = new Set<string>();
  let client: LocalClient | undefined;
  let outage: { readonly reason: string; readonly sinceMs: number } | undefined;
  let healthProblem: string | undefined;
  let running: RunningNode | undefined;
  const respond = (message: StoreAnswer): void => {
    if (message.type === 'store-read-done') void space.start();
    if (message.type === 'store-executed') {
      commands.delete(message.requestId);
      space.ended(message.requestId);
    }
    client?.ask(addresseeOf(message), withUsage(message, space.usage));
  };
  const store = openStore(options, {
    respond,
    reachable() {
      log('info', 'etcd-answers-again', { afterMs: outage === undefined ? 0 : Math.round(since(outage)) });
      outage = undefined;
    },
    unreachable(reason) {
      outage = { reason, sinceMs: performance.now() };
      log('error', 'etcd-unreachable', {
        reason,
        remedy: `${node} keeps retrying; check that etcd is running, and that "etcd" in the configuration matches it`,
      });
    },
    healthChanged(problem) {
      healthProblem = problem?.reason;
      if (problem === undefined) log('info', 'etcd-has-room-again', {});
      else log('error', `etcd-${problem.kind}`, { reason: healthProblem });
    },
  });
  const space = new EtcdSpace(store, (coordinatorOptions as SizeOptions)?.store?.maxStateBytes, log);
  return {
    started(started) {
      running = started;
      client = running.connect((questionId, message) => {
        // Ignore notifications that one of our responses could not be delivered.
        if (questionId !== 0) return;
        const request = message as StoreRequest;
        if (request.type === 'store-execute' && 'requestId' in request.command) {
          const { requestId } = request.command;
          if (!space.admit(request.command)) return respond({ type: 'store-executed', requestId, outcome: PAUSED });
          commands.add(requestId);
        }
        store.take(request);
      }, LEASE_STORE_ACTOR);
    },
    outage: () => (outage !== undefined && since(outage) > OUTAGE_AFTER_MS ? outage.reason : healthProblem),
    // The node's last command revokes its etcd lease. Wait for it, or peers would wait for the lease to expire.
    async stopped() {
      const untilMs = performance.now() + LAST_COMMAND_MS;
      while (commands.size > 0 && performance.now() < untilMs) await sleep(POLL_MS);
      client?.close();
      space.close();
      await store.close();
    },
  };
}

function withUsage(message: StoreAnswer, usage: StoreUsage | undefined): StoreAnswer {
  if (usage === undefined) return message;
  if (message.type === 'store-executed') return { ...message, ...sizeFields(usage) };
  return message.type === 'store-read-done' ? { ...message, usage } : message;
}

function since({ sinceMs }: { readonly sinceMs: number }): number {
  return performance.now() - sinceMs;
}

function openStore(...setup: ConstructorParameters<typeof EtcdStore>): EtcdStore {
  try {
    return new EtcdStore(...setup);
  } catch (error) {
    throw new NodeSetupError(`coordinator etcd: ${(error as Error).message}`);
  }
}

export function etcdOptionsOf({ endpoints, user, passwordFile, tls }: EtcdConfig): EtcdOptions {
  const addresses = endpoints.map(({ host, port }) => `${host.includes(':') ? `[${host}]` : host}:${port}`);
  const cert = tls?.cert === undefined ? {} : { cert: read('tls.cert', tls.cert) };
  const key = tls?.key === undefined ? {} : { key: read('tls.key', tls.key) };
  return {
    endpoints: addresses,
    ...(user === undefined || passwordFile === undefined
      ? {}
      : { user: { name: user, password: read('passwordFile', passwordFile).split(/\r?\n/)[0] ?? '' } }),
    ...(tls && { tls: { ca: read('tls.ca', tls.ca), ...cert, ...key } }),
  };
}

function read(field: string, file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    throw new NodeSetupError(`etcd.${field}: cannot read ${file}: ${(error as Error).message}`);
  }
}

const WHILE_SHORT_MS = 10_000;
/** The polling interval for queues with over `LONG_KEYS` keys. It is ten minutes, as etcd may count every key. */
const WHILE_LONG_MS = 600_000;

/**
 * Prepares this node to take over as leader. A new leader reads the first page of each queue. Without an end key, such
 * a read makes etcd count the whole queue and block writes. So this node reads those pages periodically, and
 * `LongRanges` caches their end keys.
 */
export function rangeWarmUpPart(): NodePart {
  const closed = new AbortController();
  return {
    started(node) {
      for (const prefix of WAITING_PLACES) void warmUp(node, prefix, closed.signal);
    },
    close: () => Promise.resolve(closed.abort()),
  };
}

async function warmUp(node: RunningNode, prefix: string, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const [page] = await readCoordinator(node, [{ kind: 'range', prefix, limit: LONG_KEYS, keysOnly: true }]);
    const isLong = page?.kind === 'range' && page.more;
    await sleep(isLong ? WHILE_LONG_MS : WHILE_SHORT_MS, null, { signal, ref: false }).catch(() => undefined);
  }
}
