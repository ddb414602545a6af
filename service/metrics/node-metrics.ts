import { diskSpaceOf } from '../../runtime/node/directory/space.js';
import type { RunningNode } from '../../runtime/node/index.js';
import type { NodeArchive } from '../client/node-archive.js';
import { askActor, readOpenBreakers } from '../client/node-queries.js';
import { settledWithin } from '../client/settled-within.js';
import { readQueueLengths } from './backlog.js';
import type { ScrapedMetrics } from './scraped-metrics.js';
import { readBacklogAgeMs } from '../status/backlog.js';
import { gossipCapacity, readCapacity } from '../status/watch-capacity.js';
import { readRemoteWorkers, slotsOf, type RemoteWorker } from '../status/remote-workers.js';
import type { CertificateFiles } from '../certificates/certificate-files.js';
import { RUNNER_ACTOR, type RunnerAnswer } from '../../scheduler/model/index.js';

export function nodeMetrics(metrics: ScrapedMetrics, node: RunningNode, findOutage: () => string | undefined): void {
  const { transport } = node;
  const isServing = (): number => (findOutage() === undefined ? 1 : 0);
  const reached = (): number => Object.keys(node.peers).filter((peer) => node.isConnectedTo(peer)).length;
  const dropped = (): number => Object.values(transport.dropped).reduce((sum, count) => sum + count, 0);
  metrics.gauge('orrery_serving', '1 if the node is serving requests, and 0 during an outage.', isServing);
  metrics.gauge('orrery_peers', 'Other nodes in the cluster.', () => Object.keys(node.peers).length);
  metrics.gauge('orrery_peers_connected', 'Peers that this node is connected to.', reached);
  metrics.counter('orrery_messages_sent_total', 'Messages sent to other nodes.', () => transport.sent);
  metrics.counter('orrery_messages_received_total', 'Messages received from other nodes.', () => transport.received);
  metrics.counter('orrery_sent_bytes_total', 'Bytes sent to other nodes.', () => transport.sentBytes);
  metrics.counter('orrery_received_bytes_total', 'Bytes received from other nodes.', () => transport.receivedBytes);
  metrics.counter(
    'orrery_messages_dropped_total',
    'Messages to other nodes that were dropped instead of sent.',
    dropped,
  );
  metrics.counter(
    'orrery_dead_letters_total',
    'Messages that could not be delivered to an actor.',
    () => node.deadLetters,
  );
  const openBreakers = async () => (await readOpenBreakers(node))?.length;
  metrics.gauge('orrery_breakers_open', 'Open circuit breakers in the whole cluster.', openBreakers);
  capacityMetrics(metrics, node);
  runnerMetrics(metrics, node);
  remoteWorkerMetrics(metrics, node);
  const openHelp = 'Unfinished runs in the whole cluster, by state: waiting, or given to a worker.';
  metrics.gauge('orrery_executions_open', openHelp, () => readQueueLengths(node), 'state');
}

function capacityMetrics(metrics: ScrapedMetrics, node: RunningNode): void {
  const unit = gossipCapacity(node)?.unit ?? 'bytes';
  let reading: ReturnType<typeof readCapacity> | undefined;
  const figure = (field: 'used' | 'limit') => async (): Promise<number | undefined> => {
    const capacity = await (reading ??= readCapacity(node));
    reading = undefined;
    return capacity?.[field];
  };
  metrics.gauge(`orrery_store_used_${unit}`, 'The size of the store.', figure('used'));
  metrics.gauge(`orrery_store_capacity_${unit}`, 'The size from which the store refuses new runs.', figure('limit'));
  metrics.gauge('orrery_backlog_age_seconds', 'How long the oldest due run has been waiting, or 0.', async () => {
    const ageMs = await readBacklogAgeMs(node);
    return ageMs && ageMs / 1000;
  });
}

/** Each member reports the sessions that it holds, so the metrics can be summed. Names would be unbounded labels. */
function remoteWorkerMetrics(metrics: ScrapedMetrics, node: RunningNode): void {
  let reading: ReturnType<typeof readRemoteWorkers> | undefined;
  const figure = (pick: (held: readonly RemoteWorker[]) => number) => async (): Promise<number | undefined> => {
    const all = await (reading ??= readRemoteWorkers(node));
    reading = undefined;
    return all && pick(all.filter(({ member }) => member === node.node));
  };
  metrics.gauge(
    'orrery_remote_workers',
    'Sessions of remote workers that this node holds.',
    figure(({ length }) => length),
  );
  metrics.gauge(
    'orrery_remote_worker_slots',
    'Slots of the remote workers whose sessions this node holds.',
    figure(slotsOf),
  );
}

export function diskMetrics(metrics: ScrapedMetrics, dataDirectory: string): void {
  const disk = 'the file system that holds the data directory';
  metrics.gauge('orrery_disk_free_bytes', `Free space on ${disk}.`, () => diskSpaceOf(dataDirectory).freeBytes);
  metrics.gauge('orrery_disk_size_bytes', `The size of ${disk}.`, () => diskSpaceOf(dataDirectory).sizeBytes);
}

export type CertificateInUse = Pick<CertificateFiles, 'field' | 'endsMs'>;

export function certificateMetrics(metrics: ScrapedMetrics, certificates: readonly CertificateInUse[]): void {
  const help = 'Expiry time of each certificate in use, by configuration field.';
  const expiries = () => Object.fromEntries(certificates.map(({ field, endsMs }) => [field, endsMs / 1000]));
  metrics.gauge('orrery_certificate_expiry_timestamp_seconds', help, expiries, 'field');
}

type Figures = RunnerAnswer<'runner-figures'>;

function runnerMetrics(metrics: ScrapedMetrics, node: RunningNode): void {
  if (node.stateOf(RUNNER_ACTOR) === undefined) return;
  let asked: ReturnType<typeof askActor> | undefined;
  const figure = (pick: (figures: Figures) => number) => async (): Promise<number | undefined> => {
    const answer = await (asked ??= askActor(node, RUNNER_ACTOR, { type: 'tell-figures' }));
    asked = undefined;
    return answer?.type === 'runner-figures' ? pick(answer as Figures) : undefined;
  };
  metrics.gauge(
    'orrery_worker_slots',
    'Current limit of concurrent attempts on this worker.',
    figure(({ slots }) => slots),
  );
  metrics.gauge(
    'orrery_worker_prefetch',
    'Current number of attempts that this worker accepts beyond its slots.',
    figure(({ prefetch }) => prefetch),
  );
  metrics.gauge(
    'orrery_worker_lease_left_seconds',
    'Time until the lease of this worker expires, unless it is renewed.',
    figure(({ leaseLeftMs }) => leaseLeftMs / 1000),
  );
  metrics.counter(
    'orrery_start_delay_seconds_total',
    'Total time from when attempts were due until they started on this worker.',
    figure(({ delays }) => delays.sinceDueMs / 1000),
  );
  metrics.counter(
    'orrery_watch_delay_seconds_total',
    'Total time from when attempts were assigned until this worker saw them through its watch.',
    figure(({ delays }) => delays.sinceGivenMs / 1000),
  );
}

const READ_TIMEOUT_MS = 2_000;

export function archiveMetrics(metrics: ScrapedMetrics, archive: NodeArchive | undefined): void {
  if (archive === undefined) return;
  metrics.gauge('orrery_archive_stalled', '1 while finished runs or logs cannot be written to the archive.', () =>
    Number(archive.stall !== undefined),
  );
  metrics.gauge(
    'orrery_archive_last_gap_timestamp_seconds',
    'The end of the newest gap in the archive, or 0.',
    async () => {
      const gaps = await settledWithin(archive.gaps(), READ_TIMEOUT_MS);
      return gaps && (gaps.at(-1)?.toMs ?? 0) / 1000;
    },
  );
}
