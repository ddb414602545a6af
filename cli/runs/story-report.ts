import {
  conflictRows,
  raceRemark,
  storyHead,
  storyRows,
  type Story,
  type StoryTextOptions,
} from '../../sim/explanation/index.js';
import type { Output } from '../../terminal/output.js';

/** Prints the events that led to a violation, fitted to the terminal width. */
export function reportStory(output: Output, story: Story, form: Omit<StoryTextOptions, 'width'> = {}): void {
  const { colours, isTerminal } = output;
  const options = {
    ...form,
    ...(isTerminal ? { width: process.stdout.columns } : {}),
  };
  const [summary, ...table] = conflictRows(story, options);
  if (summary !== undefined) for (const row of [colours.bold(summary), ...table, '']) output.print(row);
  output.print(colours.bold(storyHead(story, options)));
  for (const { kind, place, text } of storyRows(story, options)) {
    const colour = kind === 'violation' ? colours.red : kind === 'turn' ? String : colours.yellow;
    output.print(`${colours.dim(place)}${colour(text)}`);
  }
  const remark = raceRemark(story);
  if (remark !== undefined) output.print(colours.bold(remark));
}
