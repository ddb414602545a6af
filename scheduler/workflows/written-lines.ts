import type { Plain } from '../../runtime/data.js';
import { answerOfText, isObject } from './answers.js';

/** It stands for bytes that were no UTF-8, so two names that differ in those would be one. */
const REPLACEMENT_CHARACTER = '\uFFFD';
const OTHER_LINES = 'let it write other lines to standard error';

/**
 * The elements of a text that is no JSON as a whole: its lines, or what NULs end, as `find -print0` writes. Lines that are
 * objects of JSON are those. Else why they would not be what was meant, in words that follow the name of the step.
 */
export function elementsWritten(text: string): readonly Plain[] | string {
  if (text.includes(REPLACEMENT_CHARACTER)) return 'wrote bytes that are no UTF-8; convert them, as iconv does';
  if (text.includes('\0')) return text.split('\0').filter((part) => part.trim() !== '');
  const lines = text.split(/\r?\n/).filter((line) => line !== '');
  if (lines.some((line) => line === '[' || line === '{')) return `wrote JSON and more, or broken JSON; ${OTHER_LINES}`;
  const answers = lines.map((line) => (line.startsWith('{') ? answerOfText(line) : { value: line }));
  const values = answers.flatMap((answer) => (typeof answer === 'string' ? [] : [answer.value]));
  const objects = values.filter(isObject);
  if (values.length < lines.length) return answers.find((answer) => typeof answer === 'string')!;
  if (objects.length === 0) return lines;
  return objects.length === lines.length ? objects : `wrote objects of JSON and more; ${OTHER_LINES}`;
}
