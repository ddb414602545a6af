import { expect, test } from 'vitest';
import { reportExplanation } from './report.js';

/** The report on a minimised run of processes with these faults. */
function reportWith(faults: readonly object[]): string {
  const lines: string[] = [];
  const output = { colours: new Proxy({}, { get: () => String }), print: (line: string) => lines.push(line) };
  const runCase = { seed: 1, setup: { nodes: [{}], workload: [] }, plan: { faults, processes: {} } };
  const traced = { violation: { property: 'p', message: 'm', atMs: 1 }, story: { events: [], nodes: [] } };
  const withoutFault = { fault: 'hold', difference: {} };
  reportExplanation(output, { runCase, found: { ...runCase }, traced, withoutFault, otherSeeds: [] }, {});
  return lines.join('\n');
}

test('a run from which nothing was removed is not called minimised, and has no empty column', () => {
  expect(reportWith([])).toContain('1 node, 0 faults; none was removed');
  expect(reportWith([])).not.toContain('fail rate');
});

test.each([
  ['hold-message', 'Without the injected delay "hold", the run does not fail.'],
  ['crash', 'Without the injected fault "hold", the run does not fail.'],
])('the name of a %s does not read as part of the sentence', (fault, sentence) => {
  expect(reportWith([{ name: 'hold', fault }])).toContain(sentence);
});
