import { CLUSTER_VERSION_KEY } from '../../protocols/coordinator/index.js';
import { REMOTE_PREFIX } from '../model/worker-messages.js';
import { DEBOUNCE_ORDER } from '../model/task.js';

/**
 * The scheduler's keys and key prefixes in the store. Keys are built only in this file. `README.md` explains the
 * layout.
 */
export const KEYS = Object.freeze({
  /** Covers all of the scheduler's records, so a watch on it sees each transaction in full. */
  all: 'scheduler/',
  schedules: 'scheduler/schedules/',
  ticks: 'scheduler/ticks/',
  /** The latest successful, failed and cancelled run of each schedule. */
  results: 'scheduler/results/',
  openRuns: 'scheduler/executions/open/',
  doneRuns: 'scheduler/executions/done/',
  /**
   * The index of finished runs, ordered by end time. It is outside `all`, because watchers of that prefix see the runs
   * themselves.
   */
  ended: 'scheduler-ended/',
  /** Asks retention to make room in a full store. It is part of the index, so that retention needs no other watch. */
  spaceWanted: 'scheduler-ended/!space',
  /** Large inputs, by run id. They are outside `all`, so that its watchers do not copy them. */
  inputs: 'scheduler-inputs/',
  /** What open runs have added to a store without room, by run id. See `capacity/loans.ts`. */
  loans: 'scheduler-loans/',
  /** The ids of the runs that others wait for, because they have spent the reserve. Only status reads it. */
  reserveHolders: 'scheduler-reserve',
  /** How far retention has deleted finished runs. See `PrunedRuns`. */
  pruned: 'scheduler-pruned',
  /** Present while dedupe markers have used up their space. See `retention/key-space.ts`. */
  keysFull: 'scheduler-keys-full',
  claims: 'scheduler/claims/',
  /** Waiting runs, ordered by due time. */
  due: 'scheduler/due/',
  /** Waiting runs that have a priority, limit or route. Each queue is ordered by due time. */
  queued: 'scheduler/queued/',
  /** For each order key, the id of the run that has started and not yet ended. */
  orderLocks: 'scheduler/order/',
  /** Assigned runs, by worker. */
  work: 'scheduler/work/',
  /** The cancelled runs of schedules whose attempts have not stopped, by run id. See `cancellation-hold.ts`. */
  stopping: 'scheduler/stopping/',
  /** The progress of running attempts, by run id. */
  progress: 'scheduler/progress/',
  /** The node that the dispatcher is on. */
  dispatcher: 'scheduler/dispatcher',
  /** The keys of the limits whose circuit breakers are open. */
  openBreakers: 'scheduler/open-breakers',
  /** The time at which a run last started under each rate limit. */
  rates: 'scheduler/rates/',
  /** A last start that counts for every rate limit. See `upgrade/migrations/rate-baseline.ts`. */
  rateBaseline: 'scheduler/rates/-',
  pausedTasks: 'scheduler/paused/',
  /** The statistics of each rollout's versions. */
  rollouts: 'scheduler/rollouts/',
  rolledBack: 'scheduler/rolled-back/',
  /** Dedupe keys that expire, and the duplicate submissions that matched them. */
  expiringKeys: 'scheduler/dedupe/',
  /** The epoch of each outbox table, and a marker for each of its submitted rows. */
  outboxes: 'scheduler/outboxes/',
  /** Service instances. Each key is attached to its own lease. */
  services: 'scheduler/services/',
  quotas: 'scheduler/quotas/',
  /** One key per namespace, written whenever runs are admitted under its quota. */
  admissions: 'scheduler/admissions/',
  /** Live workers. Each key is attached to its worker's lease. */
  workers: 'scheduler/workers/',
  /** Each worker's lease TTL, if the lease is short or replaced an earlier one. These keys outlive the lease. */
  shortLeases: 'scheduler/short-leases/',
  /** The sessions of remote workers. Each key is attached to its session's lease. */
  sessions: 'scheduler/sessions/',
  /** Workflow runs that have not started, ordered by due time. */
  dueRuns: 'scheduler/workflows/due/',
  /** Workflow runs in progress, each followed by its updates. */
  runs: 'scheduler/workflows/runs/',
  /** Events that report the end of a step or workflow. Each stays until the conductor has processed it. */
  workflowNews: 'scheduler/workflows/news/',
  /** The events that concern durable runs. They share the conductor's watch, and no run id starts with `!`. */
  durableEvents: 'scheduler/workflows/news/!',
  /** One marker for each message to a durable run that the conductor has not processed yet. */
  wakes: 'scheduler/workflows/news/!wake/',
  /** The journal and the inbox of each durable run. They are outside `all`, so that its watchers do not copy them. */
  durable: 'scheduler-durable/',
  /** The options that handlers were registered with. They are outside `all`, like the journals. */
  handlers: 'scheduler-handlers/',
  /** The markers of two finished migrations. See `upgrade/migrations/`. */
  allAssigned: 'scheduler/all-assigned',
  allListed: 'cluster/all-listed',
  /** The members' wall clocks. */
  clocks: 'scheduler/clocks/',
  /** Cluster-wide keys that do not belong to the scheduler. */
  cluster: 'cluster/',
  /** In a restored store: when the backup was taken. */
  restored: 'cluster/restored',
  clusterVersion: CLUSTER_VERSION_KEY,
  /** The newest version that each member supports. */
  understoodVersions: 'cluster/understands/',
  /** The names of the leader elections. */
  plannerElection: 'scheduler-planner',
  dispatcherElection: 'scheduler-dispatcher',
  conductorElection: 'scheduler-conductor',
});

export const scheduleKey = (taskId: string): string => `${KEYS.schedules}${taskId}`;
export const ticksPrefix = (taskId: string): string => `${KEYS.ticks}${taskId}/`;
export const resultKey = (state: string, taskId: string): string => `${KEYS.results}${state}/${taskId}`;
export const openKey = (runId: string): string => `${KEYS.openRuns}${runId}`;
export const stoppingKey = (runId: string): string => `${KEYS.stopping}${runId}`;
export const inputKey = (runId: string): string => `${KEYS.inputs}${runId}`;
export const loansPrefix = (runId: string): string => `${KEYS.loans}${runId}/`;
export const loanKey = (runId: string, account: string): string => `${loansPrefix(runId)}${account}`;
/** Covers the loans for the results of a run's children or steps. */
export const resultLoansPrefix = (runId: string): string => `${loansPrefix(runId)}results/`;
export const doneKey = (runId: string): string => `${KEYS.doneRuns}${runId}`;
export const progressKey = (runId: string): string => `${KEYS.progress}${runId}`;
export const claimKey = (runId: string): string => `${KEYS.claims}${runId}`;
export const quotaKey = (namespace: string): string => `${KEYS.quotas}${namespace}`;
export const pausedTaskKey = (name: string): string => `${KEYS.pausedTasks}${name}`;
/** `namespace` is that of the worker's token, or ''. */
export const handlerKey = (namespace: string, name: string): string => `${KEYS.handlers}${namespace}/${name}`;
export const rateKey = (limitKey: string): string => `${KEYS.rates}${limitKey}`;
export const admissionKey = (namespace: string): string => `${KEYS.admissions}${namespace}`;
export const runKey = (runId: string): string => `${KEYS.runs}${runId}`;
/** Covers the updates of a running workflow. `!` sorts before every character of a run id. */
export const updatesPrefix = (runId: string): string => `${runKey(runId)}!`;
export const updateKey = (runId: string, afterRevision: number): string => `${updatesPrefix(runId)}${afterRevision}`;
export const isUpdateKey = (key: string): boolean => key.startsWith(KEYS.runs) && key.includes('!');
/** Sorts after the updates of the workflow at `place`, and before the next workflow. */
export const endOfUpdates = (place: string): string => `${place}"`;
/** The id of the workflow whose record or update has this key. */
export const workflowIdOf = (key: string): string => key.slice(KEYS.runs.length).split('!', 1)[0]!;
/** The key of a workflow event. `executionId` is the id of a step or of a workflow run. */
export const workflowEventKey = (runId: string): string => `${KEYS.workflowNews}${runId}`;
export const workPrefix = (worker: string): string => `${KEYS.work}${worker}/`;
export const workerKey = (worker: string): string => `${KEYS.workers}${worker}`;
/** Covers the runs that are assigned to all remote workers. */
export const REMOTE_WORK_PREFIX = `${KEYS.work}${REMOTE_PREFIX}`;
export const sessionKey = (session: string): string => `${KEYS.sessions}${session}`;
export const shortLeaseKey = (worker: string): string => `${KEYS.shortLeases}${worker}`;
export const rolloutKey = (name: string): string => `${KEYS.rollouts}${name}`;
export const rolledBackKey = (name: string): string => `${KEYS.rolledBack}${name}`;
/** The key of a dedupe record. `executionId` is the run id derived from a dedupe key or a submission id. */
export const expiringKey = (runId: string): string => `${KEYS.expiringKeys}${runId}`;
/** The record of a signal that was stored. It expires like a dedupe key. */
export const signalKey = (runId: string, name: string): string => `${expiringKey(runId)}!${name}`;
/** Remembers that a run has got a signal whose key has this hash. */
export const signalDedupeKey = (runId: string, hash: string): string => signalKey(runId, `~${hash}`);
/** Exists if the run, or one of its steps, has rejected a signal with `ended`. */
export const rejectedKey = (runId: string): string => signalDedupeKey(runId, 'late');
export const isSignalDedupeKey = (key: string): boolean => key.includes('!~');
/** Whether an expiring key is a receipt, which deduplicates a resend: `<task>=<submission>` or `<run>!=<signal>`. */
export const isReceiptKey = (key: string): boolean => /^[^~!=]+=[^!]+$|!=/.test(key);
export const durablePrefix = (runId: string): string => `${KEYS.durable}${runId}/`;
export const journalPrefix = (runId: string): string => `${durablePrefix(runId)}j/`;
/** The key of the append whose first record has this index. */
export const journalKey = (runId: string, index: number): string =>
  `${journalPrefix(runId)}${String(index).padStart(6, '0')}`;
export const inboxPrefix = (runId: string): string => `${durablePrefix(runId)}i/`;
export const inboxKey = (runId: string, messageId: string): string => `${inboxPrefix(runId)}${messageId}`;
/** Covers the ids of a run's open children. Each key ends like the id of that child's message. */
export const childrenPrefix = (runId: string): string => `${durablePrefix(runId)}c/`;
/** Covers the submissions that came with a run's unread signals. Each key ends with the id of that signal's message. */
export const submissionsPrefix = (runId: string): string => `${durablePrefix(runId)}s/`;
/** Names the run that retries this one, and gets its signals. */
export const successorKey = (runId: string): string => signalKey(runId, 'next');
/** Keeps the signal keys of a run that has ended, because its retry cannot get them all from the journal. */
export const signalKeysHoldKey = (runId: string): string => signalKey(runId, 'hold');
export const wakeKey = (name: string, runId: string): string => `${KEYS.wakes}${name}/${runId}`;
export const pausedRunKey = (runId: string): string => `${KEYS.durableEvents}paused/${runId}`;
export const outboxKey = (outbox: string): string => `${KEYS.outboxes}${outbox}`;
export const outboxRowKey = (outbox: string, row: string): string => `${outboxKey(outbox)}/${row}`;
export const instancesPrefix = (service: string): string => `${KEYS.services}${service}/`;
export const clockKey = (node: string): string => `${KEYS.clocks}${node}`;
export const understoodVersionKey = (node: string): string => `${KEYS.understoodVersions}${node}`;

/** The prefixes under which runs wait, ordered by due time. */
export const WAITING_PLACES = Object.freeze([KEYS.due, KEYS.queued, KEYS.dueRuns]);

/** In a cluster with a dispatcher, each open run is stored under one of these prefixes. That key is its "place". */
const PLACES = Object.freeze([...WAITING_PLACES, KEYS.work, KEYS.runs]);

export function isPlace(key: string): boolean {
  return PLACES.some((place) => key.startsWith(place)) && !isUpdateKey(key);
}

/** Times are zero-padded to this many digits, so that keys sort by time. */
export const TIME_DIGITS = 15;

export function inKey(timeMs: number): string {
  return String(timeMs).padStart(TIME_DIGITS, '0');
}

/** A tick is identified by its schedule, scheduled time and generation. */
export function tickKey(taskId: string, nominalMs: number, generation: number): string {
  return `${ticksPrefix(taskId)}${inKey(nominalMs)}/${generation}`;
}

/** A run's `open/` and `done/` keys. They are built once per transaction, because V8 must hash each new string. */
export interface IdKeys {
  readonly open: string;
  readonly done: string;
}

export function idKeys(runId: string): IdKeys {
  return { open: openKey(runId), done: doneKey(runId) };
}

export function dueKey(notBeforeMs: number, runId: string): string {
  return `${KEYS.due}${inKey(notBeforeMs)}/${runId}`;
}

export function endedKey(finishedMs: number, runId: string): string {
  return `${KEYS.ended}${inKey(finishedMs)}/${runId}`;
}

export function finishedMsOf(key: string): number {
  return Number(key.slice(KEYS.ended.length, KEYS.ended.length + TIME_DIGITS));
}

type Fairness = { readonly fairnessKey?: string; readonly fairnessWeight?: number };

const NO_FAIRNESS: Fairness = Object.freeze({});

/**
 * The queue prefix for a limit, a priority, a set of eligible workers and a fairness key. The limit key `-` means no
 * limit.
 */
export function queuePrefix(limitKey: string, priority: number, routeClass = '', fairness = NO_FAIRNESS): string {
  const { fairnessKey, fairnessWeight = 1 } = fairness;
  const ofClass = routeClass === '' ? '' : `|${routeClass}`;
  const ofKey = fairnessKey === undefined ? '' : `*${fairnessWeight}*${fairnessKey}`;
  return `${KEYS.queued}${limitKey === '' ? '-' : limitKey}${ofClass}${ofKey}/${priority}/`;
}

/** The limit key in a prefix built by `queuePrefix`, or ''. */
export function limitKeyOfQueue(queue: string): string {
  const [part] = queue.slice(KEYS.queued.length, -'/5/'.length).split(/[|*]/, 1);
  return part === '-' ? '' : part!.replace(RETRIES, '');
}

/** The fairness key and weight in a prefix built by `queuePrefix`. */
export function fairnessOfQueue(queue: string): Fairness {
  const at = queue.lastIndexOf('*');
  if (at < 0) return NO_FAIRNESS;
  const fairnessWeight = Number(queue.slice(queue.indexOf('*') + 1, at)) || 1;
  return { fairnessKey: queue.slice(at + 1, -'/5/'.length), fairnessWeight };
}

const ORDER_QUEUES = `${KEYS.queued}-|^`;
/** An order queue holds runs of all priorities, so its prefix always ends with the default priority. */
const ORDER_QUEUE_END = '/5/';

export function orderQueuePrefix(namespace: string, orderKey: string): string {
  return `${ORDER_QUEUES}${namespace}^${orderKey}${ORDER_QUEUE_END}`;
}

/** Whether the times in a queue's keys are only positions. A position can be in the future, although its run is due. */
export function hasPositions(queue: string): boolean {
  return isOrderQueue(queue) && !queue.includes(`^${DEBOUNCE_ORDER}`);
}

/** Whether a queue prefix or a run's key belongs to an order key. */
export function isOrderQueue(queue: string): boolean {
  return queue.startsWith(ORDER_QUEUES);
}

export function orderLockOf(queue: string): string {
  return KEYS.orderLocks + queue.slice(ORDER_QUEUES.length, -ORDER_QUEUE_END.length);
}

/** Whether a queue is reserved for runs that have the same namespace, and the same eligible workers or order key. */
export function isQueueOfClass(queue: string): boolean {
  return queue.includes('|');
}

export function queuedKey(queue: string, notBeforeMs: number, runId: string): string {
  return `${queue}${inKey(notBeforeMs)}/${runId}`;
}

export function queueOf(key: string): string {
  return key.slice(0, key.lastIndexOf('/') - TIME_DIGITS);
}

/** Sorts after every key of the queue, because `~` follows the digits, and before the keys of the next queue. */
export function endOfQueue(queue: string): string {
  return `${queue}~`;
}

export function dueMsOf(key: string): number {
  const end = key.lastIndexOf('/');
  return Number(key.slice(end - TIME_DIGITS, end));
}

export function dueRunKey(notBeforeMs: number, runId: string): string {
  return `${KEYS.dueRuns}${inKey(notBeforeMs)}/${runId}`;
}

/** The due time of the run under this key, or 0 if the run is not waiting. */
export function waitsUntilMs(key: string): number {
  return WAITING_PLACES.some((waiting) => key.startsWith(waiting)) ? dueMsOf(key) : 0;
}

export function instanceKey({ service, instance }: { readonly service: string; readonly instance: string }): string {
  return `${instancesPrefix(service)}${instance}`;
}

const RETRIES = '+retries';

/** Retries that use a retry budget wait in separate queues. In their key prefix, this name replaces the limit key. */
export function retriesOfLimit(limitKey: string): string {
  return `${limitKey}${RETRIES}`;
}

export function isQueueOfRetries(queue: string): boolean {
  return queue.includes(RETRIES);
}

export function workerOfKey(key: string): string {
  return key.slice(KEYS.work.length, key.lastIndexOf('/'));
}

/** The run id, task id or node name at the end of a key. */
export function lastPartOf(key: string): string {
  return key.slice(key.lastIndexOf('/') + 1);
}

/** Returns the key prefix that covers one schedule's index entries: its open runs and their steps. */
export function openTickRunsPrefix(taskId: string): string {
  return openKey(`${taskId}@`);
}
