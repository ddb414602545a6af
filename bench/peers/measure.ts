import type { Client } from './client.js';
import type { PeerKind, Place } from './peer.js';
import { withPeer } from './with-peer.js';

export interface Plan {
  /** So long each peer works before anything is measured. */
  readonly warmUpSeconds: number;
  /** How long each figure is measured. */
  readonly seconds: number;
  readonly inFlight: readonly number[];
  /** Delayed tasks that wait meanwhile, upwards. */
  readonly pending: readonly number[];
  readonly steadyPerSecond: number;
}

/** What a figure is called, and its value: tasks per second, or milliseconds. */
export type Figures = Readonly<Record<string, number>>;

/** Latencies are measured for so many times the seconds of a plan, and the first of these parts warms up. */
const LATENCY_PARTS = 3;
const WARM_UP_IN_FLIGHT = 50;

/** All figures of the plan, of a peer that has the machine to itself. */
export function measurePeer(kind: PeerKind, plan: Plan, tell: (what: string) => void): Promise<Figures> {
  return withPeer(kind, tell, (client, place) => measureAll(client, place, plan));
}

/**
 * The latencies alone, of peers that are up together and take turns each second. The slowest tasks are those that meet a
 * slow sync, and a disk changes within a minute by more than the peers differ.
 */
export async function measureAlternately(
  kinds: readonly PeerKind[],
  plan: Plan,
  tell: (what: string) => void,
  started: readonly Client[] = [],
): Promise<readonly Figures[]> {
  const [kind, ...others] = kinds;
  if (kind === undefined) return alternate(started, plan);
  return withPeer(kind, tell, (client) => measureAlternately(others, plan, tell, [...started, client]));
}

async function alternate(clients: readonly Client[], plan: Plan): Promise<readonly Figures[]> {
  for (const client of clients) await warmUp(client, plan);
  const latenciesMs = new Map<Client, number[]>(clients.map((client) => [client, []]));
  for (let second = 0; second < LATENCY_PARTS * plan.seconds; second++) {
    for (const [client, own] of latenciesMs) own.push(...(await client.latenciesMs(plan.steadyPerSecond, 1)));
  }
  return [...latenciesMs].map(([client, own]) => told(client, latencyFigures(own, plan)));
}

async function measureAll(client: Client, place: Place, plan: Plan): Promise<Figures> {
  await warmUp(client, plan);
  const latenciesMs = await client.latenciesMs(plan.steadyPerSecond, LATENCY_PARTS * plan.seconds);
  const figures = { ...told(client, latencyFigures(latenciesMs, plan)) };
  const note = (name: string, value: number): void => void Object.assign(figures, told(client, { [name]: value }));
  let waiting = 0;
  for (const pending of [0, ...plan.pending]) {
    const areThere = await client.submitDelayed(pending - waiting);
    waiting = pending;
    for (const inFlight of plan.inFlight) {
      const load = `${inFlight} in flight${pending === 0 ? '' : `, ${pending} delayed`}`;
      const before = { tasks: client.submitted, processorMs: place.processorMs };
      note(`tasks/s, ${load}`, areThere ? await client.tasksPerSecond(inFlight, plan.seconds) : NaN);
      const processorMs = place.processorMs - before.processorMs;
      if (processorMs > 0)
        note(`µs of processor a task, ${load}`, (1000 * processorMs) / (client.submitted - before.tasks));
    }
  }
  return figures;
}

async function warmUp(client: Client, { warmUpSeconds }: Plan): Promise<void> {
  if (warmUpSeconds > 0) await client.tasksPerSecond(WARM_UP_IN_FLIGHT, warmUpSeconds);
}

function latencyFigures(latenciesMs: readonly number[], { steadyPerSecond }: Plan): Figures {
  const steady = latenciesMs.slice(latenciesMs.length / LATENCY_PARTS);
  return {
    [`ms to start, half of them, ${steadyPerSecond}/s`]: percentile(steady, 50),
    [`ms to start, 99 %, ${steadyPerSecond}/s`]: percentile(steady, 99),
  };
}

function told(client: Client, figures: Figures): Figures {
  for (const [name, value] of Object.entries(figures)) {
    client.tell(`${name}: ${Number.isNaN(value) ? 'behind' : value.toFixed(1)}`);
  }
  return figures;
}

function percentile(values: readonly number[], percent: number): number {
  const sorted = [...values].sort((left, right) => left - right);
  return sorted[Math.min(sorted.length - 1, Math.floor((sorted.length * percent) / 100))] ?? NaN;
}
