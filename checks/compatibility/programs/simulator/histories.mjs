// `orrery/props`: the history of any program, checked against a custom model.
import { readFileSync } from 'node:fs';
import { guarantees, histories, linearizability } from 'orrery/props';

const read = (name) =>
  histories.readHistory(readFileSync(new URL(`../data/${name}`, import.meta.url), 'utf8'), { file: name });
const counter = {
  name: 'counter',
  initial: () => 0,
  step: (count, { f, result }) =>
    f === 'add' ? count + 1 : result === undefined || result === count ? count : undefined,
  stateKey: (count) => count,
};
for (const file of ['counter-legal.jsonl', 'counter-illegal.jsonl']) {
  const history = read(file);
  const { verdict } = linearizability.checkLinearizable(counter, history.operations);
  console.log(file, history.operations.length, verdict);
}
console.log(
  guarantees.SESSION_GUARANTEES.join(),
  typeof guarantees.findWatchViolations,
  typeof linearizability.linearizableHistory,
);
