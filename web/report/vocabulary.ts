import { describePlace } from '../../sim/properties/violation-place.js';
import type { GossipObservation } from '../../protocols/gossip/index.js';
import type { LeaseObservation } from '../../protocols/lease/index.js';
import type { RaftObservation } from '../../protocols/raft/index.js';
import type { SchedulerObservation } from '../../scheduler/index.js';
import type { Violation } from '../../sim/properties/property.js';
import type { LifecycleObservation } from '../../sim/world/host/node-recorder.js';
import type { SpanRule } from './space-time.js';

type Shown =
  | RaftObservation
  | LeaseObservation
  | GossipObservation
  | SchedulerObservation
  | LifecycleObservation
  | { readonly type: 'node-started' };
type ShownType = Shown['type'];

/** Maps observation types to the CSS classes of their markers. */
export const MARKS: Readonly<Record<string, string>> = Object.freeze({
  'node-started': 'started',
  'effect-applied': 'effect',
  'effect-refused': 'refused',
  'attempt-claimed': 'claimed',
  'attempt-reported': 'completed',
  'raft-became-candidate': 'claimed',
  'raft-voted': 'started',
  'raft-committed': 'effect',
  'raft-truncated': 'refused',
  'txn-applied': 'effect',
  'lease-expired': 'refused',
  'member-suspect': 'claimed',
  'member-dead': 'refused',
  refuted: 'effect',
} satisfies Partial<Record<ShownType, string>>);

/** The periods to draw, such as leadership. Each starts at one type of observation and ends at another. */
export const SPANS: readonly SpanRule[] = Object.freeze([
  { starts: 'planner-active', ends: ['planner-inactive', 'node-crashed', 'node-halted'], cssClass: 'leader' },
  { starts: 'raft-became-leader', ends: ['raft-became-follower', 'node-crashed', 'node-halted'], cssClass: 'leader' },
  { starts: 'elected', ends: ['deposed', 'resigned', 'node-crashed', 'node-halted'], cssClass: 'leader' },
  { starts: 'node-crashed', ends: ['node-started'], cssClass: 'down' },
  { starts: 'node-paused', ends: ['node-resumed', 'node-crashed'], cssClass: 'paused' },
] satisfies (SpanRule & { readonly starts: ShownType; readonly ends: readonly ShownType[] })[]);

/** The caption of a picture: the first violation, or that all properties held. */
export function verdictSentence(violations: readonly Violation[]): string {
  const [first] = violations;
  return first === undefined
    ? 'all properties held'
    : `${first.property} failed ${describePlace(first)}: ${first.message}`;
}
