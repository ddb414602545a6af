import { element } from './elements.js';
import { duration } from './times.js';

/**
 * @typedef {{ attempt: number, worker: string, startedMs: number, endedMs: number, outcome: string, detail: string }} Attempt
 */

/**
 * The result of an execution and its attempts, the last first.
 *
 * @param {{ history: readonly Attempt[], result: unknown }} execution
 * @returns {readonly Node[]}
 */
export function attemptsOf({ history, result }) {
  return [
    ...(result === null ? [] : [element('h3', '', 'Result'), element('pre', '', JSON.stringify(result, null, 2))]),
    ...history.toReversed().flatMap(attemptOf),
  ];
}

/**
 * @param {Attempt} attempt
 * @returns {readonly Node[]}
 */
function attemptOf({ attempt, worker, startedMs, endedMs, outcome, detail }) {
  const [reason = '', ...written] = detail.split('\n');
  const what = `Attempt ${attempt} on ${worker}: ${outcome} after ${duration(startedMs, endedMs)}`;
  const output = written.join('\n').trimEnd();
  return [
    element('h3', '', what),
    ...(reason === '' ? [] : [element('p', 'said', reason)]),
    ...(output === '' ? [] : [element('pre', '', output)]),
  ];
}
