import type { Operation } from '../../../sim/checkers/histories/index.js';
import {
  describeOperation,
  type CheckResult,
  type Counterexample,
} from '../../../sim/checkers/linearizability/index.js';
import type { ShownRun, StoryEntry } from './shown-run.js';
import { buildTimeline, type NewEvent } from './timeline-builder.js';
import { findStep, type Timeline } from './timeline.js';

const PREFIX_SHOWN_MAX = 10;
const VERDICTS = Object.freeze({
  legal: { verdict: 'passed', summary: 'The history is linearizable.' },
  illegal: { verdict: 'failed', summary: 'The history is not linearizable.' },
  unknown: { verdict: 'unjudged', summary: 'The check timed out.' },
} as const);

/**
 * Shows an operation history with one row per process. A history has no timestamps, so the position of each call or
 * return serves as its time. An operation's step number is the number of its call.
 */
export function showHistory(operations: readonly Operation[], { verdict, counterexample }: CheckResult): ShownRun {
  const end =
    operations.reduce(
      (last, { calledAt, returnedAt }) => Math.max(last, returnedAt === Infinity ? calledAt : returnedAt),
      0,
    ) + 1;
  const events = operations.map(
    ({ process, f, key, argument, result, calledAt, returnedAt, line }, index): NewEvent => ({
      kind: 'operation',
      node: String(process),
      actor: '',
      type: f,
      step: index + 1,
      sinceUs: calledAt,
      atUs: Math.min(returnedAt, end),
      fields: {
        ...(key === null ? {} : { key }),
        ...(argument === null ? {} : { argument }),
        ...(result === undefined ? {} : { result }),
        ...(returnedAt === Infinity ? { outcome: 'unknown' } : {}),
        line,
      },
    }),
  );
  const timeline = buildTimeline([...new Set(events.map(({ node }) => node))], events);
  const story = counterexample === undefined ? [] : storyOf(timeline, operations, counterexample);
  const order = counterexample?.isArgued === true ? 'The conflicting operations' : 'The end of the longest valid order';
  return {
    timeline,
    ...VERDICTS[verdict],
    story,
    remark: story.length === 0 ? '' : `${order}, followed by the operation that is not linearizable.`,
  };
}

function storyOf(
  timeline: Timeline,
  operations: readonly Operation[],
  { prefix, prefixStates, culprit, refusals }: Counterexample,
): StoryEntry[] {
  const entryOf = (operation: Operation, lines: readonly string[]): StoryEntry => {
    const index = operations.findIndex(
      ({ process, calledAt }) => process === operation.process && calledAt === operation.calledAt,
    );
    const event = findStep(timeline, `${operation.process}:${index + 1}`);
    const what = `process ${operation.process}: ${describeOperation(operation)}`;
    return { atUs: timeline.atUs[event] ?? 0, event, isViolation: operation === culprit, lines: [what, ...lines] };
  };
  const states = prefixStates.slice(-PREFIX_SHOWN_MAX);
  return [
    ...prefix
      .slice(-PREFIX_SHOWN_MAX)
      .map((operation, index) => entryOf(operation, states[index] ? [`state afterwards: ${states[index]}`] : [])),
    entryOf(
      culprit,
      refusals.map(({ reason }) => reason),
    ),
  ];
}
