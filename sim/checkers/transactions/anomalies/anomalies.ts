/** Anomalies that are visible in the reads and writes of one or two transactions. */
export const DIRECT_ANOMALIES = {
  'garbage-read': 'a transaction read a value that was never written',
  'duplicate-elements': 'a list contains an element twice that was appended only once',
  G1a: 'aborted read: a transaction read a value written by an aborted transaction',
  G1b: "intermediate read: a transaction read a value that was not its writer's final write to that key",
  'dirty-update': 'a committed transaction appended to a list after an element from an aborted transaction',
  'incompatible-order': 'two reads of a list disagree on the order of its elements',
  'future-read': 'a transaction read a value before writing that value itself',
  internal: 'a read is inconsistent with an earlier read or write in the same transaction',
  'lost-update': 'two transactions read the same version of a key and both updated it',
} as const;
export type DirectAnomaly = keyof typeof DIRECT_ANOMALIES;

/** Anomalies that are dependency cycles, most severe first. */
export const CYCLE_ANOMALIES = {
  G0: "write cycle: transactions overwrote each other's writes",
  G1c: "circular information flow: transactions read or overwrote each other's writes in a cycle",
  'G-single': 'read skew: a transaction missed a write of another transaction that must precede it',
  'G-nonadjacent': 'a cycle with several missed writes (rw dependencies), no two of them adjacent',
  'G2-item': "write skew: transactions missed each other's writes",
} as const;
export type CycleAnomaly = keyof typeof CYCLE_ANOMALIES;

/**
 * Suffixes for the names of cycle anomalies. A `G1c` cycle has only read and write dependencies. A `G1c-process` cycle
 * also relies on the order of one client's transactions. A `G1c-realtime` cycle also relies on real-time order.
 */
export const ORDERS = ['', '-process', '-realtime'] as const;
export type Order = (typeof ORDERS)[number];

export type AnomalyName = DirectAnomaly | `${CycleAnomaly}${Order}`;

/** Returns a one-line description of an anomaly. */
export function meaningOf(name: AnomalyName): string {
  const { base, order } = partsOf(name);
  const meaning = { ...DIRECT_ANOMALIES, ...CYCLE_ANOMALIES }[base];
  if (order === '') return meaning;
  return `${meaning}; ${order === '-process' ? 'the cycle depends on the order of transactions within a process' : 'the cycle depends on real-time order'}`;
}

/** The anomalies that each isolation level forbids. Each list includes the list of the next weaker level. */
const READ_UNCOMMITTED = ['garbage-read', 'duplicate-elements', 'G0'] as const;
const READ_COMMITTED = [
  ...READ_UNCOMMITTED,
  'G1a',
  'G1b',
  'G1c',
  'dirty-update',
  'incompatible-order',
  'future-read',
] as const;
const SNAPSHOT_ISOLATION = [...READ_COMMITTED, 'internal', 'lost-update', 'G-single', 'G-nonadjacent'] as const;
const SERIALIZABLE = [...SNAPSHOT_ISOLATION, 'G2-item'] as const;

interface ConsistencyModel {
  readonly forbids: readonly (DirectAnomaly | CycleAnomaly)[];
  /** Which cycles count as violations. See `ORDERS`. */
  readonly orders: readonly Order[];
}

const DATA: readonly Order[] = [''];
const PROCESS: readonly Order[] = ['', '-process'];

/** These workloads have no predicate reads, so repeatable read and serializability forbid the same anomalies. */
export const CONSISTENCY_MODELS = {
  'read-uncommitted': { forbids: READ_UNCOMMITTED, orders: DATA },
  'read-committed': { forbids: READ_COMMITTED, orders: DATA },
  'snapshot-isolation': { forbids: SNAPSHOT_ISOLATION, orders: DATA },
  'repeatable-read': { forbids: SERIALIZABLE, orders: DATA },
  serializable: { forbids: SERIALIZABLE, orders: DATA },
  'strong-session-read-uncommitted': { forbids: READ_UNCOMMITTED, orders: PROCESS },
  'strong-session-read-committed': { forbids: READ_COMMITTED, orders: PROCESS },
  'strong-session-snapshot-isolation': { forbids: SNAPSHOT_ISOLATION, orders: PROCESS },
  'strong-session-serializable': { forbids: SERIALIZABLE, orders: PROCESS },
  'strong-read-uncommitted': { forbids: READ_UNCOMMITTED, orders: ORDERS },
  'strong-read-committed': { forbids: READ_COMMITTED, orders: ORDERS },
  'strong-snapshot-isolation': { forbids: SNAPSHOT_ISOLATION, orders: ORDERS },
  'strict-serializable': { forbids: SERIALIZABLE, orders: ORDERS },
} as const satisfies Readonly<Record<string, ConsistencyModel>>;
export type Consistency = keyof typeof CONSISTENCY_MODELS;
export const CONSISTENCIES = Object.keys(CONSISTENCY_MODELS) as readonly Consistency[];

export function isForbidden(consistency: Consistency, name: AnomalyName): boolean {
  const { forbids, orders }: ConsistencyModel = CONSISTENCY_MODELS[consistency];
  const { base, order } = partsOf(name);
  return forbids.includes(base) && orders.includes(order);
}

/** Returns the weakest models that forbid one of the anomalies. All stronger models are ruled out too. */
export function weakestRuledOut(anomalies: readonly AnomalyName[]): readonly Consistency[] {
  const ruledOut = CONSISTENCIES.filter((model) => anomalies.some((name) => isForbidden(model, name)));
  return ruledOut.filter((model) => !ruledOut.some((other) => isWeaker(other, model)));
}

/** Returns true if `one` forbids a subset of what `other` forbids. On a tie, the model listed first counts as weaker. */
function isWeaker(one: Consistency, other: Consistency): boolean {
  const weak: ConsistencyModel = CONSISTENCY_MODELS[one];
  const strong: ConsistencyModel = CONSISTENCY_MODELS[other];
  return (
    CONSISTENCIES.indexOf(one) < CONSISTENCIES.indexOf(other) &&
    weak.forbids.every((name) => strong.forbids.includes(name)) &&
    weak.orders.every((order) => strong.orders.includes(order))
  );
}

function partsOf(name: AnomalyName): { readonly base: DirectAnomaly | CycleAnomaly; readonly order: Order } {
  const order = ORDERS.find((one) => one !== '' && name.endsWith(one)) ?? '';
  return { base: name.slice(0, name.length - order.length) as DirectAnomaly | CycleAnomaly, order };
}
