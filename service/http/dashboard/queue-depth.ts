import { z } from 'zod';
import type { RunningNode } from '../../../runtime/node/index.js';
import { clearInterval, setInterval } from '../../../runtime/node/real-time.js';
import { qualified } from '../../../scheduler/model/index.js';
import { KEYS } from '../../../scheduler/store/index.js';
import { countIn, countKeys, readCoordinator } from '../../client/node-queries.js';
import { namespaceName } from '../../control/control-protocol.js';
import type { NodePart } from '../../lifecycle/node-part.js';
import { countDueRuns, readQueueLengths } from '../../metrics/backlog.js';
import { getRoute, queryCount, type DescribedRoute } from '../api/described-route.js';
import { cached } from '../api/response-cache.js';
import { jsonReply } from '../route.js';

const SAMPLE_EVERY_MS = 15_000;
const MINUTE_MS = 60_000;
const KEPT_MINUTES = 7 * 24 * 60;
const MAX_NAMESPACES = 32;

const count = z.int().min(0);
const depth = z.strictObject({
  waiting: count.describe('Runs that are delayed or waiting for a worker. For a namespace, all unfinished runs.'),
  due: count
    .exactOptional()
    .describe('The backlog: waiting runs that are neither delayed nor sleeping. Absent for a namespace.'),
  running: count.nullable().describe('Runs that are assigned to a worker. Null for a namespace.'),
});
type Depth = z.infer<typeof depth>;

const queueDepthResponse = z.strictObject({
  current: depth.nullable().describe('Null if the cluster does not respond, or its coordinator cannot count runs.'),
  sinceMs: z.int().nullable().describe('The time of the oldest sample. Null if there is none.'),
  buckets: z
    .array(depth.extend({ atMs: z.int().describe('The start of the bucket, a multiple of bucketMs.') }))
    .describe('The highest values in each bucket, oldest first. Buckets without a sample are omitted.'),
});
export type QueueDepthResponse = z.infer<typeof queueDepthResponse>;
type Bucket = QueueDepthResponse['buckets'][number];

/** The highest queue depth of each minute of the last week. */
export class DepthHistory {
  readonly #minutes: Bucket[] = [];
  #firstSampleMs = Infinity;

  record(atMs: number, sample: Depth): void {
    this.#firstSampleMs = Math.min(this.#firstSampleMs, atMs);
    // If the clock was set back, the buckets must stay in order.
    while ((this.#minutes.at(-1)?.atMs ?? 0) > atMs) this.#minutes.pop();
    addTo(this.#minutes, MINUTE_MS, { atMs, ...sample });
    if (this.#minutes.length > KEPT_MINUTES) this.#minutes.shift();
  }

  get oldestMs(): number | null {
    const [oldest] = this.#minutes;
    return oldest === undefined ? null : Math.max(oldest.atMs, this.#firstSampleMs);
  }

  since(fromMs: number, bucketMs: number): Bucket[] {
    const buckets: Bucket[] = [];
    for (const minute of this.#minutes) if (minute.atMs >= fromMs) addTo(buckets, bucketMs, minute);
    return buckets;
  }
}

function addTo(buckets: Bucket[], bucketMs: number, sample: Bucket): void {
  const atMs = sample.atMs - (sample.atMs % bucketMs);
  const last = buckets.at(-1);
  if (last?.atMs !== atMs) return void buckets.push({ ...sample, atMs });
  last.waiting = Math.max(last.waiting, sample.waiting);
  if (sample.due !== undefined) last.due = Math.max(last.due ?? 0, sample.due);
  if (sample.running !== null) last.running = Math.max(last.running ?? 0, sample.running);
}

/**
 * Samples the queue depth while the node runs, and serves the samples. A namespace is sampled from the first request
 * for it, because the cluster has no list of its namespaces.
 */
export class QueueDepthPart implements NodePart {
  readonly #cluster = new DepthHistory();
  /** The least recently requested namespace comes first. */
  readonly #namespaces = new Map<string, DepthHistory>();
  #node: RunningNode | undefined;
  #timer: NodeJS.Timeout | undefined;

  readonly route: DescribedRoute = cached(
    getRoute('queue-depth', {
      name: 'showQueueDepth',
      summary: 'Show the number of unfinished runs over time, as this node has sampled it since it started',
      query: z.strictObject({
        fromMs: queryCount.default(0).describe('Milliseconds since the epoch.'),
        bucketMs: queryCount.min(MINUTE_MS).default(MINUTE_MS),
        namespace: namespaceName.optional(),
      }),
      response: queueDepthResponse,
      handle: async (_, { fromMs, bucketMs, namespace }) => {
        const history = namespace === undefined ? this.#cluster : this.#historyOf(namespace);
        const current = (await this.#sample(history, namespace)) ?? null;
        return jsonReply({ current, sinceMs: history.oldestMs, buckets: history.since(fromMs, bucketMs) });
      },
    }),
  );

  started(node: RunningNode): void {
    this.#node = node;
    this.#timer = setInterval(() => {
      void this.#sample(this.#cluster, undefined);
      for (const [namespace, history] of this.#namespaces) void this.#sample(history, namespace);
    }, SAMPLE_EVERY_MS).unref();
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
  }

  #historyOf(namespace: string): DepthHistory {
    const history = this.#namespaces.get(namespace) ?? new DepthHistory();
    this.#namespaces.delete(namespace);
    const [oldest] = this.#namespaces.set(namespace, history).keys();
    if (this.#namespaces.size > MAX_NAMESPACES && oldest !== undefined) this.#namespaces.delete(oldest);
    return history;
  }

  async #sample(history: DepthHistory, namespace: string | undefined): Promise<Depth | undefined> {
    const sample = this.#node && (await readDepth(this.#node, namespace));
    if (sample !== undefined) history.record(Date.now(), sample);
    return sample;
  }
}

async function readDepth(node: RunningNode, namespace: string | undefined): Promise<Depth | undefined> {
  if (namespace === undefined) {
    const lengths = await readQueueLengths(node);
    if (lengths === undefined) return undefined;
    const due = await countDueRuns(node);
    return due === undefined ? undefined : { waiting: lengths.waiting, due, running: lengths.given };
  }
  const [result] = await readCoordinator(node, [countKeys(KEYS.openRuns + qualified(namespace, ''))]);
  const waiting = countIn(result);
  return waiting === undefined ? undefined : { waiting, running: null };
}
