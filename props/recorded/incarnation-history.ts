import { addressOf, localEdgeOf, nodeOf } from '../../runtime/actor/address.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { RecordedIncarnation } from '../../runtime/recording/events.js';
import {
  SCHEDULER_ACTOR,
  batchRequests,
  schedulerRequests,
  submissionsIn,
  type SubmitMany,
  type SchedulerRequest,
} from '../../scheduler/requests/index.js';

/**
 * The data that can be read, without a replay, from the recording of one incarnation (one process lifetime of a node).
 * Times are microseconds since the Unix epoch: the wall clock at startup plus the elapsed monotonic time.
 */
export interface IncarnationHistory {
  readonly node: string;
  /** The number of the incarnation, or 0 if the node failed to start. */
  readonly incarnation: number;
  readonly startUs: number;
  readonly endUs: number;
  /** True if the node shut down gracefully. */
  readonly isStopped: boolean;
  /** The node's Lamport clock at the end of the recording. */
  readonly lamport: number;
  readonly observed: readonly ObservedRecord[];
  /** The client requests that the node's API actor received. */
  readonly requests: readonly { readonly atUs: number; readonly request: SchedulerRequest }[];
  /** The Lamport timestamp of the last message received from each peer process. */
  readonly heard: readonly PeerClock[];
}

interface PeerClock {
  readonly node: string;
  readonly incarnation: number;
  readonly lamport: number;
}

export function historyOf(recording: RecordedIncarnation): IncarnationHistory {
  const { node, wallUs: startUs, monotonicUs } = recording.header;
  const offsetUs = startUs - monotonicUs;
  const observed: ObservedRecord[] = [];
  const requests: IncarnationHistory['requests'][number][] = [];
  const heard = new Map<string, PeerClock>();
  const end = { endUs: startUs, lamport: recording.header.lamport, isStopped: false };
  for (const event of recording.events()) {
    end.endUs = event.atUs + offsetUs;
    end.lamport = event.lamport;
    end.isStopped ||= event.input[0] === 'stop';
    for (const record of event.observed) observed.push({ ...record, atUs: record.atUs + offsetUs });
    if (event.input[0] !== 'message') continue;
    const { from, to, incarnation, lamport, message } = event.input[1];
    const sender = nodeOf(from);
    if (sender !== localEdgeOf(node)) heard.set(`${sender} ${incarnation}`, { node: sender, incarnation, lamport });
    else if (to === addressOf(node, SCHEDULER_ACTOR)) {
      for (const request of requestsIn(message)) requests.push({ atUs: end.endUs, request });
    }
  }
  const incarnation = observed[0]?.incarnation ?? 0;
  return { node, incarnation, startUs, ...end, observed, requests, heard: [...heard.values()] };
}

function requestsIn(message: unknown): readonly SchedulerRequest[] {
  if (batchRequests.check(message) === undefined) return submissionsIn(message as SubmitMany);
  return schedulerRequests.check(message) === undefined ? [message as SchedulerRequest] : [];
}

/**
 * True if the end of a node's recording is missing. The recordings of other nodes reveal this. They may contain a later
 * message from the node, or a message sent after an unrecorded restart.
 */
export function isCutShort(
  { node, incarnation, lamport }: IncarnationHistory,
  histories: readonly IncarnationHistory[],
): boolean {
  if (incarnation === 0) return false;
  const later = histories.filter((recording) => recording.node === node && recording.incarnation > incarnation);
  const nextRecorded = Math.min(...later.map((recording) => recording.incarnation));
  const isUnrecorded = (peer: PeerClock): boolean =>
    peer.incarnation === incarnation
      ? peer.lamport > lamport
      : peer.incarnation > incarnation && peer.incarnation < nextRecorded;
  return histories.some(({ heard }) => heard.some((peer) => peer.node === node && isUnrecorded(peer)));
}

/**
 * Returns the reason why the recordings may be missing earlier or concurrent events, or undefined if they are complete.
 */
export function findUnrecordedPast(histories: readonly IncarnationHistory[]): string | undefined {
  const nodes = new Set(histories.flatMap(({ node, heard }) => [node, ...heard.map((peer) => peer.node)]));
  for (const node of nodes) {
    const own = histories.filter((recording) => recording.node === node);
    if (own.length === 0) return `the recording of ${node} is missing`;
    if (!own.some(({ incarnation }) => incarnation === 1)) return `${node} was not recorded from its first start`;
  }
  return undefined;
}

/**
 * Returns the observations of all incarnations of one node. Like the simulator, it inserts a `node-crashed` observation
 * between consecutive incarnations.
 */
export function observedWithEnds(histories: readonly IncarnationHistory[]): readonly ObservedRecord[] {
  return histories.flatMap(({ observed, endUs, lamport }, index) => {
    const last = observed.at(-1);
    if (last === undefined || index === histories.length - 1) return observed;
    const atUs = Math.max(endUs, last.atUs);
    return [...observed, { ...last, atUs, actor: '', lamport: lamport + 1, observation: { type: 'node-crashed' } }];
  });
}
