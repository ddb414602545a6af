import {
  defaultStoreLimits,
  findCommandFault,
  type Outcome,
  type StoreCommand,
  type StoreLimits,
} from '../../protocols/store/index.js';
import type { EtcdConnection } from './connection.js';
import { EtcdFailure, failureOf } from './errors.js';
import { leaseIdOf, txnRequest } from './requests.js';
import { resultsOf } from './results.js';

/** No size limits of our own: etcd enforces its configured ones. */
export const ETCD_LIMITS: StoreLimits = {
  ...defaultStoreLimits,
  maxKeyLength: Infinity,
  maxValueBytes: Infinity,
  maxOperations: Infinity,
  minTtlMs: 1,
  maxTtlMs: Infinity,
};

/** Executes a command once, without retrying. */
export async function execute(connection: EtcdConnection, command: StoreCommand): Promise<Outcome> {
  try {
    const problem = findCommandFault(command, ETCD_LIMITS);
    if (problem !== undefined) throw new EtcdFailure('invalid', problem);
    return await carryOut(connection, command);
  } catch (thrown) {
    const { error, detail } = failureOf(thrown);
    return { kind: 'failed', error, detail };
  }
}

async function carryOut(connection: EtcdConnection, command: StoreCommand): Promise<Outcome> {
  switch (command.kind) {
    case 'txn': {
      const request = txnRequest(command);
      const response = await connection.execute(({ kv }, options) => kv.txn(request, options));
      const { succeeded, header } = response;
      const results = resultsOf(command, response);
      return { kind: 'txn-done', succeeded, revision: Number(header.revision), results };
    }
    case 'lease-grant': {
      // etcd's TTLs are whole seconds, so round up. etcd never grants a shorter TTL than requested.
      const request = { TTL: Math.ceil(command.ttlMs / 1000), ID: leaseIdOf('leaseId', command.leaseId ?? '') };
      const { ID: leaseId, TTL: ttlSeconds } = await connection.execute(({ leaseClient }, options) =>
        leaseClient.leaseGrant(request, options),
      );
      return { kind: 'lease-granted', leaseId, ttlMs: Number(ttlSeconds) * 1000 };
    }
    case 'lease-revoke': {
      const { leaseId } = command;
      const request = { ID: leaseIdOf('leaseId', leaseId) };
      await connection.execute(({ leaseClient }, options) => leaseClient.leaseRevoke(request, options));
      return { kind: 'lease-ended', leaseId };
    }
    case 'compact': {
      const { revision } = command;
      await connection.execute(({ kv }, options) => kv.compact({ revision }, options));
      return { kind: 'compacted', revision };
    }
    case 'skip-revisions':
      throw new EtcdFailure('invalid', 'skip-revisions: etcd cannot skip revisions');
    case 'lease-expire':
      throw new EtcdFailure('invalid', 'lease-expire: only the store itself may expire a lease; use lease-revoke');
  }
}
