import { raceRemark, storyHead, storyRows, type Story, type StoryTextOptions } from '../../sim/explanation/index.js';
import type { Cause } from '../../sim/races/access/cause.js';
import { causeLines } from '../../sim/explanation/format/cause-text.js';
import type { Output } from '../../terminal/output.js';

export function reportCause(output: Output, cause: Cause, indent = ''): void {
  const [summary, ...rest] = causeLines(cause);
  for (const line of [output.colours.bold(summary), ...rest]) output.print(indent + line);
}

/** Prints the events that led to a violation, fitted to the terminal width. */
export function reportStory(output: Output, story: Story, form: Omit<StoryTextOptions, 'width'> = {}): void {
  const { colours, isTerminal } = output;
  const options = {
    ...form,
    ...(isTerminal ? { width: process.stdout.columns } : {}),
  };
  if (story.cause !== undefined) {
    reportCause(output, story.cause);
    output.print('');
  }
  output.print(colours.bold(storyHead(story, options)));
  for (const { kind, place, text } of storyRows(story, options)) {
    const colour = kind === 'violation' ? colours.red : kind === 'turn' ? String : colours.yellow;
    output.print(`${colours.dim(place)}${colour(text)}`);
  }
  const remark = raceRemark(story);
  if (remark !== undefined) output.print(colours.bold(remark));
}
