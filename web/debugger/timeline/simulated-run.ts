import {
  explainRun,
  raceRemark,
  storyLines,
  type ExecuteRun,
  type Story,
  type StoryEvent,
} from '../../../sim/explanation/index.js';
import type { Cause } from '../../../sim/races/access/cause.js';
import { endLines } from '../../../sim/explanation/format/story-lines.js';
import { FINDING_PROPERTY, isFinding } from '../../../sim/explanation/story/finding.js';
import type { RunCase } from '../../../sim/minimise/index.js';
import type { Violation } from '../../../sim/properties/property.js';
import type { RunResult } from '../../../sim/run.js';
import type { Scenario } from '../../../sim/scenario.js';
import type { ShownRun, StoryEntry } from './shown-run.js';
import { addressOf, countBelow, findEvent, findStep, NO_EVENT, type Timeline } from './timeline.js';

/**
 * The debugger explains a violation only if the run has at most this many steps. An explanation needs a record of every
 * handler call and every message. That takes too much memory for longer runs.
 */
export const WITNESSED_STEPS_MAX = 100_000;

const AT_THE_END = 'At the end of the run';

export interface FinishedRun {
  readonly scenario: Scenario;
  readonly runCase: RunCase;
  readonly result: RunResult;
  readonly timeline: Timeline;
  /** The property to explain if several fail. Default: the first. */
  readonly property: string | undefined;
  readonly cause?: Cause | undefined;
}

/** Adds the verdict to a run. If the run failed, calls `rerun` to find the events that led to the violation. */
export function showSimulatedRun(run: FinishedRun, rerun: ExecuteRun): ShownRun {
  const { timeline, result, cause } = run;
  const { violations, fingerprint } = result;
  const violation = violations.find(({ property }) => property === run.property) ?? violations[0];
  if (violation === undefined)
    return { timeline, fingerprint, verdict: 'passed', summary: describePass(run), story: [], remark: '' };
  const summary = `${violation.property}: ${violation.message}`;
  const isTooLong = result.steps > WITNESSED_STEPS_MAX;
  const explained = isTooLong
    ? undefined
    : explainRun(run.scenario, run.runCase, violation, rerun, undefined, cause)?.story;
  const story = explained === undefined ? [] : entriesOf(explained, timeline, violation);
  const isAtEnd = violation.foundAtEnd === 'last-step' || isFinding(violation);
  if (isAtEnd && !story.some(({ isViolation }) => isViolation)) {
    story.push({ atUs: timeline.endUs, event: NO_EVENT, isViolation: true, lines: [AT_THE_END, summary] });
  } else if (!story.some(({ isViolation }) => isViolation)) {
    const event = findStep(timeline, violation.step);
    story.push({ atUs: timeline.atUs[event] ?? timeline.endUs, event, isViolation: true, lines: [summary] });
  }
  const remark = isTooLong
    ? 'This run is too long for a story. Shorten it with "orrery minimise".'
    : ((explained && raceRemark(explained)) ?? '');
  return { timeline, fingerprint, verdict: 'failed', summary, story, remark, ...(cause && { cause }) };
}

/** Says what a run that passed has shown, and what it has not. */
function describePass({ runCase: { cutAtMs }, result: { progressNotOwed }, property }: FinishedRun): string {
  if (property === FINDING_PROPERTY)
    return 'The saved wrong outcome did not occur. To check for other wrong outcomes, run the test again.';
  if (cutAtMs !== undefined) return `No property failed in the first ${cutAtMs} ms, where the saved run ends.`;
  return `All properties hold.${progressNotOwed === undefined ? '' : ` Liveness was not checked: ${progressNotOwed}.`}`;
}

function entriesOf(story: Story, timeline: Timeline, violation: Violation): StoryEntry[] {
  const entries = storyLines(story).map(({ kind, lines, step }, index): StoryEntry => {
    const storyEvent = story.events[index]!;
    const isKey = storyEvent.kind === 'turn' && storyEvent.isKey === true;
    const entry = { atUs: storyEvent.atUs, isViolation: kind === 'violation', isKey, lines };
    return storyEvent.kind === 'fault'
      ? { ...entry, event: NO_EVENT, fault: storyEvent.name }
      : { ...entry, event: placeOf(timeline, storyEvent, step) };
  });
  const held = endLines(story);
  if (held.length === 0 || violation.foundAtEnd !== 'last-step') return entries;
  const lines = [AT_THE_END, ...held];
  return [...entries, { atUs: timeline.endUs, event: NO_EVENT, isViolation: true, lines }];
}

function placeOf(timeline: Timeline, storyEvent: StoryEvent, step: string): number {
  const from = countBelow(timeline.atUs, storyEvent.atUs);
  if (storyEvent.kind === 'node') {
    return findEvent(
      timeline,
      from,
      1,
      ({ type }, event) => type === storyEvent.observation.type && addressOf(timeline, event) === step,
    );
  }
  if (storyEvent.kind !== 'loss') return findStep(timeline, step);
  return findEvent(
    timeline,
    from,
    1,
    ({ kind, type, from, lane, actor }) =>
      kind === 'lost' &&
      type === storyEvent.type &&
      from === storyEvent.from &&
      `${timeline.lanes[lane]}/${actor}` === storyEvent.to,
  );
}
