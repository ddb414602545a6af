// The scenario of a test with `operations`. A trial that was saved as an artifact replays as an ordinary run of this scenario.
import {
  serversCluster,
  serversScenario,
  validateServersOptions,
  type ServerOptions,
  type ServersDefinition,
  type TestPlace,
} from '../../process/inline-client/servers-scenario.js';
import { scenario } from '../../define-scenario.js';
import { FINDING_PROPERTY } from '../../explanation/story/finding.js';
import type { Monitor } from '../../properties/property.js';
import type { Scenario } from '../../scenario.js';
import type { Setup } from '../../setup.js';
import type { OperationsDefinition } from './definition.js';
import { AcceptList } from './outcome/accept-list.js';
import { allRows, Collector } from './outcome/collector.js';
import { Comparison } from './outcome/comparison.js';
import { Noise, type SavedNoise } from './outcome/noise.js';

/** The last message of a saved trial. It describes the wrong outcome, and a replay fails if it has that outcome again. */
export type Verdict = {
  readonly type: 'trial-ended';
  readonly message: string;
  /** The digest of the wrong outcome. It is computed after masking `noise` and leaving out the `ignored` data. */
  readonly digest: string;
  readonly noise: SavedNoise;
  /** The entries of `accept` that applied when the trial was saved. */
  readonly ignored: readonly string[];
};

/** Runs start on a weekday morning, so that no trial crosses midnight. */
export const EPOCH_MS = Date.UTC(2025, 0, 15, 9);
/** The latency of every message. A fault starts up to 1 ms after its message was sent, so a faster message would escape it. */
const LATENCY_MS = 1.2;
/** Only an upper limit. The search stops each boot itself, and an artifact records where its run ends. */
const DURATION_MS = 86_400_000;

/** The scenario of a `simulateServers` test, which has either `operations` or a `client`. */
export function testScenario(place: TestPlace, definition: ServersDefinition | OperationsDefinition): Scenario {
  if ('operations' in definition && definition.operations !== undefined) return operationsScenario(place, definition);
  validateServersOptions(definition as ServersDefinition);
  return serversScenario(place, definition as ServersDefinition);
}

/**
 * This scenario only boots the servers and runs `setup`. A trial adds its operations to the workload, and its faults to the
 * plan.
 */
export function operationsScenario(place: TestPlace, { servers }: OperationsDefinition): Scenario {
  const client = new URL('./programs/client.js', import.meta.url);
  const sink = new URL('./programs/sink.js', import.meta.url);
  const { name, programs, nodes } = serversCluster(place, withReplicaNames(servers), { client, sink });
  return scenario({
    name,
    programs,
    faults: 'none',
    faultMs: DURATION_MS,
    healMs: 0,
    latencyMs: { min: LATENCY_MS, max: LATENCY_MS },
    setup: () => ({ nodes, epochMs: EPOCH_MS }),
    properties: {
      always: { [FINDING_PROPERTY]: savedFinding },
      sometimes: { 'trial-ended': () => ({ watches: ['trial-ended'], observe: () => true }) },
    },
    endsWhen: 'trial-ended',
  });
}

/** Makes each replica load programs/replica.ts. Invalid servers stay as they are, for `serversCluster` to refuse. */
function withReplicaNames(servers: ServersDefinition['servers']): ServersDefinition['servers'] {
  const preload = `--import ${new URL('./programs/replica.js', import.meta.url).href}`;
  return Object.entries(servers ?? {}).reduce((all, [name, server]) => {
    const { replicas = 1, env } = Object(server) as ServerOptions;
    const NODE_OPTIONS = `${preload} ${env?.['NODE_OPTIONS'] ?? ''}`;
    return replicas > 1 ? { ...all, [name]: { ...(server as ServerOptions), env: { ...env, NODE_OPTIONS } } } : all;
  }, servers);
}

/** The property with which a replay checks that the trial still has the outcome that its `Verdict` describes. */
function savedFinding(setup: Setup): Monitor {
  const collector = new Collector(setup);
  return {
    observe(record) {
      collector.observe(record);
      if (record.observation.type !== 'trial-ended') return undefined;
      const { message, digest, noise, ignored } = record.observation as Verdict;
      const comparison = new Comparison(new Noise(noise), new AcceptList(ignored));
      return comparison.digest(allRows(collector.outcome)) === digest ? message : undefined;
    },
  };
}
