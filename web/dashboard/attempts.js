import { element } from './elements.js';
import { duration } from './times.js';

/**
 * @typedef {{ attempt: number, worker: string, startedMs: number, endedMs: number, outcome: string, detail: string }} Attempt
 */

/**
 * The result of an execution or else its progress, and its attempts, the last first.
 *
 * @param {{ history: readonly Attempt[], result: unknown, progress?: { attempt: number, value: unknown }, versions?: readonly string[] }} execution
 * @returns {readonly Node[]}
 */
export function attemptsOf({ history, result, progress, versions = [] }) {
  return [
    ...(result === null ? [] : titled('Result', result)),
    ...(result !== null || progress === undefined
      ? []
      : titled(`Progress of attempt ${progress.attempt}`, progress.value)),
    ...history.toReversed().flatMap((one) => attemptOf(one, versions[one.attempt - 1])),
  ];
}

/**
 * @param {string} title
 * @param {unknown} value
 */
function titled(title, value) {
  return [element('h3', '', title), element('pre', '', JSON.stringify(value, null, 2))];
}

/**
 * @param {Attempt} attempt
 * @param {string | undefined} version
 * @returns {readonly Node[]}
 */
function attemptOf({ attempt, worker, startedMs, endedMs, outcome, detail }, version) {
  const [reason = '', ...written] = detail.split('\n');
  const what = `Attempt ${attempt}${version ? ` (${version})` : ''} on ${worker}: ${outcome} after ${duration(startedMs, endedMs)}`;
  const output = written.join('\n').trimEnd();
  return [
    element('h3', '', what),
    ...(reason === '' ? [] : [element('p', 'said', reason)]),
    ...(output === '' ? [] : [element('pre', '', output)]),
  ];
}
