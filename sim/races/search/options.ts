// What a scenario allows the search to do.
import type { NodeId } from '../../../runtime/actor/address.js';
import { omitsDuration } from '../../define-scenario.js';
import { slowSinksOf } from '../../faults/aiming/process-plan.js';
import { paletteOf } from '../../faults/palette.js';
import { databaseOf } from '../../process-nodes.js';
import type { Scenario } from '../../scenario.js';
import type { Setup } from '../../setup.js';
import { settleMsOf } from '../ordering/messages.js';

export interface SearchOptions {
  readonly clients: ReadonlySet<NodeId>;
  /** The Redis nodes. An application usually sends the commands of all its requests on one connection. */
  readonly pipelined: ReadonlySet<NodeId>;
  /** The longest silence of work that only waits for the network: a round trip, a late read and a disk sync. */
  readonly settleMs: number;
  /** The longest hold that waits for other work. `expiryMaxMs` is the longest hold that waits for a key to expire. */
  readonly holdMaxMs: number;
  readonly expiryMaxMs: number;
  readonly maxFaults: number;
  /** Whether file operations are held. Each of their system calls then takes `minLatencyMs` longer, so that must be short. */
  readonly holdsFiles: boolean;
  /** Whether the scenario allows the fault `reset`. */
  readonly losesConnections: boolean;
  /** The servers that the scenario allows to crash. */
  readonly crashable: ReadonlySet<NodeId>;
  /** The sinks whose replies may come late, and the servers whose calls to them count. */
  readonly sinks: ReadonlySet<NodeId>;
  readonly callers: ReadonlySet<NodeId>;
}

/**
 * How long a hold may wait for a key to expire, if the scenario injects only delays or also failures. A longer wait would make
 * the clients of correct programs time out. A scenario with failures can pause a node for 40 s anyway.
 */
const EXPIRY_MAX_MS = Object.freeze({ delays: 5_000, failures: 40_000 });

export function searchOptionsOf(scenario: Scenario, setup: Setup): SearchOptions {
  const { nodes } = setup;
  const { entries = [], maxDown = 0, maxFaults = 0 } = paletteOf(scenario, setup) ?? {};
  const losesConnections = entries.some(({ name }) => name === 'reset');
  const hasCrashes = maxDown > 0 && entries.some(({ name }) => name === 'crash');
  // With scripted faults, `faultMs` covers the whole workload, so it is no limit for the length of one delay.
  const holdMaxMs = isScripted(scenario) ? Math.min(scenario.faultMs, EXPIRY_MAX_MS.delays) : scenario.faultMs;
  const usualExpiryMs = losesConnections ? EXPIRY_MAX_MS.failures : EXPIRY_MAX_MS.delays;
  return {
    clients: new Set(nodes.filter(({ role }) => role === 'client').map(({ id }) => id)),
    pipelined: new Set(nodes.filter((node) => databaseOf(scenario, node) === 'redis').map(({ id }) => id)),
    settleMs: settleMsOf(scenario, setup),
    holdMaxMs,
    expiryMaxMs: omitsDuration(scenario, 'faultMs') ? Math.max(holdMaxMs, usualExpiryMs) : holdMaxMs,
    maxFaults,
    holdsFiles: (scenario.minLatencyMs ?? 1) <= 1,
    losesConnections,
    crashable: new Set(nodes.filter(({ role }) => hasCrashes && role === 'server').map(({ id }) => id)),
    sinks: new Set(slowSinksOf(scenario, setup).map(({ id }) => id)),
    callers: new Set(nodes.filter(({ role }) => role === 'server' || role === 'store').map(({ id }) => id)),
  };
}

export function isScripted({ faults }: Scenario): boolean {
  return faults !== 'none' && faults.scripted !== undefined;
}
