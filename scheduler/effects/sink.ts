import { actor, type Actor } from '../../runtime/actor/actor.js';
import type { Context } from '../../runtime/actor/context.js';
import type { Plain } from '../../runtime/schema/data.js';
import { messages, t, type Infer, type MessageOf } from '../../runtime/schema/schema.js';
import { observe } from '../observations.js';
import { judgeEffect, newFencedSink, remember, type FencedSink } from './fenced-sink.js';

export const effectType = {
  executionId: t.string,
  attempt: t.int,
  fencingToken: t.int,
  taskId: t.string,
} as const;

export const sinkMessages = messages('effect-sink', {
  /** Applies the effect of an attempt. Reply: `effect-judged`. */
  effect: effectType,
});

export const sinkAnswers = messages('effect-sink-answer', {
  'effect-judged': {
    executionId: t.string,
    fencingToken: t.int,
    verdict: t.oneOf('applied', 'duplicate', 'stale'),
    /** The effect's sequence number. The first applied effect has number 1. */
    position: t.int,
  },
});
export type SinkMessage = MessageOf<typeof sinkMessages>;
export type SinkAnswer = MessageOf<typeof sinkAnswers>;

export interface SinkState {
  readonly fence: FencedSink;
  applied: number;
}

const REMEMBERED = 1_000_000;

const entryType = t.object({ ...effectType, position: t.int });

/** The path of the `sink` actor, which models a resource that tasks write to. */
export const SINK_ACTOR = 'sink';

/**
 * An actor that models a resource protected by fencing tokens. It applies at most one effect per run by appending a log
 * entry, and replies only when the entry is durable.
 */
export const sink: Actor<SinkState, SinkMessage, null> = actor(sinkMessages, {
  init: (): SinkState => ({ fence: newFencedSink(REMEMBERED), applied: 0 }),
  recover(durable) {
    const state: SinkState = { fence: newFencedSink(REMEMBERED), applied: 0 };
    for (const entry of durable.log.entries) {
      if (entryType.check(entry, 'entry') !== undefined) continue;
      const { executionId, attempt, fencingToken, position } = entry as Infer<typeof entryType>;
      remember(state.fence, { executionId, attempt, fencingToken }, position);
      state.applied = position;
    }
    return state;
  },
  on: { effect: onEffect },
});

function onEffect(context: Context<SinkMessage>, state: SinkState, effect: SinkMessage): void {
  const { executionId, attempt, fencingToken, taskId } = effect;
  const verdict = judgeEffect(state.fence, effect, state.applied + 1);
  if (verdict.kind === 'applied') {
    state.applied++;
    context.storage.append({ executionId, attempt, fencingToken, taskId, position: state.applied });
    observe(context, { type: 'effect-applied', executionId, attempt, token: fencingToken });
  } else {
    observe(context, { type: 'effect-refused', executionId, attempt, token: fencingToken, reason: verdict.kind });
  }
  const position = positionOf(state, executionId);
  context.reply({ type: 'effect-judged', executionId, fencingToken, verdict: verdict.kind, position });
}

function positionOf(state: SinkState, runId: string): number {
  const result: Plain = state.fence.executions.get(runId)?.result ?? 0;
  return typeof result === 'number' ? result : 0;
}
