import type { OnMessage, OnObservation } from '../../faults/plan.js';
import { describeTarget, formatMs } from '../../trace/trace-lines.js';
import { describeOperations } from './disk-text.js';
import { shortValue } from './short-value.js';
import {
  RECOVERING,
  type FaultEvent,
  type LossEvent,
  type NodeEvent,
  type Story,
  type StoryEvent,
} from '../story/story-event.js';
import type { LostTimer } from '../process/process-steps.js';
import { TurnWriter } from './turn-lines.js';
import { nodeOf } from '../../../runtime/actor/address.js';
import { lateReply } from '../../faults/kinds/database.js';
import { ACTIVITY_VERBS, isActivityType, isAimed } from '../../faults/aiming/activity.js';
import { isInstant } from '../../faults/aiming/moves.js';

/** One of the events that led to a violation, formatted for display. */
export interface StoryLine {
  readonly atMs: string;
  /** `node:step`, or '' for a fault. */
  readonly step: string;
  readonly kind: StoryEvent['kind'] | 'violation';
  /** The event, followed by its effects. */
  readonly lines: readonly string[];
}

const HOLDING_MAX = 340;
const LOST_TIMERS_MAX = 3;

/** Formats each of the events that led to a violation, in order. */
export function storyLines(story: Story): readonly StoryLine[] {
  const writer = new TurnWriter(story);
  return story.events.map((event): StoryLine => {
    const atMs = formatMs(event.atUs);
    switch (event.kind) {
      case 'turn':
        return {
          atMs,
          step: event.turn.step,
          kind: event.isViolation ? 'violation' : 'turn',
          lines: writer.lines(event),
        };
      case 'node':
        return {
          atMs,
          step: event.step,
          kind: event.isViolation ? 'violation' : 'node',
          lines: describeNodeEvent(event, writer),
        };
      case 'fault':
        return { atMs, step: '', kind: 'fault', lines: [describeFault(event)] };
      case 'loss':
        return { atMs, step: event.step, kind: 'loss', lines: [describeLoss(event, writer)] };
    }
  });
}

/** Formats the actors' final state, for an end-of-run violation. */
export function endLines(story: Story): readonly string[] {
  const writer = new TurnWriter(story);
  return (story.heldAtEnd ?? []).map(
    ({ actor, path, value }) => `${actor} holds${path === '' ? '' : ` ${path}`}: ${writer.value(value, HOLDING_MAX)}`,
  );
}

function describeNodeEvent(
  { node, observation, disk = [], unsynced = [], lostTimers = [], note }: NodeEvent,
  writer: TurnWriter,
): readonly string[] {
  return [
    observation.type === RECOVERING ? `${node} recovers` : `${node} observes ${writer.contents(observation)}`,
    ...(note === undefined ? [] : [`note: ${note}`]),
    ...describeLostTimers(lostTimers),
    ...(disk.length === 0 ? [] : [`disk operations before this: ${describeOperations(disk)}`]),
    ...(unsynced.length === 0 ? [] : [`not yet synced: ${describeOperations(unsynced)}`]),
  ];
}

/** One line for each of the places that set a timer last. */
function describeLostTimers(timers: readonly LostTimer[]): readonly string[] {
  const newestFirst = timers.toSorted((a, b) => b.setStep - a.setStep);
  const byPlace = Map.groupBy(newestFirst, ({ place }) => place);
  const lines = [...byPlace.values()].flatMap(([newest, ...older]) => {
    if (newest === undefined) return [];
    const more = older.length === 0 ? '' : `, and ${older.length} more from that line`;
    return `destroys the pending ${newest.call} from ${newest.place}, set in ${newest.node}:${newest.setStep}${more}`;
  });
  const leftCount = lines.length - LOST_TIMERS_MAX;
  return leftCount > 0 ? [...lines.slice(0, LOST_TIMERS_MAX), `and the timers of ${leftCount} more lines`] : lines;
}

function describeLoss({ from, to, type, by, count, message, isTcp }: LossEvent, writer: TurnWriter): string {
  if (isTcp === true)
    return `${by} drops ${count} TCP ${count === 1 ? 'packet' : 'packets'} from ${nodeOf(from)} to ${nodeOf(to)}`;
  const more = count === 1 ? '' : `, and ${count - 1} more like it`;
  return `${by} drops a message from ${from} to ${to}: ${writer.contents(message ?? { type })}${more}`;
}

function describeFault({ name, fault, planned, triggeredBy = 'a node' }: FaultEvent): string {
  if (planned === undefined) return `fault ${name}: ${fault}`;
  const { params, forMs, at } = planned;
  const lasting =
    forMs === undefined ? 'until healing' : `for ${params['untilRepeated'] === true ? 'at most ' : ''}${forMs} ms`;
  const how = Object.keys(params).length === 0 ? '' : ` ${shortValue(params)}`;
  const where = describeTarget(planned, triggeredBy);
  const isOnItself = where === triggeredBy;
  const when = 'ms' in at ? '' : `, after ${isOnItself ? 'it' : triggeredBy} ${describeTrigger(at)}`;
  if (fault === lateReply.name)
    return `fault ${name}: a reply to ${where} comes late${when}. It is held for at most ${forMs ?? Infinity} ms`;
  return `fault ${name}: ${fault} on ${where}${when}${isAimed(planned) && isInstant(fault) ? '' : `, ${lasting}`}${how}`;
}

export function describeTrigger(at: OnObservation | OnMessage): string {
  const nth = ordinal(at.occurrence);
  if ('on' in at && at.subject !== undefined && isActivityType(at.on))
    return `${ACTIVITY_VERBS[at.on]} ${at.subject}${at.occurrence === 1 ? '' : ` for the ${nth} time`}`;
  if ('on' in at) return `observed ${at.node === undefined ? "the run's" : 'its'} ${nth} ${at.on}`;
  // Deliveries are counted per sender.
  if (at.when === 'delivered') return `received its ${nth} ${at.onMessage} from ${at.from ?? 'one sender'}`;
  return `sent its ${nth} ${at.onMessage}${at.to === undefined ? '' : ` to ${at.to}`}`;
}

function ordinal(count: number): string {
  const isTeen = Math.floor(count / 10) % 10 === 1;
  const suffix = (isTeen ? undefined : ['th', 'st', 'nd', 'rd'][count % 10]) ?? 'th';
  return ['first', 'second', 'third'][count - 1] ?? `${count}${suffix}`;
}
